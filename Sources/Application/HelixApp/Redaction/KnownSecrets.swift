import FoundationEssentials
import HelixCluster
package import HelixModel
package import HelixRun
package import HelixSecrets
package import HelixSpec
import HelixSystem

/// The secrets to redact from logs and other output of the hosts and the cluster.
package struct KnownSecrets {
  /// The errors for referenced or stored secrets that could not be read on this machine.
  package private(set) var readErrors: [Diagnostic] = []
  private var values: [(name: String, value: SecretValue)] = []
  private var seenValues: Set<SecretValue> = []

  /// Reads all stored secrets, and the plain-text credentials in the inventory and in the environment.
  package init(
    _ inventory: Inventory, in store: CombinedSecretStore,
    environment: [String: String] = ProcessInfo.processInfo.environment
  ) {
    for name in (Self.names(usedBy: inventory) + store.names).uniqued() {
      do throws(Diagnostic) {
        var parts = LiteralCredentials()
        parts.add(try store.value(of: name))
        add(parts.values, named: name.rawValue)
      } catch {
        if !readErrors.contains(error) { readErrors.append(error) }
      }
    }
    add(Self.literalCredentials(in: inventory), named: "in the inventory")
    var variables = LiteralCredentials()
    for (name, value) in environment { variables.add(value, named: name) }
    add(variables.values, named: "in the environment")
  }

  /// Adds secret values, which are replaced by `name` in redacted text.
  package mutating func add(_ secrets: [SecretValue], named name: String) {
    for value in secrets where seenValues.insert(value).inserted {
      // Encrypted files also contain Boolean settings; do not treat "false" as a secret.
      guard String(decoding: value.reveal(), as: UTF8.self).lowercased() != "false" else {
        continue
      }
      values.append((name, value))
    }
  }

  /// Adds the login and sudo passwords, including passwords entered at a prompt.
  package mutating func add(passwordsOf shells: HostShells) {
    add(shells.passwords, named: "password")
  }

  package var redactor: TextRedactor { TextRedactor(values: values) }

  static func names(usedBy inventory: Inventory) -> [SecretName] {
    let names =
      (inventory.cluster?.k3s.secrets ?? []) + inventory.variableSecrets + inventory.cloudSecrets
    var manifests = inventory.cluster?.secrets?.bootstrap?.manifests ?? []
    manifests += inventory.cluster?.manifests?.objects.compactMap(\.secret) ?? []
    // Include the decoded form of each Secret's `data` values, because applications log the decoded form.
    var values = manifests.flatMap(\.data).flatMap(\.value.parts).compactMap {
      part -> SecretName? in
      if case .secret(let name) = part { name } else { nil }
    }
    values += inventory.cluster?.manifests?.unbuilt.flatMap(\.secrets) ?? []
    return (names + values).map(\.withoutCodings) + values.filter { $0 != $0.withoutCodings }
  }

  private static func literalCredentials(in inventory: Inventory) -> [SecretValue] {
    var found = LiteralCredentials()
    for entry in Set(inventory.hosts.flatMap(\.variables.entries)) {
      found.add(entry.value, named: entry.key)
    }
    // Scan cluster.yaml too: hook commands, chart values and comments may contain credentials.
    if let path = inventory.cluster?.location.file,
      let text = LocalFile.text(path)
    {
      found.add(yaml: text)
    }
    return found.values
  }
}
