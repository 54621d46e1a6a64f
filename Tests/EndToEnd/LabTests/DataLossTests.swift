import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("changes that would delete a volume", .long)
  struct DataLossTests {
    private static let playbook = "playbooks/apps.yaml"
    private static let shop = """
      apiVersion: v1
      kind: Namespace
      metadata: { name: shop }

      """

    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab, ExampleOptions(apps: false))
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.newCluster()
      try workingCopy.editClusterFile { $0 += "\nmanifests: { files: [apps] }\n" }
      try workingCopy.write(
        "- { hosts: k3s_cluster, become: true, roles: [helix.infra.manifests] }\n",
        to: Self.playbook)
      try workingCopy.write(
        "{ apiVersion: v1, kind: ConfigMap, metadata: { name: base } }\n", to: "apps/base.yaml")
    }

    /// Creates a claim in namespace shop that no manifest declares, and returns the path of a file in its volume.
    private func createVolumeWithData() throws -> String {
      let manifests = """
        \(try FailoverLab.provisionerManifest)
        ---
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: { name: db, namespace: shop, annotations: { volume.kubernetes.io/selected-node: master-1 } }
        spec: { accessModes: [ReadWriteOnce], storageClassName: local-path, resources: { requests: { storage: 1Gi } } }
        """
      try workingCopy.kubectl("apply -f - <<'END_OF_MANIFESTS'\n\(manifests)\nEND_OF_MANIFESTS")
      try workingCopy.kubectl(
        "-n shop wait --for=jsonpath={.status.phase}=Bound pvc/db --timeout=600s")
      let written = try lab.shell(
        "master-1",
        "cd /var/lib/rancher/k3s/storage/*_shop_db && echo row >table && echo $PWD/table")
      try #require(written.status == 0, "\(written.all)")
      return written.output.trimmingCharacters(in: .newlines)
    }

    @Test("neither an outdated clone nor --auto-approve alone deletes a namespace with a volume")
    func outdatedClone() throws {
      let apply = ["apply", Self.playbook, "--auto-approve"]
      try workingCopy.git("git init -q -b main; git add -A; git commit -qm base")
      try workingCopy.helix.require(apply)
      let behind = try WorkingCopy(lab, copying: workingCopy.folder)
      try behind.git(
        "git remote add origin \(workingCopy.folder.path); git fetch -q; git branch -u origin/main")

      try workingCopy.write(Self.shop, to: "apps/shop.yaml")
      try workingCopy.git("git add -A; git commit -qm shop")
      try workingCopy.helix.require(apply)
      let table = try createVolumeWithData()

      let refused = try behind.helix(apply)
      #expect(
        refused.status == 4 && refused.errors.contains("this checkout is outdated"),
        "\(refused.all)")
      let planned = try behind.helix("plan", Self.playbook, "--detailed-exitcode")
      #expect(
        planned.status == 2 && planned.errors.contains("warning: this checkout is outdated"),
        "\(planned.all)")
      try behind.git("git pull -q")
      #expect(try behind.helix.require(apply).output.contains("No changes."))

      try behind.git("git revert --no-edit HEAD")
      let deferred = try behind.helix(apply)
      #expect(
        deferred.status == 3 && deferred.errors.contains("the data of claim shop/db"),
        "\(deferred.all)")
      #expect(try lab.shell("master-1", "cat \(table)").output == "row\n")

      let consented = try behind.follow(adviceOf: deferred)
      #expect(consented.status == 0, "\(consented.all)")
      #expect(try workingCopy.kubectl("get namespace shop --ignore-not-found") == "")
    }

    private func applyChart(replicas: Int) throws -> ProcessResult {
      try workingCopy.write(
        """
        apiVersion: helm.cattle.io/v1
        kind: HelmChart
        metadata: { name: db, namespace: kube-system }
        spec:
          repo: http://10.77.0.1:8000/charts
          chart: web
          version: 1.0.0
          targetNamespace: default
          valuesContent: "{ claim: true, replicas: \(replicas) }"

        """, to: "apps/db.yaml")
      return try workingCopy.helix("apply", Self.playbook, "--auto-approve")
    }

    @Test("a failed install or upgrade of a chart keeps its claim, and so does the retry")
    func failedChart() throws {
      var claims: Set<String> = []
      for replicas in [1, 2] {
        let failed = try applyChart(replicas: -1)
        try #require(
          failed.status != 0 && failed.errors.contains("failurePolicy: abort"), "\(failed.all)")
        claims.insert(try workingCopy.kubectl("get pvc db -o jsonpath={.metadata.uid}"))

        // Without a correction, the release is retried, and fails again.
        if replicas == 2 {
          let again = try applyChart(replicas: -1)
          try #require(
            again.output.contains("retried") && again.errors.contains("failurePolicy: abort"),
            "\(again.all)")
        }
        let fixed = try applyChart(replicas: replicas)
        try #require(fixed.status == 0, "\(failed.all)\(fixed.all)")
        #expect(
          try workingCopy.kubectl("get deployment db -o jsonpath={.status.readyReplicas}")
            == "\(replicas)")
        claims.insert(try workingCopy.kubectl("get pvc db -o jsonpath={.metadata.uid}"))
      }
      #expect(claims.count == 1, "\(claims)")
    }
  }
}
