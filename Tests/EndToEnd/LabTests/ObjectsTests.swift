import Foundation
import TestSupport
import Testing

/// Manifests, node labels and taints in a cluster that other clients also modify.
extension EndToEndTests {
  @Suite("Kubernetes objects")
  struct ObjectsTests {
    private static let playbook = "playbooks/objects.yaml"
    private static let shopManifests = """
      apiVersion: example.org/v1
      kind: Lamp
      metadata: { name: hall, namespace: shop }
      spec: { colour: green }
      ---
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: web, namespace: shop }
      spec:
        replicas: 2
        selector: { matchLabels: { app: web } }
        template:
          metadata: { labels: { app: web } }
          spec:
            containers: [{ name: web, image: "lab/web:1" }]
      ---
      apiVersion: v1
      kind: Namespace
      metadata: { name: shop }
      ---
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: { name: lamps.example.org }
      spec:
        group: example.org
        scope: Namespaced
        names: { kind: Lamp, plural: lamps, singular: lamp, listKind: LampList }
        versions:
          - name: v1
            served: true
            storage: true
            schema:
              openAPIV3Schema:
                type: object
                properties:
                  spec: { type: object, properties: { colour: { type: string } } }
      """
    private static let settingsManifest = """
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: settings, namespace: shop }
      data: { greeting: hello, tone: kind }
      """
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab, ExampleOptions(apps: false))
      try workingCopy.setRelease(Lab.newestRelease)
      try workingCopy.reuseOrCreateCluster()
      // Delete the ConfigMap, because an earlier test may have assigned its fields to another field manager.
      try kubectl("delete configmap settings --namespace shop --ignore-not-found")
      try workingCopy.editClusterFile { $0 += "\nmanifests:\n  files: [manifests]\n" }
      try workingCopy.write(
        """
        - hosts: k3s_cluster
          become: true
          roles: [helix.infra.manifests]

        """, to: Self.playbook)
      try workingCopy.write(Self.shopManifests, to: "manifests/shop.yaml")
      try workingCopy.write(Self.settingsManifest, to: "manifests/settings.yaml")
    }

    @Test(
      "applies objects in dependency order, reverts drift, and prunes objects removed from the files",
      .long)
    func appliesAndPrunes() throws {
      try workingCopy.apply(Self.playbook)
      #expect(try kubectlOutput("-n shop get lamp hall -o jsonpath={.spec.colour}") == "green")
      #expect(
        try kubectlOutput("-n shop get deployment web -o jsonpath={.status.availableReplicas}")
          == "2")
      try expectEmptyPlan()

      try kubectl(
        "-n shop patch configmap settings --type merge -p '{\"data\":{\"greeting\":\"go away\"}}'")
      let plan = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(plan.status == 2, "\(plan.all)")
      #expect(plan.output.contains("object:configmap/shop/settings"), "\(plan.all)")
      #expect(plan.output.contains("go away"), "\(plan.all)")
      #expect(!plan.output.contains("object:deployment"), "\(plan.all)")
      try workingCopy.apply(Self.playbook)
      #expect(
        try kubectlOutput("-n shop get configmap settings -o jsonpath={.data.greeting}") == "hello")

      try workingCopy.write(
        Self.settingsManifest.replacingOccurrences(of: ", tone: kind", with: ""),
        to: "manifests/settings.yaml")
      try workingCopy.apply(Self.playbook)
      #expect(try kubectlOutput("-n shop get configmap settings -o jsonpath={.data.tone}") == "")

      try FileManager.default.removeItem(
        at: workingCopy.folder.appendingPathComponent("manifests/settings.yaml"))
      try workingCopy.apply(Self.playbook)
      #expect(try kubectlOutput("-n shop get configmaps -o name").contains("settings") == false)
      #expect(try kubectlOutput("-n shop get lamp hall -o jsonpath={.spec.colour}") == "green")
      try expectEmptyPlan()

      try workingCopy.editClusterFile {
        $0 = $0.replacingOccurrences(of: "[manifests]", with: "[]")
      }
      try workingCopy.apply(Self.playbook)
      #expect(try kubectlOutput("get namespaces -o name").contains("shop") == false)
    }

    @Test(
      "reports a conflict with another field manager, and overwrites the field only when forced",
      .long)
    func reportsFieldConflict() throws {
      try workingCopy.apply(Self.playbook)
      let other = Self.settingsManifest.replacingOccurrences(of: "hello", with: "good day")
      try kubectl("apply --server-side --force-conflicts --field-manager=gardener -f -", other)
      let refused = try workingCopy.helix("apply", "--auto-approve", Self.playbook)
      #expect(refused.status == 3, "\(refused.all)")
      #expect(refused.all.contains("gardener"), "\(refused.all)")
      #expect(refused.all.contains("greeting"), "\(refused.all)")
      #expect(
        try kubectlOutput("-n shop get configmap settings -o jsonpath={.data.greeting}")
          == "good day")
      try workingCopy.write(
        Self.settingsManifest.replacingOccurrences(
          of: "namespace: shop }",
          with: #"namespace: shop, annotations: { helix.infra/force-conflicts: "true" } }"#),
        to: "manifests/settings.yaml")
      try workingCopy.apply(Self.playbook)
      #expect(
        try kubectlOutput("-n shop get configmap settings -o jsonpath={.data.greeting}") == "hello")
      try expectEmptyPlan()
    }

    @Test(
      "syncs node labels and taints with cluster.yaml, and keeps unmanaged labels",
      .long)
    func nodeLabelsAndTaints() throws {
      try kubectl("label node worker-1 example.org/owner=anna --overwrite")
      let plain = "  config:                         # every node's config.yaml\n"
      try workingCopy.editClusterFile { text in
        text = text.replacingOccurrences(
          of: plain,
          with: plain + "    node-label: [example.org/site=cellar]\n"
            + "    node-taint: [\"example.org/damp=yes:PreferNoSchedule\"]\n")
      }
      try workingCopy.apply()
      let labels = #"-o jsonpath="{.metadata.labels['example\.org/site']} "#
      let owner = #"{.metadata.labels['example\.org/owner']} {.spec.taints[*].key}""#
      #expect(
        try kubectlOutput("get node worker-1 \(labels)\(owner)") == "cellar anna example.org/damp")
      try workingCopy.expectEmptyPlan()
      try kubectl("label node worker-1 example.org/site=attic --overwrite")
      let plan = try workingCopy.helix("plan", "--detailed-exitcode")
      #expect(plan.status == 2, "\(plan.all)")
      #expect(plan.output.contains("attic"), "\(plan.all)")
      try workingCopy.editClusterFile { text in
        text = text.split(separator: "\n", omittingEmptySubsequences: false)
          .filter { !$0.hasPrefix("    node-label") && !$0.hasPrefix("    node-taint") }
          .joined(separator: "\n")
      }
      try workingCopy.apply()
      #expect(try kubectlOutput("get node worker-1 \(labels)\(owner)") == " anna ")
      try workingCopy.expectEmptyPlan()
    }

    private func expectEmptyPlan() throws {
      let plan = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(plan.status == 0, "\(plan.all)")
    }

    private func kubectl(_ arguments: String, _ input: String = "") throws {
      let result = try lab.shell("master-1", "k3s kubectl \(arguments) <<'END'\n\(input)\nEND\n")
      try #require(result.status == 0, "\(result.all)")
    }

    private func kubectlOutput(_ arguments: String) throws -> String {
      let result = try lab.shell("master-1", "k3s kubectl \(arguments)")
      try #require(result.status == 0, "\(result.all)")
      return result.output
    }
  }
}
