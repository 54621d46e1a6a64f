import Foundation
import HelixInventory
import HelixModel
import HelixPlaybooks
import HelixSpec
import TestSupport
import Testing

@testable import HelixApp

/// Queries the installed Ansible, which must have the collections that the playbooks use.
enum Ansible {
  /// The `ansible-doc` output for a module.
  struct Documentation: Decodable {
    struct Option: Decodable {
      var aliases: [String]?
      var type: String?
      var required: Bool?
      var choices: Choices?

      /// Returns a valid example value for the option.
      func example(of name: String) -> String {
        if let choice = choices?.texts.first { return choice }
        return switch name.hasSuffix("mode") ? "mode" : type {
        case "mode": "\"0644\""
        case "bool": "true"
        case "int", "float": "1"
        case "list": "[a]"
        case "dict": "{ a: b }"
        default: "a"
        }
      }
    }

    /// The string choices of an option; boolean choices are skipped.
    struct Choices: Decodable {
      var texts: [String]

      init(from decoder: any Decoder) throws {
        // A module may document its choices as a mapping to their descriptions.
        if let described = try? decoder.container(keyedBy: AnyCodingKey.self) {
          texts = described.allKeys.map(\.stringValue).sorted()
          return
        }
        var elements = try decoder.unkeyedContainer()
        texts = []
        while !elements.isAtEnd {
          if let text = try? elements.decode(String.self) {
            texts.append(text)
          } else {
            _ = try elements.decode(Bool.self)
          }
        }
      }
    }

    struct Module: Decodable { var options: [String: Option] }

    var doc: Module
  }

  static let reason: Comment =
    "ansible-playbook with ansible.posix and community.general is not installed"

  /// Whether Ansible and the required collections are installed.
  ///
  /// This check does not decode the output, so that a format change fails the tests instead of skipping them.
  static let isUsable: Bool = {
    let modules = ["ansible.posix.sysctl", "community.general.modprobe"]
    let output = (try? run("ansible-doc", ["--json", "--type", "module"] + modules))?.output ?? ""
    return modules.allSatisfy { output.contains("\"\($0)\":") }
  }()

  static func documentation(of modules: [String]) throws -> [String: Documentation] {
    let answer = try run("ansible-doc", ["--json", "--type", "module"] + modules)
    return try JSONDecoder().decode([String: Documentation].self, from: Data(answer.output.utf8))
  }

  /// Returns the modules of ansible-core, and the short names of modules that moved to collections.
  static func modules() throws -> [String] {
    let answer = try run("ansible-doc", ["--json", "--list", "ansible.builtin"])
    let own = try JSONDecoder().decode([String: String].self, from: Data(answer.output.utf8)).keys
    let routes = try run(
      "python3",
      [
        "-c",
        """
        import ansible, pathlib, yaml
        routes = pathlib.Path(ansible.__path__[0]) / "config" / "ansible_builtin_runtime.yml"
        print(*yaml.safe_load(routes.read_text())["plugin_routing"]["modules"])
        """,
      ])
    return own + own.map { $0.replacing("ansible.builtin.", with: "") }
      + routes.output.split(whereSeparator: \.isWhitespace).map(String.init)
  }
}

@Suite("Ansible module compatibility", .enabled(if: Ansible.isUsable, Ansible.reason))
struct AnsibleModulesTests {
  private struct Playbook: SourceReader {
    var text: String

    func text(of path: String) -> String? { path == "site.yaml" ? text : "" }
    func names(in folder: String) -> [String]? { nil }
  }

  @Test("no real Ansible module is reported as a typo", .long)
  func names() throws {
    let names = try Ansible.modules()
    try #require(names.count > 1000)
    let errors = try errors(names.map { "\($0): {}" }).filter { $0.contains("unknown module") }
    #expect(errors.isEmpty, "\(errors.joined(separator: "\n"))")
  }

  @Test("every documented module argument is supported or delegated to Ansible")
  func arguments() throws {
    let modules = Catalogue.core.specs.modules.compactMap(\.names.first)
    let documentation = try Ansible.documentation(of: modules)
    try #require(documentation.count == Set(modules).count)
    var tasks: [String] = []
    for (module, page) in documentation.sorted(by: { $0.key < $1.key }) {
      let options = page.doc.options
      for (name, option) in options.sorted(by: { $0.key < $1.key }) {
        var needed = options.filter { $0.value.required == true && $0.key != name }
          .map { "\($0.key): \($0.value.example(of: $0.key))" }.sorted()
        if module == "ansible.builtin.copy", !["content", "src"].contains(name) {
          needed.append("content: a")
        }
        for name in [name] + (option.aliases ?? []) {
          for value in option.choices?.texts ?? [option.example(of: name)] {
            let arguments = (needed + ["\(name): \(value)"]).joined(separator: ", ")
            tasks.append("\(module): { \(arguments) }")
          }
        }
      }
    }
    let errors = try errors(tasks)
    #expect(errors.isEmpty, "\(errors.joined(separator: "\n"))")
  }

  /// Reads each task in its own play, and returns the errors for tasks that neither engine can run.
  private func errors(_ tasks: [String]) throws -> [String] {
    let plays = tasks.map { "- { hosts: all, tasks: [{ \($0) }] }\n" }
    let host = Host(
      name: "web-1", connection: Connection(address: "web-1", become: .root), groups: ["all"],
      variables: Mapping(), location: SourceLocation(file: "hosts.yaml", line: 1, column: 1))
    let reader = PlaybookReader(
      inventory: Inventory(hosts: [host], groups: [Group(name: "all", hosts: ["web-1"])]),
      catalogue: Catalogue.core.specs, sources: Playbook(text: plays.joined()))
    do {
      _ = try reader.read(["site.yaml"])
      return []
    } catch {
      return error.all.map { "\(tasks[($0.location?.line ?? 1) - 1]): \($0.summary)" }
    }
  }
}
