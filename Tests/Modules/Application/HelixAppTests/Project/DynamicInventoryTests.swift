import Foundation
import HelixModel
import TestSupport
import Testing

private let oracles = ProcessInfo.processInfo.environment["HELIX_ORACLES"]

@Suite(
  "dynamic inventory",
  .enabled(if: oracles != nil, "ansible is not in $HELIX_ORACLES/bin"))
struct DynamicInventoryTests {
  private let folder: ScratchFolder

  init() throws { folder = try ScratchFolder() }

  /// The path of the Terraform binary, which scripts/test installs from conda-forge.
  private static let terraform = "\(oracles ?? "")/conda/bin/terraform"

  private var environment: [String: String] {
    [
      "PATH": "\(oracles ?? "")/bin:\(oracles ?? "")/conda/bin:/usr/bin:/bin",
      "ANSIBLE_COLLECTIONS_PATH": folder.file("installed"), "HOME": folder.path,
      "LC_ALL": "C.UTF-8",
      "NO_COLOR": "1", "ANSIBLE_NOCOLOR": "1", "ANSIBLE_LOCALHOST_WARNING": "0",
    ]
  }

  private var helix: HelixCommand {
    HelixCommand(in: URL(filePath: folder.path), environment: environment)
  }

  /// Writes an inventory script that logs its calls and prints `hostsJSON`.
  private func writeInventoryScript(
    _ hosts: String, before: String = "", _ name: String = "inventory/hosts.sh"
  )
    throws
  {
    try folder.program(
      """
      #!/bin/sh
      echo called >>calls
      \(before)
      cat <<'END'
      \(hosts)
      END

      """, name)
  }

  private static let hostsJSON = """
    {
      "all": { "children": ["web", "ungrouped"] },
      "web": { "hosts": ["w2", "w1"], "vars": { "port": 80, "who": "script" } },
      "_meta": { "hostvars": {
        "w1": { "ansible_host": "127.0.0.1", "ansible_port": 1, "tags": ["a", { "b": null }] },
        "w2": { "ansible_host": "127.0.0.2", "ansible_port": 1, "size": "1.50", "when": "2026-12-22" }
      } }
    }
    """

