import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("interoperability with other tools", .long)
  struct InteroperabilityTests {
    private let workingCopy: WorkingCopy

    init() throws {
      workingCopy = try WorkingCopy(try Lab.acquire())
      try workingCopy.reuseOrCreateCluster()
    }

    @Test("the tasks of the example call helix-infra")
    func runsExampleTasks() throws {
      let plan = try workingCopy.runInLab("task", ["plan", "HELIX=\(helixInfra)"])
      #expect(plan.status == 0, "\(plan.all)")
      #expect(plan.output.hasSuffix("No changes. 3 hosts match.\n"), "\(plan.all)")
      let apply = try workingCopy.runInLab(
        "task", ["apply", "HELIX=\(helixInfra)", "--", "--auto-approve"])
      #expect(apply.status == 0, "\(apply.all)")
    }

    @Test("Ansible reports no changes after helix-infra applied the same playbook")
    func ansibleReportsNoChanges() throws {
      // Use the example's inventory, because it lists the packages that other tests omit.
      let hosts = try String(
        contentsOf: repository.appending(path: "inventory/hosts.yaml"), encoding: .utf8)
      try workingCopy.write(
        hosts.replacing(#/ +(master-[23]|worker-[34]):.*\n/#, with: ""), to: "inventory/hosts.yaml")
      let applied = try workingCopy.helix(
        "apply", "--auto-approve", "--limit", "worker-2", "playbooks/prepare.yaml")
      try #require(applied.status == 0, "\(applied.all)")
      let result = try workingCopy.runInLab(
        "ansible-playbook",
        [
          "-i", "inventory/hosts.yaml", "playbooks/prepare.yaml", "--check", "--diff", "--limit",
          "worker-2",
          // Skip kernel modules. Ansible's modprobe reads /proc/modules, which is missing if the kernel has no loadable
          // modules.
          "-e", #"{"kernel_modules": []}"#,
        ])
      #expect(result.status == 0, "\(result.all)")
      #expect(result.output.contains("changed=0"), "\(result.all)")
    }

    @Test("the JSON plan and events match their schemas")
    func jsonMatchesSchemas() throws {
      _ = try workingCopy.lab.shell("worker-1", "hostnamectl set-hostname elsewhere")
      let plan = try workingCopy.helix("plan", "--json")
      try workingCopy.write(plan.output, to: "plan.json")
      let apply = try workingCopy.helix("apply", "--auto-approve", "--json")
      #expect(apply.status == 0, "\(apply.all)")
      let events = apply.output.split(separator: "\n").joined(separator: ",")
      try workingCopy.write("[\(events)]", to: "events.json")
      for name in ["plan", "events"] { try workingCopy.writeSchema(name) }
      try workingCopy.assertInPython(
        """
        jsonschema.validate(load("plan.json"), load("plan.schema"))
        assert load("plan.json")["summary"]["update"] >= 1
        assert len(load("events.json")) > 3
        for event in load("events.json"): jsonschema.validate(event, load("events.schema"))
        """)
    }
  }
}
