import Foundation
import HelixModel
import HelixSpec
import TestSupport
import Testing

@testable import HelixInventory

@Suite("Ansible's settings")
struct AnsibleSettingsTests {
  private func warnings(_ text: String, _ variables: [String: String] = [:]) throws -> [Diagnostic]
  {
    let reader = ConfiguredReader(
      files: ["ansible.cfg": text, "inventory/hosts": "web-1"], variables: variables)
    return try InventoryReader.read(folder: "inventory", reader: reader).warnings
  }

  @Test("warns about a setting that helix-infra does not apply")
  func warnsAboutUnsupportedSetting() throws {
    let text = "[defaults]\nhash_behaviour = merge\n"
    #expect(
      try warnings(text).plainText == """
        ansible.cfg:2:1: warning: the Ansible setting hash_behaviour applies only to plays that ansible-playbook runs
        why: helix-infra replaces mappings instead of merging them
        fix: check that the plan is correct without it, or remove it from ansible.cfg

        """)
    #expect(try warnings(text, ["ANSIBLE_HASH_BEHAVIOUR": "replace"]) == [])
    #expect(try warnings("", ["ANSIBLE_SKIP_TAGS": "k3s"]).plainText.contains("ANSIBLE_SKIP_TAGS"))
    #expect(try warnings("[inventory_plugin_generator]\nuse_extra_vars = true\n").count == 1)
  }

  @Test("does not warn if a setting already matches helix-infra's behavior")
  func matchingSettings() throws {
    let text = """
      [defaults]
      vars_plugins_enabled = ansible.builtin.host_group_vars, community.sops.sops
      ask_pass = False
      forks = 20
      [inventory]
      enable_plugins = aws_ec2, yaml, ini
      """
    #expect(try warnings(text) == [])
  }

  @Test("warns about community.sops options without printing the age key")
  func sops() throws {
    let found = try warnings(
      "[community.sops]\nvalid_extensions = .enc.yaml\nvars_cache = false\n",
      ["ANSIBLE_SOPS_AGE_KEY": "canary"])
    #expect(found.count == 2)
    #expect(found.plainText.contains("valid_extensions") && !found.plainText.contains("canary"))
  }

  @Test("does not print the source line when warning about a password setting")
  func password() throws {
    let found = try warnings("[sudo_become_plugin]\npassword = canary\n")
    #expect(found.map(\.location) == [nil])
    #expect(!found.plainText.contains("canary"))
  }

  @Test(
    "classifies every Ansible setting as supported, unsupported or irrelevant",
    .enabled(if: Oracle.mustRun, Oracle.skipReason))
  func classifiesEverySetting() throws {
    typealias Configuration = AnsibleConfiguration
    let supported =
      Configuration.connectionSettings + [
        Configuration.hostList, Configuration.rolesPath, Configuration.vaultIdentities,
        Configuration.vaultPasswordFile, Configuration.vaultLabel, Configuration.vaultMatch,
        Configuration.askVaultPassword,
      ]
    let known = Set(
      supported.flatMap { ["\($0.section).\($0.key)", $0.environment] }
        + UnsupportedSetting.all.flatMap { $0.keys + $0.environment })
    let list = FixtureFolder.root.appending(path: "oracle/irrelevant-settings.txt")
    let irrelevant = try String(contentsOf: list, encoding: .utf8).split(separator: "\n")
      .filter { !$0.hasPrefix("#") }.flatMap { $0.split(separator: " ") }.map { Glob(String($0)) }
    let settings = try settings()
    #expect(settings["DEFAULT_HOST_LIST"] == ["defaults.inventory", "ANSIBLE_INVENTORY"])
    #expect(settings["ssh.ssh_args"] != nil)
    let unclassified = settings.filter { name, spellings in
      !spellings.allSatisfy(known.contains) && !irrelevant.contains { $0.matches(name) }
    }
    #expect(unclassified == [:])
  }

  /// Returns each setting's ansible.cfg keys and environment variables, by `NAME` or `plugin.option`.
  private func settings() throws -> [String: [String]] {
    let program = try #require(Oracle.program).replacing(
      "ansible-inventory", with: "ansible-config")
    let answer = try run(program, ["list", "-t", "all", "--format", "json"])
    try #require(answer.status == 0, "\(answer.errors)")
    let document = try JSONSerialization.jsonObject(with: Data(answer.output.utf8))
    var definitions = try #require(document as? [String: Any])
    let plugins = definitions.removeValue(forKey: "PLUGINS") as? [String: [String: Any]] ?? [:]
    // Check only these connection and become plugins, because helix-infra rejects the rest.
    let supported = ["CONNECTION": ["ssh", "local"], "BECOME": ["sudo"]]
    for type in ["CONNECTION", "BECOME", "VARS", "INVENTORY"] {
      for (plugin, options) in plugins[type] ?? [:] where supported[type]?.contains(plugin) ?? true
      {
        for (name, option) in options as? [String: Any] ?? [:] {
          definitions["\(plugin).\(name)"] = option
        }
      }
    }
    return definitions.mapValues { definition in
      let entries = { (key: String) in
        (definition as? [String: Any])?[key] as? [[String: Any]] ?? []
      }
      let keys = entries("ini").map {
        "\($0["section"] as? String ?? "").\($0["key"] as? String ?? "")"
      }
      return keys + entries("env").compactMap { $0["name"] as? String }
    }
  }
}