  /// Returns the output of `ansible-inventory --list` as sorted lines.
  private func ansibleListing(_ files: String...) throws -> [String] {
    let result = try run(
      "ansible-inventory", ["--list"] + files.flatMap { ["-i", "inventory/\($0)"] },
      in: URL(filePath: folder.path), environment: environment)
    try #require(result.status == 0, "\(result.all)")
    // Remove the `__ansible_unsafe` wrappers, which mark strings that must not be templated.
    return lines(
      result.output.replacing(
        /\{\s*"__ansible_unsafe": ("(?:[^"\\]|\\.)*")\s*\}/, with: { "\($0.output.1)" }))
  }

  private func lines(_ text: String) -> [String] {
    text.split(separator: "\n").map { $0.trimmingCharacters(in: [" ", ","]) }.sorted()
  }

  /// Encrypts a value with ansible-vault and the password in the file `password`.
  private func vaultEncrypted(_ value: String) throws -> String {
    try folder.write(value, to: "value")
    let ran = try run(
      "ansible-vault", ["encrypt", "--vault-password-file", "password", "value"],
      in: URL(filePath: folder.path), environment: environment)
    try #require(ran.status == 0, "\(ran.all)")
    return folder.text(of: "value")
  }

  @Test("a script with group_vars produces the same listing as ansible-inventory")
  func scriptListingMatchesAnsible() throws {
    try writeInventoryScript(Self.hostsJSON)
    try folder.write("who: group_vars\n", to: "inventory/group_vars/web.yml")
    let listed = try helix("inventory", "--list")
    #expect(listed.status == 0, "\(listed.all)")
    #expect(lines(listed.output) == (try ansibleListing("hosts.sh")))
    let host = try helix("inventory", "-i", "inventory/hosts.sh", "--host", "w1")
    #expect(host.output.contains("\"who\": \"group_vars\""), "\(host.all)")
  }

  @Test("inventory plugins can use variables of earlier sources without revealing secrets", .long)
  func constructedPlugin() throws {
    try writeInventoryScript(Self.hostsJSON, "inventory/10-cloud.sh")
    try folder.write("horse", to: "password")
    let ciphertext = try vaultEncrypted("10.0.0.9").replacing("\n", with: "\n          ")
    try folder.write(
      "all:\n  hosts:\n    db:\n      size: 2\n      ansible_host: !vault |\n          \(ciphertext)\n",
      to: "inventory/20-plain.yaml")
    try folder.write(
      """
      plugin: constructed
      strict: true
      groups: { sized: size is defined }
      compose: { twice: (port | default(1)) * 2 }

      """, to: "inventory/30-constructed.yml")
    try folder.write("[defaults]\nvault_password_file = password\n", to: "ansible.cfg")
    let listed = try helix("inventory", "--list")
    #expect(listed.status == 0, "\(listed.all)")
    // Exclude the secret from the comparison. helix-infra prints a placeholder, while Ansible prints a nested mapping.
    func plain(_ lines: [String]) -> [String] {
      lines.filter { line in
        let isSecret = ["ansible_host\": \"‹", "\"ansible_host\": {", "__ansible_vault"].contains(
          where: line.contains)
        return !isSecret && line != "}" && line != "{"
      }
    }
    #expect(
      plain(lines(listed.output))
        == plain(try ansibleListing("10-cloud.sh", "20-plain.yaml", "30-constructed.yml")))
    #expect(listed.output.contains("ansible_host\": \"‹"))
    #expect(!listed.all.contains("10.0.0.9"))
    let tried = try helix("exec", "db", "--vault-password-file", "password", "--", "true")
    #expect(tried.all.contains("db"), "\(tried.all)")
    #expect(!tried.all.contains("10.0.0.9"), "\(tried.all)")
    // Check that values derived from a secret stay secret, and that strings marked unsafe are not templated.
    try folder.write(
      """
      plugin: constructed
      compose:
        url: "'http://' ~ ansible_host"
        tag: "'{' ~ '{ size }' ~ '}'"

      """, to: "inventory/40-constructed.yml")
    let derived = try helix("inventory", "--host", "db")
    #expect(derived.output.contains("\"url\": \"‹secret "), "\(derived.all)")
    #expect(!derived.all.contains("10.0.0.9"), "\(derived.all)")
    try folder.write(
      """
      - hosts: all
        tasks:
          - copy: { content: "{{ hostvars.db.tag }} {{ hostvars.db.url }}", dest: \(folder.path)/made }

      """, to: "site.yaml")
    try folder.write(
      "all: { hosts: { localhost: { ansible_connection: local } } }\n", to: "inventory/50.yaml")
    let applied = try helix("apply", "site.yaml", "--limit", "localhost", "--auto-approve")
    #expect(folder.text(of: "made") == "{{ size }} http://10.0.0.9", "\(applied.all)")
    #expect(!applied.all.contains("10.0.0.9"), "\(applied.all)")
  }

  @Test("does not redact host names or key paths that happen to contain a secret's value", .long)
  func secretInsideNames() throws {
    try folder.write("horse", to: "password")
    let text = try vaultEncrypted("worker").replacing("\n", with: "\n      ")
    try folder.write(
      """
      all:
        hosts:
          worker-1: { ansible_ssh_private_key_file: /home/worker/key, tiny: 0.00001 }
        vars:
          word: !vault |
            \(text.replacing("\n", with: "\n      "))
      """, to: "inventory/1.yaml")
    try folder.write("plugin: constructed\ngroups: { worker: true }\n", to: "inventory/2.yml")
    let graph = try helix("inventory", "--vault-password-file", "password")
    #expect(graph.output.contains("@worker:\n  |  |--worker-1"), "\(graph.all)")
    let host = try helix("inventory", "--vault-password-file", "password", "--host", "worker-1")
    #expect(host.output.contains("/home/worker/key"), "\(host.all)")
    #expect(host.output.contains("\"tiny\": 1e-05"), "\(host.all)")
    // The command does not prompt for a password that it does not need.
    let withoutPrompt = try helix("inventory", "--vault-id", "dev@prompt")
    #expect(withoutPrompt.status == 0, "\(withoutPrompt.all)")
  }

  @Test("keeps empty groups, and reports unreadable inventory files")
  func emptyGroups() throws {
    try writeInventoryScript(#"{ "server": { "hosts": ["s1"] }, "agent": { "hosts": [] } }"#)
    let listed = try helix("inventory", "--graph")
    #expect(listed.output.contains("@agent:"), "\(listed.all)")
    try folder.write("all: { hosts: { plain: } }\n", to: "inventory/hosts.yaml")
    try folder.write("#!/bin/sh\necho '{}'\n", to: "inventory/more.sh")
    try folder.write("$ANSIBLE_VAULT;1.1;AES256\n6162\n", to: "inventory/more.yaml")
    let warned = try helix("inventory")
    #expect(
      warned.errors.contains(
        "warning: dynamic inventory script inventory/more.sh is not executable"))
    #expect(warned.errors.contains("warning: cannot read inventory/more.yaml"), "\(warned.all)")
    let named = try helix("inventory", "-i", "inventory/more.sh")
    #expect(
      named.errors.contains("error: dynamic inventory script inventory/more.sh is not executable"),
      "\(named.all)")
  }

  /// Creates two placeholder machines with Terraform's built-in provider.
  private func applyTerraform() throws {
    try folder.write(
      """
      terraform {
        backend "local" {}
      }
      resource "terraform_data" "node" {
        for_each = { server-1 = "10.0.0.11", agent-1 = "10.0.0.21" }
        input    = each.value
      }
      output "inventory" {
        value = {
          server = { hosts = [for name, vm in terraform_data.node : name if startswith(name, "server")] }
          agent  = { hosts = [for name, vm in terraform_data.node : name if startswith(name, "agent")] }
          _meta = { hostvars = {
            for name, vm in terraform_data.node : name => { ansible_host = vm.output }
          } }
        }
      }

      """, to: "terraform/main.tf")
    for words in [["init"], ["apply", "-auto-approve"]] {
      let result = try run(
        Self.terraform, ["-chdir=terraform"] + words, in: URL(filePath: folder.path),
        environment: environment)
      try #require(result.status == 0, "\(result.all)")
    }
  }

