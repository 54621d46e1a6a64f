package import HelixModel
package import HelixSpec

/// The effective k3s settings on a host, and the source of each setting.
///
/// k3s reads config.yaml, then the files in config.yaml.d in name order. A repeated key replaces the earlier value, and
/// `key+` appends to it. Command-line flags come last: they append to lists and override all other values
/// (pkg/configfilearg/parser.go). Environment variables apply only to keys that are still unset.
package struct EffectiveSettings: Sendable {
  private var environment = K3sSettings()
  private var file = K3sSettings()
  private var dropIns: [(name: String, entries: K3sSettings)] = []
  let role: K3sNodeRole
  package let command: K3sCommandLine
  private var flags: K3sSettings

  /// Creates the settings of a host without config files.
  package init(_ unit: InstalledUnit, _ role: K3sNodeRole) {
    // Ignore flags in a unit written by helix-infra. They can only come from a user's drop-in and are never migrated.
    command = K3sCommandLine(command: unit.isAdopted ? unit.arguments : [])
    flags = command.flags
    self.role = role
    for (name, value) in unit.settingVariables {
      guard let key = K3sFlags.variables[name], key != "config",
        K3sFlags[key]?.applies(to: role) == true
      else { continue }
      environment[key] = K3sConfigValue(words: [.init(reported: value)], isList: false)
    }
  }

  /// Returns nil if config.yaml is unparsable, or if an unmigrated host has an unparsable file in config.yaml.d.
  package init?(_ config: InstalledConfig, _ unit: InstalledUnit, _ role: K3sNodeRole) {
    guard let file = config.settings else { return nil }
    self.init(unit, role)
    self.file = file.withLongFlagNames
    dropIns = config.dropIns.compactMap { file in
      file.entries.map { (file.name, $0.withLongFlagNames) }
    }
    guard dropIns.count == config.dropIns.count || !unit.isAdopted || usesTokenFile else {
      return nil
    }
  }

  /// Every setting that k3s starts with.
  package var all: K3sSettings { environment.overlaid(by: arguments).normalized }

  /// The settings of config.yaml and the command line, which helix-infra replaces when it writes its own config.
  package var replaceableSettings: K3sSettings { file.followed(by: flags).normalized }

  /// The settings that cluster.yaml must declare for this node.
  ///
  /// Values derived by helix-infra are omitted. Items appended by config.yaml.d are also omitted, to avoid duplicates.
  package var settingsToDeclare: K3sSettings {
    let replacing = dropIns.map { K3sSettings($0.entries.values.filter { !$0.key.hasSuffix("+") }) }
    let files = replacing.reduce(file) { $0.overlaid(by: $1) }
    return environment.overlaid(by: files.followed(by: flags)).normalized.withoutDefaults
      .without(Self.joinKeys.union(["node-name"]))
  }

  /// The URL through which the node joined.
  package var joinURL: String? { all["server"]?.texts.first }

  /// Whether k3s reads the token file of helix-infra.
  package var usesTokenFile: Bool { all["token-file"]?.texts == [K3sPaths.token] }

  /// Whether k3s uses the helix-infra token file and has no command-line flags.
  package var isMigrated: Bool { usesTokenFile && flags.values.isEmpty }

  /// Whether k3s can rejoin the cluster after a restart.
  ///
  /// An agent needs a server URL and a token. A server needs only its datastore.
  package func canRejoin(as role: K3sNodeRole) -> Bool {
    let all = all
    return role == .server || all["server"] != nil && (all["token"] ?? all["token-file"]) != nil
  }

  /// Returns the path of the last file of config.yaml.d that replaces a key.
  package func dropIn(replacing key: String) -> String? {
    dropIns.last { $0.entries[key] != nil }.map { "\(K3sPaths.configDirectory)/\($0.name)" }
  }

  /// Returns the settings after a migration that writes the given config.yaml.
  package func migrated(to config: K3sSettings) -> EffectiveSettings {
    var migrated = self
    migrated.file = config
    migrated.flags = K3sSettings()
    return migrated
  }

  /// The config keys that a node uses to find its cluster and authenticate.
  package static let joinKeys: Set<String> = ["cluster-init", "server", "token", "token-file"]

  private var arguments: K3sSettings {
    dropIns.reduce(file) { $0.overlaid(by: $1.entries) }.followed(by: flags)
  }
}

// MARK: - The running process

extension K3sSettings {
  /// Parses the settings that k3s last started with from a Node's `k3s.io/node-args` annotation.
  package init?(nodeArguments annotation: String?) {
    guard let words = annotation.flatMap({ try? JSONReader.read($0) })?.list else { return nil }
    self = K3sCommandLine(annotation: words.compactMap(\.text)).flags.normalized
  }
}

