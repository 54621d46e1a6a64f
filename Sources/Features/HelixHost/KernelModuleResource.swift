package import HelixModel
package import HelixPlan
package import HelixSpec
import HelixTemplates

/// A kernel module, loaded now and at boot (`community.general.modprobe`).
package struct KernelModuleResource: TaskResource {
  package static let module = ModuleSpec(
    names: ["community.general.modprobe", "modprobe"],
    parameters: [
      .init("name", required: true),
      .init("state", choices: ["present"]),
      .init("persistent", choices: ["present", "disabled"]),
    ])

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName
  private let name: String
  private let isPersistent: Bool

  package init(_ call: TaskCall) throws(Diagnostics) {
    let arguments = Arguments(call)
    host = call.host
    name = try arguments.required("name")
    isPersistent = arguments.text("persistent") == "present"
    address = ResourceAddress(host: host, kind: "kernel-module", name: name)
    location = call.location
    guard isPlain(name, and: "_-"), name.first != "-" else {
      // Delegate module aliases such as "devname:fuse" to Ansible.
      throw arguments.error(
        in: "name", "invalid kernel module name \"\(name)\"",
        delegation: isPlain(name, and: "_-:./,") && name.first != "-" ? .always : .never)
    }
  }

  private struct ModuleState: Sendable {
    var isLoaded: Bool
    var isLoadedAtBoot: Bool
  }

  /// A regular expression for the module name that treats "-" and "_" as equivalent, like modprobe(8).
  private var moduleNameRegex: String {
    name.replacing("-", with: "_").replacing("_", with: "[-_]")
  }

  private var fact: Fact<ModuleState> {
    Fact(
      "kernel-module:\(name)",
      command: .kernelModuleFact(name: name.replacing("-", with: "_"), pattern: moduleNameRegex),
      parse: { answer throws(Diagnostic) in
        let lines = FactLines(answer.output)
        return ModuleState(
          isLoaded: lines["loaded"] == "yes", isLoadedAtBoot: lines["listed"] == "yes")
      },
      summary: {
        "\($0.isLoaded ? "loaded" : "not loaded"), \($0.isLoadedAtBoot ? "" : "not ")at boot"
      })
  }

  package var requiredFacts: [FactQuery] { [FactQuery(fact, on: host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let observed = try facts.read(fact, on: host)
    let needsFileEntry = isPersistent && !observed.isLoadedAtBoot
    guard !observed.isLoaded || needsFileEntry else { return .unchanged(reason: "already loaded") }
    var instructions: [Instruction] = []
    var fields: [FieldChange] = []
    if !observed.isLoaded {
      instructions.append(.run(script: "modprobe \(name)"))
      fields.append(FieldChange("loaded", before: "no", after: "yes"))
    }
    if needsFileEntry {
      let path = "/etc/modules-load.d/\(name).conf"
      instructions.append(.write(FileWrite(path: path, content: TemplateText("\(name)\n"))))
      fields.append(FieldChange("at boot", before: "no", after: path))
    }
    return .change(
      ResourceChange(
        observed.isLoaded ? .update : .create, fields: fields,
        reason: observed.isLoaded
          ? "module would not be loaded after a reboot" : "module is not loaded",
        steps: [step("load", "load the kernel module \(name)", on: host, instructions)]))
  }
}
