import Foundation
import TestSupport
import Testing

@Suite("the check before any change", .enabled(if: geteuid() == 0, "needs root"))
struct IdentityCheckTests {
  private static let lostError = "no server has the data of cluster home, which was never reset"
  private static let s3 = "  server-config: { etcd-s3: true, etcd-s3-bucket: backups"

  private let project: LocalHostProject
  private var folder: ScratchFolder { project.folder }

  init() throws { project = try LocalHostProject() }

  /// Writes the record of a run on the given day of January 2027, which has one step.
  private func record(
    day: Int, _ command: String = "apply", of cluster: String = "home", outcome: String = "done"
  ) throws {
    let (resource, step) =
      command == "reset" ? ("k3s-removal", "uninstall") : ("k3s-service", "start")
    let common = #""version":1,"time":"2027-01-0\#(day)T00:00:00.000Z""#
    let change =
      #"{"action":"create","resource":"\#(resource)","detail":"","hosts":["localhost"],"hostCount":1}"#
    try folder.write(
      """
      {\(common),"event":"run-started","changes":{},"steps":1,"parallelism":1,"command":"\(command)",\
      "cluster":"\(cluster)","overview":{"arguments":"","changeCount":1,"changes":[\(change)]}}
      {\(common),"event":"step-ended","step":"localhost/\(resource)#\(step)","title":"","seconds":1,"outcome":"\(outcome)"}
      {\(common),"event":"run-ended","seconds":1,"steps":{},"verdict":"\(outcome)"}

      """, to: ".helix-infra/runs/2027010\(day)T000000Z-1.jsonl")
  }

  private func writeKubeconfig(server: String = "localhost") throws {
    try folder.write(
      "clusters: [{ name: home, cluster: { server: 'https://\(server):6443' } }]\n",
      to: ".kube/config")
  }

  @Test(
    "run records of a cluster that was never reset lead to a restore, unless --new-cluster is given"
  )
  func lostCluster() throws {
    try record(day: 1)
    try record(day: 2, "reset", of: "staging")
    try project.expect(4, Self.lostError, from: "apply", "--auto-approve")
    try project.expect(1, "helix-infra etcd restore SNAPSHOT", from: "status")
    try project.expect(
      0, "Create cluster home", from: "plan", "--new-cluster", "--out", "next.plan")
    try project.expect(1, "cannot prompt for approval", from: "apply", "next.plan")
    try record(day: 3, "reset")
    try project.expect(0, "Create cluster home", from: "plan")
  }

  @Test(
    "a kubeconfig shows a lost cluster only if it has the cluster's address, and the first install did not fail"
  )
  func kubeconfig() throws {
    try writeKubeconfig(server: "192.0.2.99")
    try project.expect(0, "Create cluster home", from: "plan")
    try writeKubeconfig()
    try project.expect(4, Self.lostError, from: "plan")
    try record(day: 1, outcome: "interrupted")
    try project.expect(0, "Create cluster home", from: "plan")
  }

  @Test("an install whose server has worked for a day is a cluster, even if an agent failed")
  func partlyFailedInstall() throws {
    try record(day: 1)
    let path = ".helix-infra/runs/20270101T000000Z-1.jsonl"
    let lines = folder.text(of: path).components(separatedBy: "\n")
    let failure = lines[1].replacing("localhost/", with: "agent/").replacing(
      "done", with: "interrupted")
    for (time, status) in [("2026-01-01", 4), ("2999-01-01", 0)] as [(String, Int32)] {
      let record = [lines[0], lines[1], failure, lines[2], ""].joined(separator: "\n")
      try folder.write(record.replacing("2027-01-01", with: time), to: path)
      try project.expect(status, "cluster home", from: "plan")
    }
  }

  @Test("the marker of another operator's reset outweighs older traces of the same cluster")
  func resetMarker() throws {
    try record(day: 1)
    try writeKubeconfig()
    let secondOfJanuary = 1_798_848_000
    try folder.write("staging \(secondOfJanuary) aa\n", to: "state/resets")
    try project.expect(4, Self.lostError, from: "plan")
    try folder.write("home \(secondOfJanuary) aa\n", to: "state/resets")
    try project.expect(0, "Create cluster home", from: "plan")
    try record(day: 3)
    try project.expect(4, Self.lostError, from: "plan")
  }

  @Test(
    "a snapshot in the bucket shows a lost cluster, and a bucket that cannot be listed does not")
  func bucket() throws {
    try project.declare("home", Self.s3 + ", etcd-s3-folder: home }")
    try project.expect(0, "Create cluster home", from: "plan")
    try folder.write(
      #"{"Contents":[{"Key":"home/etcd-snapshot-a-1798848000","Size":1,"LastModified":"2027-01-02T00:00:00Z"}]}"#,
      to: "bucket")
    try project.expect(4, "helix-infra etcd restore etcd-snapshot-a-1798848000", from: "plan")
  }

