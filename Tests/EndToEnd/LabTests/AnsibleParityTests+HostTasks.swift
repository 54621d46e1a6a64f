import Foundation
import TestSupport
import Testing

extension EndToEndTests.AnsibleParityTests {
  @Test(
    "random systemd and host tasks produce the same state as Ansible, and the next plan is empty",
    .enabled(if: ansiblePlaybook != nil, "ansible is not in $HELIX_ORACLES/bin"), arguments: [1])
  func hostTasks(seed: UInt64) throws {
    let random = RandomHostTasks(seed: seed, unitsOfEachType: 4)
    let hosts = [Self.ansibleHost, Self.helixHost]
    defer { for host in hosts { _ = try? lab.shell(host, RandomHostTasks.resetScript) } }
    for host in hosts {
      let prepared = try lab.shell(host, random.setup)
      try #require(prepared.status == 0, "\(prepared.all)")
    }
    try folder.write(random.playbook, to: "random.yaml")
    let first = try ansible("random.yaml", on: Self.ansibleHost)
    try #require(first.status == 0, "\(first.all)")
    let applied = try helix(
      "apply", "--auto-approve", "-e", "helix_engine=native", "--limit", Self.helixHost,
      "random.yaml")
    try #require(applied.status == 0, "\(applied.all)")

    let (expected, actual) = (try settings(of: Self.ansibleHost), try settings(of: Self.helixHost))
    #expect(expected.subtracting(actual).sorted() == [], "present only on the Ansible host")
    #expect(actual.subtracting(expected).sorted() == [], "present only on the helix-infra host")
    let again = try helix("plan", "--detailed-exitcode", "--limit", Self.helixHost, "random.yaml")
    #expect(again.status == 0, "\(again.all)")
  }

  /// Returns a host's state, including its hostname and the kernel parameters changed by the tasks.
  private func settings(of host: String) throws -> Set<String> {
    let names = RandomHostTasks.parameterNames.joined(separator: " ")
    let result = try lab.shell(host, "hostnamectl --static; hostname; sysctl \(names)")
    try #require(result.status == 0, "\(result.all)")
    return try state(of: host).union(result.output.split(separator: "\n").map(String.init))
  }
}
