import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixInventory

@Suite("ansible.cfg")
struct AnsibleConfigurationTests {
  private struct Reader: SourceReader {
    var path: String
    var text: String
    var variables: [String: String]
    var ansibleConfigurations: [String] { ["missing", path, "not reached"] }

    func environment(_ variable: String) -> String? { variables[variable] }
    func text(of path: String) -> String? { path == self.path ? text : nil }
    func names(in folder: String) -> [String]? { nil }
  }

  private static let variables = [
    "DEFAULT_BECOME": "ansible_become", "DEFAULT_BECOME_METHOD": "ansible_become_method",
    "DEFAULT_BECOME_USER": "ansible_become_user",
    "DEFAULT_PRIVATE_KEY_FILE": "ansible_private_key_file",
    "DEFAULT_REMOTE_PORT": "ansible_ssh_port", "DEFAULT_REMOTE_USER": "ansible_ssh_user",
    "DEFAULT_TIMEOUT": "ansible_ssh_timeout",
  ]

  @Test(
    "connection settings match the output of ansible-config",
    .enabled(if: Oracle.mustRun, Oracle.skipReason), arguments: 1...UInt64(tries(8)))
  func settings(seed: UInt64) throws {
    let program = try #require(Oracle.program).replacing(
      "ansible-inventory", with: "ansible-config")
    let folder = try ScratchFolder()
    let text = Self.configuration(seed: seed)
    try folder.write(text, to: "ansible.cfg")
    var environment = ProcessInfo.processInfo.environment
    environment["ANSIBLE_CONFIG"] = "\(folder.path)/ansible.cfg"
    environment["HOME"] = "/home/ops"
    let variables = Self.environment(seed: seed)
    environment.merge(variables) { _, new in new }
    // Each output line has the form NAME(ORIGIN) = VALUE.
    let answer = try run(program, ["dump", "--only-changed"], environment: environment)
    var known: [String: String] = [:]
    for line in answer.output.split(separator: "\n") {
      guard let name = Self.variables[String(line.prefix { $0 != "(" })],
        let sign = line.firstRange(of: ") = ")
      else { continue }
      known[name] = String(line[sign.upperBound...])
    }
    try #require(answer.status == 0 && !known.isEmpty, "\(answer.all)")
    let ofSSH = try run(
      program, ["dump", "--only-changed", "-t", "connection", "--format", "json"],
      environment: environment)
    let plugins = try JSONDecoder().decode(
      [[String: [Setting]]].self, from: Data(ofSSH.output.utf8))
    for setting in plugins.compactMap({ $0["ssh"] }).joined() where setting.name.hasSuffix("_args")
    {
      known["ansible_\(setting.name)"] = setting.value.text
    }
    // An empty value means unset.
    known = known.filter { !$0.value.isEmpty }
    var found: [String: String] = [:]
    let reader = Reader(path: folder.file("ansible.cfg"), text: text, variables: variables)
    for entry in try AnsibleConfiguration(reader).variables.entries {
      found[entry.key] = entry.value.text?.replacing("~", with: "/home/ops")
    }
    #expect(found == known, "\(text)\n\(answer.all)")
  }

  private struct Setting: Decodable {
    /// A string value; other types decode as empty, because only SSH arguments are compared.
    struct Text: Decodable {
      let text: String

      init(from decoder: any Decoder) throws {
        text = (try? decoder.singleValueContainer().decode(String.self)) ?? ""
      }
    }

    let name: String
    let value: Text
  }

  /// Returns a random subset of the environment variables that override ansible.cfg.
  private static func environment(seed: UInt64) -> [String: String] {
    var random = SeededGenerator(seed: seed &+ 100)
    let variables = [
      "ANSIBLE_REMOTE_USER": "from-env", "ANSIBLE_REMOTE_PORT": "44",
      "ANSIBLE_SSH_ARGS": "-C -o A=b",
      "ANSIBLE_SSH_COMMON_ARGS": "", "ANSIBLE_TIMEOUT": "3", "ANSIBLE_BECOME_USER": "postgres",
    ]
    let names = variables.keys.sorted().shuffled(using: &random).prefix(2)
    return variables.filter { names.contains($0.key) }
  }

  /// Generates an ansible.cfg with random settings, some of them in the wrong section.
  private static func configuration(seed: UInt64) -> String {
    var random = SeededGenerator(seed: seed)
    let lines = [
      "remote_user = ops", "remote_user=\"ec2-user\" ; the image's own", "REMOTE_USER: a b",
      "private_key_file = keys/id", "private_key_file = ~/.ssh/id", "private_key_file = $HOME/k",
      "private_key_file = /etc/key;x", "remote_port = 2222", "become_user = admin#x",
      "ssh_args = -F ssh.cfg\n  -o X=y", "ssh_common_args=-J gate ; home", "ssh_extra_args: '-4'",
      "timeout = 31", "become_method = doas", "become=True", "# remote_user = nobody",
      "; become = true", "",
      "forks = 5", "  ",
    ]
    var seen: Set<String> = []
    let separator = seed.isMultiple(of: 2) ? "\n" : "\r\n"
    return ["[defaults]", "[privilege_escalation]", "[ssh_connection]"].shuffled(using: &random)
      .map { section in
        seen = []
        let chosen = lines.shuffled(using: &random).prefix(12).filter { line in
          // configparser rejects duplicate keys in a section.
          seen.insert(line.prefix { !" =:".contains($0) }.lowercased()).inserted
        }
        return ([section] + chosen).joined(separator: separator) + separator
      }.joined()
  }
}
