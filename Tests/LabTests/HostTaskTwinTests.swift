import Foundation
import TestSupport
import Testing

extension OnRealMachines.TwinTests {
  @Test(
    "random tasks for units and host settings have the same result, and the next plan is empty",
    .enabled(if: ansiblePlaybook != nil, "ansible is not in $HELIX_ORACLES/bin"), arguments: [1])
  func hostTasks(seed: UInt64) throws {
    let random = RandomHostTasks(seed: seed, unitsOfEachType: 4)
    let hosts = [Self.theirs, Self.ours]
    defer { for host in hosts { _ = try? lab.inside(host, RandomHostTasks.reset) } }
    for host in hosts {
      let prepared = try lab.inside(host, random.setup)
      try #require(prepared.status == 0, "\(prepared.all)")
    }
    try folder.write(random.playbook, to: "random.yaml")
    let first = try ansible("random.yaml", on: Self.theirs)
    try #require(first.status == 0, "\(first.all)")
    let applied = try helix(
      "apply", "--auto-approve", "-e", "helix_engine=native", "--limit", Self.ours, "random.yaml")
    try #require(applied.status == 0, "\(applied.all)")

    let (known, made) = (try settings(of: Self.theirs), try settings(of: Self.ours))
    #expect(known.subtracting(made).sorted() == [], "only Ansible made these")
    #expect(made.subtracting(known).sorted() == [], "only helix-infra made these")
    let again = try helix("plan", "--detailed-exitcode", "--limit", Self.ours, "random.yaml")
    #expect(again.status == 0, "\(again.all)")
  }

  /// Returns the state of a host with its name and the kernel parameters that the tasks change.
  private func settings(of host: String) throws -> Set<String> {
    let names = RandomHostTasks.parameterNames.joined(separator: " ")
    let answer = try lab.inside(host, "hostnamectl --static; hostname; sysctl \(names)")
    try #require(answer.status == 0, "\(answer.all)")
    return try state(of: host).union(answer.output.split(separator: "\n").map(String.init))
  }
}
