import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Tests failover to a simulated EKS cluster.
  ///
  /// moto simulates the AWS API, and a k3s cluster on master-4 provides the Kubernetes API. Tests/Support/Doubles/Velero
  /// simulates Velero in both clusters.
  @Suite("failover to EKS", .long)
  struct FailoverEKSTests {
    private var site: FailoverLab
    private let veleroProcesses: [RunningProcess]
    private let eks: WorkingCopy
    private var workingCopy: WorkingCopy { site.workingCopy }

    private static let mailerManifest = """
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: mailer, namespace: shop }
      spec:
        selector: { matchLabels: { app: mailer } }
        template:
          metadata: { labels: { app: mailer } }
          spec:
            terminationGracePeriodSeconds: 1
            containers: [{ name: mailer, image: "busybox:1", command: [sleep, "86400"] }]
      ---
      apiVersion: v1
      kind: Service
      metadata: { name: mailer, namespace: shop }
      spec: { selector: { app: mailer }, ports: [{ port: 25 }] }
      """

    init() throws {
      site = try FailoverLab { try WorkingCopy($0, ExampleOptions(linode: true)) }
      let home = site.workingCopy
      try site.lab.install(home.hosts + ["master-4"])
      try home.apply()
      eks = try Self.createEKSCluster(site)
      site.environment["EKS_KUBECONFIG"] =
        eks.folder.appending(path: ".helix-infra/kubeconfig").path
      for (index, manifest) in try FailoverLab.veleroManifests.enumerated() {
        try home.write(manifest, to: "eks/\(index + 1).yaml")
      }
      try site.installVelero()
      try home.write(
        """
        case $HELIX_ADDRESS in 203.0.113.7) set -- .helix-infra/kubeconfig ;; *) set -- .helix-infra/kubeconfig-warm ;; esac
        kubectl --kubeconfig "$1" -n shop get deployments -o 'jsonpath={.items[*].spec.replicas}: ' >answer
        kubectl --kubeconfig "$1" -n shop exec deployment/shop -- cat /data/orders >>answer
        """, to: "check")
      try site.declareTarget(
        [
          "version: '1.33'", "velero-bucket: backups", "manifests: [eks/1.yaml, eks/2.yaml]",
          "restore: { velero: { schedule: daily }, namespaces: [shop] }", "autoscale: { max: 2 }",
          "quiet: [shop/mailer]", "unisolated-drills: true", "checks: [sh -e check]",
        ], name: "warm", platform: "eks")
      let primary = site
      veleroProcesses = try [home, eks].map {
        try primary.startVelero(kubeconfig: $0.folder.appending(path: ".helix-infra/kubeconfig"))
      }
    }

    private static func createEKSCluster(_ site: FailoverLab) throws -> WorkingCopy {
      let eks = try WorkingCopy(
        site.lab, ExampleOptions(endpoint: .external("10.77.0.14"), apps: false))
      try eks.write(
        """
        k3s_cluster:
          vars: { packages: [sudo] }
          children: { master: { hosts: { master-4: { ansible_host: 10.77.0.14 } } }, worker: {} }
        """, to: "inventory/hosts.yaml")
      try eks.editClusterFile {
        $0 = $0.replacing("cluster: helix", with: "cluster: eks")
          .replacing("  agents: worker\n", with: "")
      }
      try eks.apply()
      try site.apply([try FailoverLab.provisionerManifest], on: "master-4")
      return eks
    }

    private func namespaces() throws -> String {
      try site.kubectl("master-4", "get namespace shop --ignore-not-found")
    }

    private func nodeGroupSize() throws -> String {
      let cluster = "--cluster-name=helix-helix-warm"
      let group = try site.aws(
        "eks", "list-nodegroups", cluster, "--output", "text", "--query",
        "nodegroups[?starts_with(@, 'agents')]")
      return try site.aws(
        "eks", "describe-nodegroup", cluster, "--nodegroup-name", group, "--query",
        "nodegroup.scalingConfig.desiredSize")
    }

    private func backUpShop() throws {
      try site.deployShop([Self.mailerManifest])
      // With the mode of a PostgreSQL volume, Velero's init container cannot see that the files are restored.
      try site.kubectl("master-1", "-n shop exec deployment/shop -- chmod 700 /data")
      try site.takeScheduledBackup()
      try #require(try workingCopy.helix("etcd", "save", "--auto-approve").status == 0)
    }

    /// Creates an EBS volume of the namespace, which the lab cannot provision, and returns its ID.
    ///
    /// The lab has no EBS driver either, so only an owner reference can delete the PersistentVolume.
    private func createEBSVolume(isDeletedWithNamespace: Bool) throws -> String {
      let uid = try site.kubectl("master-4", "get namespace shop -o 'jsonpath={.metadata.uid}'")
      let owner = "{ apiVersion: v1, kind: Namespace, name: shop, uid: \(uid) }"
      let id = try site.aws(
        "ec2", "create-volume", "--size", "1", "--availability-zone", "eu-central-1a",
        "--tag-specifications", "ResourceType=volume,Tags=[{Key=CSIVolumeName,Value=kept}]",
        "--query", "VolumeId", "--output", "text")
      let volume = """
        apiVersion: v1
        kind: PersistentVolume
        metadata:
          name: kept
          annotations: { pv.kubernetes.io/provisioned-by: ebs.csi.aws.com }
          ownerReferences: [\(isDeletedWithNamespace ? owner : "")]
        spec:
          capacity: { storage: 1Gi }
          accessModes: [ReadWriteOnce]
          persistentVolumeReclaimPolicy: Delete
          claimRef: { namespace: shop, name: uploads, uid: deleted }
          csi: { driver: ebs.csi.aws.com, volumeHandle: \(id) }
        """
      try site.apply([volume], on: "master-4")
      try site.kubectl(
        "master-4", "wait '--for=jsonpath={.status.phase}=Released' pv/kept --timeout=600s")
      return id
    }

    @Test("moves a namespace and its data during a drill, a failover and a failback")
    func failoverAndFailback() throws {
      defer { for server in veleroProcesses { server.signal(SIGTERM) } }
      try backUpShop()
      let drill = try site.failover("drill", "--auto-approve", "warm")
      #expect(drill.errors.contains("out of standard support"), "\(drill.all)")
      #expect(try site.httpsSources() == "10.77.0.0/24")
      #expect(
        try site.consumeHealthCheckOutput() == "0 1: before\n", "the mailer must not run in a drill"
      )
      #expect(try namespaces() == "" && nodeGroupSize() == "0" && site.dnsRecord == "")

      try site.kubectl("master-4", "create namespace shop")
      let refused = try site.failover("apply", "--planned", "--auto-approve", "warm", status: 4)
      #expect(refused.errors.contains("already has the namespace shop"), "\(refused.all)")
      try site.kubectl("master-4", "delete namespace shop")

      try site.addOrder("late", on: "master-1")
      let moved = try site.failover("apply", "--planned", "--auto-approve", "warm")
      // The example has a Linode pool but no API token, which must block neither direction.
      let pools = "warning: the instances of the Linode pools"
      #expect(!drill.errors.contains(pools), "\(drill.all)")
      #expect(moved.errors.contains("\(pools) may still run"), "\(moved.all)")
      #expect(try site.consumeHealthCheckOutput() == "1 1: before\nlate\n")
      #expect(try site.httpsSources() == "0.0.0.0/0")
      #expect(try site.lab.shell("master-1", "systemctl is-active k3s").output == "inactive\n")
      #expect(try nodeGroupSize() == "1" && !["", "203.0.113.7"].contains(site.dnsRecord))
      try site.kubectl("master-4", "-n kube-system get deployment cluster-autoscaler-aws")
      #expect(
        try site.kubectl("master-4", "-n shop get service mailer -o yaml").contains(
          "aws-load-balancer-internal"))
      try site.addOrder("during", on: "master-4")

      let disk = try createEBSVolume(isDeletedWithNamespace: true)
      let back = try site.failover("back", "--auto-approve", "warm")
      #expect(back.errors.contains("\(pools) were not started"), "\(back.all)")
      #expect(back.output.contains("changed at warm do not return"), "\(back.all)")
      #expect(try site.consumeHealthCheckOutput() == "1 1: before\nlate\nduring\n")
      #expect(try namespaces() == "" && nodeGroupSize() == "0" && site.dnsRecord == "203.0.113.7")
      #expect(
        try back.output.contains("a snapshot of \(disk)") && site.diskSnapshotCount == 1,
        "\(back.all)")
      site.expectNoDeniedRequest()
    }

    @Test(
      "a failover from a lost site can be retried after a failed restore, and later discarded"
    )
    func lostSite() throws {
      defer { for server in veleroProcesses { server.signal(SIGTERM) } }
      try backUpShop()
      try site.addOrder("after the backup", on: "master-1")
      for host in workingCopy.hosts { try site.lab.control("kill", host) }

      let files = ["snapshots", "hidden"].map { workingCopy.folder.appending(path: "bucket/\($0)") }
      try FileManager.default.moveItem(at: files[0], to: files[1])
      let failed = try site.failover("apply", "--auto-approve", "warm", status: 1)
      #expect(
        try failed.errors.contains("did not restore backup nightly") && site.dnsRecord == "",
        "\(failed.all)")
      #expect(failed.output.contains(/data loss the restored data is \d+ \w+ old/), "\(failed.all)")
      try FileManager.default.moveItem(at: files[1], to: files[0])
      try site.failover("apply", "--auto-approve", "warm")
      #expect(try site.consumeHealthCheckOutput() == "1 1: before\n")

      let file = workingCopy.folder.appending(path: "inventory/aws.yaml")
      let text = try String(contentsOf: file, encoding: .utf8)
      try workingCopy.write(
        text.replacing("agents: 1", with: "agents: 2"), to: "inventory/aws.yaml")
      let applied = try site.start(
        helixInfra, ["apply", "--auto-approve", "playbooks/failover.yaml"]
      ).finish()
      #expect(
        try applied.all.contains("would scale Nodes to 0") && nodeGroupSize() == "1",
        "\(applied.all)")

      try site.addOrder("during", on: "master-4")
      try site.failover("apply", "--auto-approve", "warm")
      #expect(
        try site.consumeHealthCheckOutput() == "1 1: before\nduring\n",
        "a repeated failover must not restore again")
      site.expectNoDeniedRequest()

      let disk = try createEBSVolume(isDeletedWithNamespace: false)
      try site.deny("ec2:CreateSnapshot")
      for host in workingCopy.hosts { try site.lab.control("start", host) }
      let back = try site.failover("back", "--discard-target", "--auto-approve", "warm")
      #expect(back.output.contains("its changes are discarded; newest backup"), "\(back.all)")
      #expect(try site.consumeHealthCheckOutput() == "1 1: before\nafter the backup\n")
      #expect(try namespaces() == "" && site.diskSnapshotCount == 0)
      let status = try site.start(helixInfra, ["failover", "status"]).finish()
      #expect(status.output.contains("--region eu-central-1 --volume-id \(disk)"), "\(status.all)")
    }
  }
}