  @Test("a new cluster needs a snapshot folder that no other cluster of the repository uses")
  func snapshotFolder() throws {
    try project.declare("home", Self.s3 + " }")
    try project.expect(4, "etcd-s3-folder: home", from: "plan")
    try project.declare("staging", in: "clusters/staging", Self.s3 + ", etcd-s3-folder: shared/ }")
    try project.declare("home", Self.s3 + ", etcd-s3-folder: shared }")
    try project.expect(4, "cluster staging in clusters/staging/ also uploads", from: "plan")
  }

  @Test(
    "a new cluster with a public node address needs an explicit backend",
    arguments: [
      ("", 4), ("flannel-backend: vxlan", 0),
    ] as [(String, Int32)])
  func publicAddresses(setting: String, status: Int32) throws {
    try folder.write(
      "[server]\nlocalhost ansible_connection=local\n[agent]\na ansible_host=127.0.0.1 ansible_port=1\n",
      to: "inventory/hosts")
    try project.declare("home", "  agents: agent\n  server-config: { \(setting) }")
    try project.expect(
      status, status == 0 ? "Create cluster home" : "flannel-backend: wireguard-native",
      from: "plan")
  }

  @Test("a server with another token is not removed without --without-token")
  func otherToken() throws {
    try folder.write("theirs", to: "token")
    try project.expect(
      4, "helix-infra reset --no-snapshot --without-token", from: "reset", "--no-snapshot",
      "--auto-approve")
    try project.expect(
      1, "cannot prompt for approval", from: "reset", "--no-snapshot", "--without-token")
  }

  @Test("a rename is refused while the cloud resources of the old name cannot be ruled out")
  func rename() throws {
    try folder.write("ours", to: "token")
    try folder.write(
      #"a {"started":"20270101T000000Z","seconds":1,"failures":[],"#
        + #""start":{"changes":{},"steps":1,"parallelism":1,"cluster":"old"}}"# + "\n",
      to: "state/history")
    try project.expect(0, "Cluster: home", from: "plan")
    try folder.write("a\n", to: "secrets/linode-token")
    try folder.write(
      "token: { secret: linode-token }\nregion: eu-central\npools: { burst: { type: g6-nanode-1, minimum: 1, maximum: 1 } }\n",
      to: "inventory/linode.yaml")
    try project.expect(4, "cannot rename cluster old to home", from: "plan")
  }

  @Test(
    "a project with the controller's role must name its strategy to validate or upgrade, but not for other plans"
  )
  func upgradeStrategy() throws {
    let section = "upgrade: { plans: { agents: { drain: true } } }"
    try folder.write("ours", to: "token")
    try project.declare(version: 4, section)
    #expect(try project.helix("plan").output.hasPrefix("Upgrade cluster home"))
    try folder.write(
      "- { hosts: all, roles: [helix.infra.system_upgrade] }\n",
      to: "playbooks/upgrade.yaml")
    try project.expect(64, "strategy: controller", from: "plan")
    try project.declare(version: 3, section)
    try project.expect(0, "Cluster: home", from: "plan")
    try project.expect(64, "strategy: controller", from: "validate")
    try project.expect(64, "strategy: controller", from: "plan", "playbooks/upgrade.yaml")
  }

  @Test("history lists the runs of the selected cluster, and exec names it")
  func selectedCluster() throws {
    try project.declare("staging", in: "clusters/staging")
    try record(day: 1)
    try record(day: 2, of: "staging")
    try project.expect(0, "20270101T000000Z", from: "history", "last")
    try project.expect(0, "20270102T000000Z", from: "history", "last", "-i", "clusters/staging")
    #expect(try !project.helix("history", "-i", "inventory").output.contains("20270102"))
    try project.expect(0, "Cluster: home", from: "exec", "all", "--", "true")
  }

  @Test("input that was typed before the prompt approves nothing")
  func typedAhead() throws {
    try folder.write("[other]\nlocalhost ansible_connection=local\n", to: "plain/hosts")
    try folder.write(
      "- { hosts: all, gather_facts: false, tasks: [{ copy: { content: a, dest: \(folder.file("made")) } }] }\n",
      to: "copy.yaml")
    let terminal = repository.appending(
      path: "Tests/Modules/CLI/HelixCLITests/Fixtures/answer_prompt.py"
    ).path
    let typing = ["/usr/bin/env", "TYPED_AHEAD=yes", "/usr/bin/python3", terminal, "no"]
    let result = try HelixCommand(
      [
        "/usr/bin/unshare", "--mount", "--net", "--uts",
        terminal.replacing("answer_prompt.py", with: "local-host"), folder.path,
      ]
        + typing + [helixInfra], in: URL(filePath: folder.path)
    )("apply", "-i", "plain", "copy.yaml")
    #expect(
      result.output.contains("not approved") && folder.text(of: "made").isEmpty, "\(result.all)")
  }
}
