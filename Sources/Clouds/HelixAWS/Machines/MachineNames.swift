import HelixModel
import HelixPlan

/// Waits until a target's new machines have printed their SSH host keys on their consoles.
///
/// EC2 reports a machine as running before it has booted, and cloud-init prints the keys in its final stage
/// (cloudinit/config/cc_keys_to_console.py). This wait runs as a separate plan, because the next plan needs the keys.
struct ConsoleHostKeys: Resource {
  let target: FailoverTarget

  private var name: String { target.target.name.value }
  var address: ResourceAddress { ResourceAddress(.provider("aws"), kind: "host-keys", name: name) }
  var requiredFacts: [FactQuery] { [FactQuery(target.machinesFact, on: .aws)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let booting = try facts.read(target.machinesFact, on: .aws).all.filter { $0.hostKey == nil }
    guard !booting.isEmpty else { return .unchanged(reason: "all SSH host keys are known") }
    if let denial = booting.compactMap(\.consoleDenial).first { return .refused(denial) }
    let wait = Wait.onEC2(
      "the instances of \(name) have printed their SSH host keys",
      script: TargetMachines.hostKeyCheckScript(target.template), timeout: 900, interval: 5)
    return .change(
      ResourceChange(
        .create, fields: booting.map { FieldChange("machine", after: $0.id) },
        reason: "SSH host keys are not in the console output yet",
        steps: [step("wait", "wait for the SSH host keys of \(name)", on: .aws, [.wait(wait)])]))
  }
}

/// A resource that tags a target's machines with their node names and SSH host keys.
struct MachineNames: Resource {
  let target: FailoverTarget

  private var name: String { target.target.name.value }
  var address: ResourceAddress { ResourceAddress(.provider("aws"), kind: "names", name: name) }
  var requiredFacts: [FactQuery] { [FactQuery(target.machinesFact, on: .aws)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    var machines = try facts.read(target.machinesFact, on: .aws)
    guard let naming = try machines.assignNames(name, region: target.target.region.value) else {
      return .unchanged(reason: "all instances have node names")
    }
    let names = machines.all.filter { !$0.isSetUp }.compactMap(\.node)
    let listed = Wait.onEC2(
      "EC2 lists the new tags on the instances of \(name)",
      script: TargetMachines.tagCheckScript(target.template), timeout: 300, interval: 2)
    return .change(
      ResourceChange(
        .create, fields: names.map { FieldChange("node", after: $0) },
        reason: "new instances have no node names yet",
        steps: [
          step(
            "tag", "assign node names to the instances of \(name)", on: .aws,
            [.run(script: naming), .wait(listed)])
        ]))
  }
}
