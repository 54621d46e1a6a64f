import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("manifest phases", .long)
  struct PhaseTests {
    /// A script that simulates Flux by marking every Kustomization as ready.
    private static let fluxController = #"""
      k() { k3s kubectl "$@"; }
      while sleep 2; do
        k get kustomizations.kustomize.toolkit.fluxcd.io -A -o jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name} {.metadata.generation} {.status.observedGeneration}{"\n"}{end}' 2>/dev/null |
          while read -r place name generation seen; do
            [ "$generation" != "$seen" ] || continue
            k -n "$place" patch kustomizations.kustomize.toolkit.fluxcd.io "$name" --subresource=status --type merge \
              -p '{"status":{"observedGeneration":'"$generation"',"conditions":[{"type":"Ready","status":"True","reason":"ReconciliationSucceeded","message":"Applied"}]}}'
          done
      done
      """#

    /// Returns a HelmChart manifest for the lab's chart, with additional spec fields.
    private static func helmChartManifest(_ name: String, _ fields: String) -> String {
      """
      apiVersion: helm.cattle.io/v1
      kind: HelmChart
      metadata: { name: \(name), namespace: kube-system }
      spec: { repo: "http://10.77.0.1:8000/charts", chart: web, version: 1.0.0, \(fields) }

      """
    }

    private static let fluxManifests = """
      apiVersion: v1
      kind: Namespace
      metadata: { name: flux-system }
      ---
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: { name: kustomizations.kustomize.toolkit.fluxcd.io }
      spec:
        group: kustomize.toolkit.fluxcd.io
        scope: Namespaced
        names: { kind: Kustomization, plural: kustomizations, singular: kustomization, listKind: KustomizationList }
        versions:
          - name: v1
            served: true
            storage: true
            subresources: { status: {} }
            schema:
              openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true }
      """
    private static let appsManifest = """
      apiVersion: kustomize.toolkit.fluxcd.io/v1
      kind: Kustomization
      metadata: { name: apps, namespace: flux-system }
      spec: { interval: 30m, path: ./apps, prune: true }
      """
    private static let playbook = "playbooks/platform.yaml"

    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab, ExampleOptions(apps: false))
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.setUpgradeSection("  strategy: ssh")
      try workingCopy.editClusterFile { text in
        text += """

          manifests:
            phases:
              - { name: network, files: [platform/network], once: true }
              - { name: flux, files: [platform/flux] }
              - name: apps
                files: [platform/apps]
                ready: [kustomization.kustomize.toolkit.fluxcd.io/flux-system/apps, { get: /readyz, has: ok }]

          """
      }
      try workingCopy.write(
        """
        - hosts: k3s_cluster
          become: true
          roles: [helix.infra.k3s, helix.infra.manifests]

        """, to: Self.playbook)
      try workingCopy.write(
        Self.helmChartManifest("cilium", "bootstrap: true"), to: "platform/network/a.yaml")
      try workingCopy.write(Self.fluxManifests, to: "platform/flux/flux.yaml")
      try workingCopy.write(Self.appsManifest, to: "platform/apps/apps.yaml")
    }

    @Test(
      "applies phases in order and transfers ownership of a chart to Flux"
    )
    func appliesPhasesInOrder() throws {
      try lab.install(workingCopy.hosts)
      let flux = try RunningProcess(
        Lab.script,
        [
          "exec", "master-1", "--name", lab.name, "--dir", lab.folder.path, "--", "sh", "-c",
          Self.fluxController,
        ])
      defer {
        flux.signal(SIGTERM)
        _ = flux.finish()
      }
      var order: [String] = []
      let applied = try workingCopy.apply(Self.playbook) { step, _ in order.append(step) }
      try #require(applied.status == 0, "\(applied.all)")
      let steps = [
        "helmchart.helm.cattle.io/kube-system/cilium#apply", "phase:network#ready",
        "customresourcedefinition.apiextensions.k8s.io/kustomizations.kustomize.toolkit.fluxcd.io#apply",
        "phase:flux#ready", "kustomization.kustomize.toolkit.fluxcd.io/flux-system/apps#apply",
        "phase:apps#ready",
      ]
      #expect(order.filter { step in steps.contains { step.hasSuffix($0) } }.count == steps.count)
      #expect(
        steps == steps.sorted { position($0, in: order) < position($1, in: order) }, "\(order)")
      try expectNoChanges()

      // Save a plan, then complete the `once` phase with a separate apply. The saved plan must be refused, because the
      // objects of that phase have been handed over.
      try workingCopy.write(
        Self.helmChartManifest("dns", "set: { replicas: 2 }"), to: "platform/network/b.yaml")
      let saved = try workingCopy.helix("plan", "--out", "once.plan", Self.playbook)
      try #require(saved.status == 0, "\(saved.all)")
      try workingCopy.apply(Self.playbook)
      let old = try workingCopy.helix("apply", "once.plan", "--auto-approve")
      #expect(old.status == 4, "\(old.all)")

      // Simulate Flux managing the same chart with different values.
      let patched = try lab.shell(
        "master-1",
        #"k3s kubectl -n kube-system patch helmchart cilium --type merge --field-manager=kustomize-controller -p '{"spec":{"version":"2.0.0"}}'"#
      )
      try #require(patched.status == 0, "\(patched.all)")
      for _ in 1...tries(10) { try expectNoChanges() }
      try workingCopy.setRelease(Lab.patchRelease)
      try workingCopy.apply(Self.playbook)
      try expectNoChanges()
      // helm-controller now ignores the chart, so the Helm release stays installed at its old version.
      let image = try lab.shell(
        "master-1", "k3s kubectl -n kube-system get deployment cilium -o jsonpath='{..image}'")
      #expect(image.output == "lab/web:1", "\(image.all)")

      try workingCopy.write(
        Self.helmChartManifest("fails", "set: { replicas: -1 }, backOffLimit: 1"),
        to: "platform/apps/b.yaml")
      let failed = try workingCopy.apply(Self.playbook, expecting: 3)
      #expect(failed.errors.contains("HelmChart kube-system/fails"), "\(failed.all)")
      let status = try workingCopy.helix("status")
      #expect(status.status == 1, "\(status.all)")
      #expect(status.output.contains("HelmChart kube-system/fails has failed"), "\(status.all)")
    }

    private func position(_ step: String, in order: [String]) -> Int {
      order.firstIndex { $0.hasSuffix(step) } ?? -1
    }

    private func expectNoChanges() throws {
      let plan = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(plan.status == 0, "\(plan.all)")
    }
  }
}
