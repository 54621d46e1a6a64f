import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// The test scales the group directly, because cluster-autoscaler cannot be installed in the lab.
  @Suite("the elastic group of an EC2 target", .long)
  struct FailoverElasticTests {
    private static let group = "helix-helix-pilot-light"
    private var site: FailoverLab

    init() throws {
      site = try FailoverLab()
      site.environment["LAB_SPARE"] = "worker-3 worker-4 worker-2"
    }

    private func instanceID(of group: String) throws -> String {
      try site.aws(
        "autoscaling", "describe-auto-scaling-groups", "--auto-scaling-group-names",
        "\(Self.group)-\(group)",
        "--query", "AutoScalingGroups[].Instances[].InstanceId", "--output", "text")
    }

    private func nodeFields(_ name: String, _ fields: String) throws -> String {
      try site.kubectl("worker-3", "get node \(name) -o 'jsonpath=\(fields)'")
    }

    /// Scales the elastic group to one instance, waits for its node, and returns its ID.
    private func addElasticInstance() throws -> String {
      try site.aws(
        "autoscaling", "set-desired-capacity", "--auto-scaling-group-name", "\(Self.group)-elastic",
        "--desired-capacity", "1")
      let elastic = try instanceID(of: "elastic")
      _ = try site.lab.shell(
        "worker-3",
        "timeout 600 sh -c 'until k3s kubectl wait --for=condition=Ready node/\(elastic); do sleep 2; done'"
      )
      // The double omits a new instance from its first listings, however long it has run.
      try site.aws("ec2", "wait", "instance-running", "--instance-ids", elastic)
      return elastic
    }

    private func waitForNode(_ name: String, ready status: String) throws {
      try site.kubectl(
        "worker-3", "wait --for=condition=Ready=\(status) node/\(name) --timeout=600s")
    }

    @Test("a restore at the target keeps the disk of a newer instance, and stops autoscaling")
    func keepsInstanceAfterRestore() throws {
      try site.declareTarget(["autoscale: { min: 0, max: 2 }"])
      try site.workingCopy.formCluster()
      let saved = try site.workingCopy.helix("etcd", "save", "--auto-approve", "--name", "early")
      let listed = try site.aws("s3", "ls", "s3://backups/home/")
      let snapshot = try #require(listed.firstMatch(of: /early-\S+/), "\(saved.all)").output
      try site.failover("apply", "--planned", "--auto-approve", "pilot-light")
      let elastic = try addElasticInstance()

      let restored = try site.failover(
        "apply", "--snapshot", String(snapshot), "--auto-approve", "pilot-light")
      #expect(restored.errors.contains("would delete the stopped \(elastic)"), "\(restored.all)")
      let state = try site.aws(
        "ec2", "describe-instances", "--instance-ids", elastic,
        "--query", "Reservations[].Instances[].State.Name", "--output", "text")
      #expect(state == "stopped")
      let deployments = try site.kubectl("worker-3", "-n kube-system get deployments -o name")
      #expect(!deployments.contains("autoscaler"), "\(deployments)")
      site.expectNoDeniedRequest()
    }

    @Test("a new instance joins automatically, a stopped one rejoins, and a lost one is replaced")
    func scalesAndReplacesInstances() throws {
      try site.declareTarget(["autoscale: { min: 0, max: 2 }"])
      try site.workingCopy.formCluster()
      let moved = try site.failover("apply", "--planned", "--auto-approve", "pilot-light")
      try #require(!moved.errors.contains("was not started"), "\(moved.all)")
      try site.kubectl("worker-3", "-n kube-system get deployment cluster-autoscaler-aws")
      let server = try instanceID(of: "servers")
      #expect(
        try nodeFields("pilot-light-server-1", "{.spec.providerID}").wholeMatch(
          of: Regex("aws:///eu-.+/\(server)")) != nil)

      let elastic = try addElasticInstance()
      let fields =
        #"{.status.conditions[?(@.type=="Ready")].status} {.spec.taints[?(@.value=="true")].key} {.spec.providerID}"#
      #expect(
        try nodeFields(elastic, fields).wholeMatch(
          of: Regex("True helix.infra/elastic aws:///eu-.+/\(elastic)")) != nil)
      let userData = try site.lab.shell("worker-2", "cat /var/lib/cloud/instance/cloud-config.txt")
        .output
      let script = try site.aws(
        "secretsmanager", "get-secret-value", "--secret-id", "\(Self.group)-join")
      #expect(
        script.contains("K10") && userData.contains("get-secret-value") && !userData.contains("K10")
      )
      let cleanup = try site.lab.shell("worker-3", "systemctl start helix-elastic-nodes")
      #expect(
        try cleanup.status == 0 && nodeFields(elastic, "{.metadata.name}") == elastic,
        "\(cleanup.all)")

      let lost = try instanceID(of: "agents")
      try site.aws("ec2", "terminate-instances", "--instance-ids", lost)
      try site.kubectl(
        "worker-3",
        "annotate node \(elastic) cluster-autoscaler.kubernetes.io/scale-down-disabled=true")
      try site.aws("ec2", "stop-instances", "--instance-ids", elastic)
      for node in ["pilot-light-agent-1", elastic] { try waitForNode(node, ready: "Unknown") }
      try site.failover("apply", "--auto-approve", "pilot-light")
      let agent = try instanceID(of: "agents")
      #expect(
        try agent != lost
          && nodeFields("pilot-light-agent-1", "{.spec.providerID}").hasSuffix(agent))
      try waitForNode(elastic, ready: "True")
      // The agent's join token has been replaced by now, so it needs its node certificate.
      let restarted = try site.lab.shell("worker-2", "timeout 600 systemctl restart k3s-agent")
      #expect(restarted.status == 0, "\(restarted.all)")

      try site.failover("back", "--auto-approve", "pilot-light")
      #expect(try instanceID(of: "elastic") == "")
      let remaining = try site.kubectl("master-1", "-n kube-system get deployments,secrets -o name")
      #expect(
        !remaining.contains("autoscaler") && !remaining.contains("bootstrap-token"), "\(remaining)")
      site.expectNoDeniedRequest()
    }
  }
}