extension EffectiveSettings {
  /// Returns the keys whose values differ between the host's files and the Node's `k3s.io/node-args` annotation.
  ///
  /// Keys that are always secret are skipped, because the annotation redacts them and the process hides its arguments.
  /// Without the annotation, the result is empty. Pass `fingerprints` unless both sides were read unredacted.
  package func differences(from annotation: String?, _ fingerprints: (any Fingerprinter)? = nil)
    -> [String]
  {
    guard let running = K3sSettings(nodeArguments: annotation) else { return [] }
    let installed = arguments.normalized
    // Ignore the keys that helix-infra rewrites without restarting k3s.
    let ignored = Self.joinKeys.union(K3sFlags.names { $0.secrecy == .always }).union([
      "node-label", "node-taint",
    ])
    return Set(running.values.keys).union(installed.values.keys).subtracting(ignored).filter {
      key in
      // Ignore unknown keys, which a server skips when it reads its config files.
      K3sFlags.type(of: key) != nil && !Self.valuesMatch(running, installed, key, fingerprints)
    }.sorted()
  }

  /// Returns whether a key has the same value in the running and the installed settings.
  ///
  /// If `NodeArguments` masked a running value without a fingerprint, the value counts as a match.
  private static func valuesMatch(
    _ running: K3sSettings, _ installed: K3sSettings, _ key: String,
    _ fingerprints: (any Fingerprinter)?
  ) -> Bool {
    let areSame = { (one: K3sConfigValue.Word, other: K3sConfigValue.Word) -> Bool in
      if case .text(let text) = other, one == .text(text.trimmingWhitespace) { return true }
      return one == other || one == .text("********")
        || (try? fingerprints?.areSame([one], [other])) == true
    }
    return running.canonicalValues(key).elementsEqual(installed.canonicalValues(key), by: areSame)
      || (running[key]?.words ?? []).elementsEqual(installed[key]?.words ?? [], by: areSame)
  }
}

// MARK: - Values

extension K3sSettings {
  fileprivate var withLongFlagNames: K3sSettings {
    let pairs = values.map { (K3sFlags.aliases[$0.key] ?? $0.key, $0.value) }
    return K3sSettings(Dictionary(pairs) { first, _ in first })
  }

  /// Returns these settings with the values of later arguments appended.
  fileprivate func followed(by other: K3sSettings) -> K3sSettings {
    var settings = self
    for (key, value) in other.values { settings.values[key, default: .list([])].add(value) }
    return settings
  }

  /// The settings normalized by flag type: list flags keep all values, and other flags keep only the last value.
  fileprivate var normalized: K3sSettings {
    var settings = K3sSettings()
    for (key, value) in values {
      let words = value.words.filter { $0 != .text("") }
      guard let last = value.words.last, !words.isEmpty else { continue }
      switch K3sFlags.type(of: key) {
      case .list: settings[key] = K3sConfigValue(words: words, isList: true)
      case nil: settings[key] = K3sConfigValue(words: words, isList: words.count > 1)
      case .flag:
        // Accept the same spellings of true as Go's strconv.ParseBool.
        let isSet = ["1", "t", "T", "true", "True", "TRUE"].contains { .text($0) == last }
        settings[key] = .text(String(isSet))
      case .text, .number:
        if last != .text("") { settings[key] = K3sConfigValue(words: [last], isList: false) }
      }
    }
    return settings
  }

  /// The settings without paths and ports that equal their defaults.
  ///
  /// Installers often set these defaults explicitly.
  package var withoutDefaults: K3sSettings {
    K3sSettings(
      values.filter { key, value in
        guard let flag = K3sFlags[key], flag.form == .path || flag.type == .number,
          !flag.defaultValue.isEmpty
        else { return true }
        return ![flag.defaultValue, "\(flag.defaultValue)/"].contains(value.joinedText)
      })
  }

  /// Returns a key's values in canonical form, so that equivalent settings compare equal.
  package func canonicalValues(_ key: String) -> [K3sConfigValue.Word] {
    guard let value = K3sSettings(values.filter { $0.key == key }).normalized[key] else {
      return []
    }
    let flag = K3sFlags[key]
    if flag?.type == .flag, value.joinedText == flag?.defaultValue { return [] }
    switch flag?.form {
    case .commaList: return value.items.uniqued().map { .text($0) }
    case .commaSet: return value.items.uniqued().sorted().map { .text($0) }
    case .path, nil: return value.words.uniqued()
    }
  }
}