  private static let hasTerraform = FileManager.default.isExecutableFile(atPath: terraform)

  @Test(
    "reads hosts from terraform output", .long,
    .enabled(if: hasTerraform, "terraform is not installed"))
  func terraformOutput() throws {
    try applyTerraform()
    try folder.program(
      "#!/bin/sh\nexec terraform -chdir=terraform output -json inventory\n", "inventory/hosts.sh")
    let listed = try helix("inventory", "--list")
    #expect(lines(listed.output) == (try ansibleListing("hosts.sh")), "\(listed.all)")
    #expect(listed.output.contains("\"ansible_host\": \"10.0.0.11\""))
  }

  @Test("reads hosts through the inventory plugin of a collection in ANSIBLE_COLLECTIONS_PATH")
  func collectionPlugin() throws {
    try folder.write(
      """
      from ansible.plugins.inventory import BaseInventoryPlugin

      class InventoryModule(BaseInventoryPlugin):
          def parse(self, inventory, loader, path, cache=True):
              machines = loader.load_from_file(loader.load_from_file(path)["state"])
              inventory.add_group("server")
              for name, address in machines.items():
                  inventory.add_host(name, "server" if name.startswith("server") else None)
                  inventory.set_variable(name, "ansible_host", address)

      """, to: "installed/ansible_collections/example/cloud/plugins/inventory/state.py")
    let state = try folder.write(
      #"{ "server-1": "10.0.0.11", "agent-1": "10.0.0.21" }"#, to: "state.json")
    try folder.write("plugin: example.cloud.state\nstate: \(state)\n", to: "inventory/state.yml")
    let listed = try helix("inventory", "--list")
    #expect(lines(listed.output) == (try ansibleListing("state.yml")), "\(listed.all)")
    #expect(listed.output.contains("\"ansible_host\": \"10.0.0.11\""))
  }

  @Test("waits for a slow inventory script, and runs it once per command")
  func slowScript() throws {
    try writeInventoryScript(Self.hostsJSON, before: "sleep 2")
    try folder.write(
      "- hosts: w1\n  tasks:\n    - copy: { content: a, dest: /b }\n", to: "site.yaml")
    let planned = try helix("plan", "site.yaml")
    #expect(planned.all.contains("w1"), "\(planned.all)")
    #expect(folder.text(of: "calls") == "called\n")
  }

  @Test("fails if an inventory script exits with an error or returns no hosts")
  func failingScript() throws {
    try folder.write("all: { hosts: { plain: } }\n", to: "inventory/hosts.yaml")
    let faults = [
      ("", "exit 3", "ansible-inventory failed to list the hosts"),
      ("", "", "ansible-inventory failed to list the hosts"),
      ("{}", "rm -f inventory/hosts.yaml", "ansible-inventory returned no hosts"),
    ]
    for (answer, before, expected) in faults {
      try writeInventoryScript(answer, before: before, "inventory/more.sh")
      let planned = try helix("inventory")
      #expect(planned.status == 64 && planned.errors.contains(expected), "\(planned.all)")
      #expect(planned.errors.contains("inventory/more.sh"), "\(planned.all)")
      #expect(planned.output.isEmpty)
      try folder.write("all: { hosts: { } }\n", to: "inventory/hosts.yaml")
    }
  }

  @Test("reports an invalid variable with its host and inventory source")
  func invalidVariable() throws {
    try writeInventoryScript(
      Self.hostsJSON.replacing(
        "\"ansible_port\": 1, \"tags\"", with: "\"ansible_port\": \"x\", \"tags\""))
    let listed = try helix("exec", "w1", "--", "true")
    #expect(
      listed.errors.hasPrefix(
        """
        w1: error: ansible_port must be a port from 1 to 65535, not "x"
        why: the value comes from inventory/hosts.sh
        """), "\(listed.all)")
  }

  @Test("a saved plan is stale after the inventory script's output changes")
  func savedPlan() throws {
    try folder.write(
      "- hosts: local\n  tasks:\n    - copy: { content: a, dest: \(folder.path)/b }\n",
      to: "site.yaml")
    let hosts =
      #"{ "local": { "hosts": ["localhost"] }, "all": { "vars": { "ansible_connection": "local" } } }"#
    try writeInventoryScript(hosts)
    #expect(try helix("plan", "site.yaml", "--out", "plan.json").status == 0)
    try writeInventoryScript(
      hosts.replacing("localhost\"]", with: "localhost\"], \"vars\": { \"new\": 1 }"))
    let applied = try helix("apply", "plan.json", "--auto-approve")
    #expect(applied.status == 4, "\(applied.all)")
    #expect(
      applied.errors.contains("ansible-inventory --list")
        && applied.errors.contains("saved plan is stale: ")
        && applied.errors.contains(" has changed"), "\(applied.all)")
  }
}
