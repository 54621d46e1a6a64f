internal import HelixModel
import HelixSpec
import HelixYAML

/// Checks the keys under config, server-config and agent-config against the flags of the configured k3s version.
struct ConfigChecks {
  private let k3s: Fields
  private let hasAgents: Bool
  private let hasFlannelConf: Bool
  /// The configured k3s version; nil if it is invalid, which `ClusterChecks` reports.
  private let release: K3sVersion?
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []

  init(_ k3s: Fields, hostConfigs: [Mapping], hasAgents: Bool) {
    self.k3s = k3s
    self.hasAgents = hasAgents
    let settings: [Mapping] =
      [k3s.mappingOrEmpty("config"), k3s.mappingOrEmpty("server-config")] + hostConfigs
    hasFlannelConf = settings.contains { $0["flannel-conf"] != nil }
    release = k3s.text("version").flatMap { K3sVersion($0.value) }
  }

  mutating func check() {
    for part in ["config", "server-config", "agent-config"] {
      for entry in k3s.mappingOrEmpty(part).entries { check(entry, in: part) }
    }
    for part in ["server-config", "agent-config"] { checkImageThresholds(in: part) }
  }

  /// Checks a node's `k3s_config` variable, except for `node-name` (see `NodeNameChecks`).
  mutating func check(hostConfig: Mapping, isServer: Bool) {
    let known = problems
    for entry in hostConfig.entries where entry.key != "node-name" {
      check(entry, in: isServer ? "server-config" : "agent-config")
    }
    // Report an error in a group variable once, not once per host.
    let new = problems[known.count...]
    problems = known + new.filter { !known.contains($0) }
    warnings = warnings.uniqued()
  }

  private mutating func check(_ entry: Mapping.Entry, in part: String) {
    let key = entry.flagName
    guard let flag = K3sFlags[key] else { return reportUnknownFlag(key, at: entry, in: part) }
    if flag.secrecy == .always, flag.refusal == nil {
      var validator = SchemaValidator()
      validator.check(entry.value, is: .secret, name: key)
      problems += validator.problems
      if flag.nodes == .servers { checkServerOnlyFlag(key, at: entry, in: part) }
      return
    }
    if let refused = flag.refusal {
      problems.append(
        Diagnostic(
          "the k3s setting \"\(key)\" is not allowed", reason: refused.reason,
          remedy: refused.remedy,
          at: entry.keyLocation))
      return
    }
    checkVersionSupport(key, at: entry, in: part)
    if flag.nodes == .servers { checkServerOnlyFlag(key, at: entry, in: part) }
    checkType(key, entry, flag.type)
    checkValue(key, entry)
    for address in SiteAddresses.invalidAddresses(in: entry) {
      problems.append(
        Diagnostic(
          "\(key) must be an IP address, but is \"\(address.value)\"",
          reason: "k3s does not resolve names in this setting, and would fail to start",
          remedy: "use the host's IP address, or remove the key", at: address.location))
    }
  }

  private func appliesToAgents(_ part: String) -> Bool {
    part == "agent-config" || (part == "config" && hasAgents)
  }

  private mutating func checkVersionSupport(_ key: String, at entry: Mapping.Entry, in part: String)
  {
    guard let release else { return }
    let onAgents = appliesToAgents(part) && K3sFlags[key]?.nodes == .all
    guard let first = K3sFlags.firstRelease(with: key, after: release, onAgents: onAgents) else {
      return
    }
    problems.append(
      Diagnostic(
        "k3s \(release) does not support \"\(key)\"",
        reason: onAgents
          ? "agents would fail to start with this flag" : "k3s would ignore the setting",
        remedy: "set k3s.version to \(first) or later, or remove the key", at: entry.keyLocation))
  }

  private mutating func reportUnknownFlag(_ key: String, at entry: Mapping.Entry, in part: String) {
    let isNewer = release.map(K3sFlags.isNewerThanTable) == true && K3sFlags.aliases[key] == nil
    let candidates = K3sFlags.names { part != "agent-config" || $0.nodes == .all }
    let dashed = key.replacing("_", with: "-")
    let nearest =
      nearestName(to: dashed, among: candidates)
      ?? nearestName(to: dashed, among: K3sFlags.all.map(\.name))
    let diagnostic = Diagnostic(
      "unknown flag \"\(key)\" for k3s v1.\(min(release?.minor ?? .max, K3sFlags.lastMinor))",
      reason: (isNewer ? "k3s.version is newer than helix-infra; if it lacks the flag, " : "")
        + "a k3s server would ignore it, and an agent would fail to start",
      remedy: nearest.map { "did you mean \"\($0)\"?" }
        ?? "see \"k3s server --help\"; write flags without the leading dashes",
      at: entry.keyLocation, severity: isNewer ? .warning : .error)
    if isNewer { warnings.append(diagnostic) } else { problems.append(diagnostic) }
  }

  /// Rejects a server-only flag in a section that applies to agents, because the agents would fail to start.
  private mutating func checkServerOnlyFlag(_ key: String, at entry: Mapping.Entry, in part: String)
  {
    guard appliesToAgents(part) else { return }
    problems.append(
      Diagnostic(
        "\"\(key)\" is a server-only flag",
        reason: part == "config"
          ? "k3s.config also applies to agents, which would fail to start with this flag"
          : "agents would fail to start with this flag",
        remedy: "move it to k3s.server-config", at: entry.keyLocation))
  }

  private mutating func checkType(_ key: String, _ entry: Mapping.Entry, _ type: K3sFlag.ValueType)
  {
    let value = entry.value
    let isSecret = { (node: YAMLNode) in
      node.namedSecret != nil && K3sFlags[key]?.secrecy == .sometimes
    }
    let isValid =
      switch (type, value.value) {
      case (.flag, .bool): true
      case (.flag, .text(let text)): text == "true" || text == "false"
      case (.number, .integer): true
      case (.number, .text(let text)): GoNumber.integer(text) != nil || Int(text) != nil
      case (.text, .mapping): isSecret(value)
      case (.text, .list), (_, .null), (_, .mapping): false
      case (.list, .list(let elements)):
        elements.allSatisfy { $0.scalarText != nil || isSecret($0) }
      case (.text, _), (.list, _): true
      default: false
      }
    guard !isValid else { return }
    let wanted =
      switch type {
      case .flag: "true or false"
      case .number: "an integer"
      case .text: "a string"
      case .list: "a list of strings"
      }
    let item = type == .list ? value.list?.first { $0.scalarText == nil && !isSecret($0) } : nil
    let found = value.scalarText.map { "\"\($0)\"" } ?? (item ?? value).value.typeName
    problems.append(
      Diagnostic(
        "\"\(key)\" must be \(wanted), but \(item == nil ? "" : "this item ")is "
          + ((item ?? value).value == .null ? "empty" : found),
        remedy: type == .list && key.hasSuffix("-arg")
          ? "use a list such as [\"name=value\"]" : "set it to \(wanted), or remove the key",
        at: value.value == .null ? entry.keyLocation : (item ?? value).location))
  }

  private mutating func checkValue(_ key: String, _ entry: Mapping.Entry) {
    let texts = (entry.value.list ?? [entry.value])
    switch K3sFlags[key]?.check {
    case .components: for one in texts { checkComponents(one) }
    case .flannelBackend:
      for word in Self.commaSeparatedValues(entry.value) {
        checkFlannelBackend(word, at: entry.value.location)
      }
    case .fileMode: checkMode(entry.value)
    case .dataDirectory: checkDataDirectory(entry.value)
    case .taints: for one in Self.labelsOrTaints(texts) { checkTaint(one.value, at: one.location) }
    case .labels: for one in Self.labelsOrTaints(texts) { checkLabel(one.value, at: one.location) }
    case .arguments:
      for one in texts { checkArgument(one, of: key) }
      for (first, second) in zip(texts, texts.dropFirst()) {
        checkComma(between: first, second, of: key)
      }
    case nil: break
    }
  }

  private mutating func checkDataDirectory(_ node: YAMLNode) {
    guard let text = node.scalarText, let problem = K3sDataDirectory(text).problem else { return }
    problems.append(
      Diagnostic(
        "invalid data-dir \"\(text)\"", reason: problem,
        remedy: "use a path such as /srv/k3s", at: node.location))
  }

  /// Rejects a file mode that looks like a common octal mode converted to decimal.
  ///
  /// JSON, the `int` filter and Ansible can all cause this conversion.
  private mutating func checkMode(_ node: YAMLNode) {
    let text = node.scalarText ?? node.value.templateText
    guard let octal = K3sFlags.mode(convertedTo: text) else { return }
    problems.append(
      Diagnostic(
        "file mode \(text) looks like \(octal) converted to decimal",
        reason: "k3s reads it as octal, which can let other users read the admin kubeconfig",
        remedy: "use \"\(octal)\", in quotes", at: node.location))
  }

  /// Warns about `disable` entries that are not packaged components.
  ///
  /// k3s accepts any name and removes the manifest of that name (pkg/cli/server/server.go,
  /// pkg/deploy/controller.go). Built-in components have their own flags.
  private mutating func checkComponents(_ node: YAMLNode) {
    for word in Self.commaSeparatedValues(node) where !K3sFlags.components.contains(word) {
      let isFlannel = word == "flannel"
      guard isFlannel || K3sFlags["disable-\(word)"]?.nodes == .servers else {
        warnings.append(
          Diagnostic(
            "\"\(word)\" in the \"disable\" list is not a packaged component",
            reason: "it applies only to a manifest of that name in server/manifests",
            remedy: correction(of: word, among: K3sFlags.components), at: node.location,
            severity: .warning))
        continue
      }
      warnings.append(
        Diagnostic(
          "\"\(word)\" has no effect in the \"disable\" list",
          reason: "\"disable\" applies only to packaged components, and this one is built into k3s",
          remedy:
            "remove it, and set \(isFlannel ? "flannel-backend: none" : "disable-\(word): true")"
            + " instead", at: node.location, severity: .warning))
    }
  }

  /// Splits a value or list item at commas.
  private static func commaSeparatedValues(_ node: YAMLNode) -> [String] {
    (node.scalarText ?? "").split(separator: ",").map(\.trimmingWhitespace)
  }

  /// Validates the value of `flannel-backend`.
  ///
  /// k3s also accepts the undocumented `tailscale` backend. If `flannel-conf` is set, k3s accepts any name
  /// (pkg/agent/flannel/setup.go, `createFlannelConf`).
  private mutating func checkFlannelBackend(_ word: String, at place: SourceLocation) {
    guard !K3sFlags.flannelBackends.contains(word), word != "tailscale" else { return }
    guard hasFlannelConf else {
      problems.append(
        Diagnostic(
          "invalid value \"\(word)\" for \"flannel-backend\"",
          remedy: suggestion(for: word, among: K3sFlags.flannelBackends), at: place))
      return
    }
    warnings.append(
      Diagnostic(
        "flannel-backend \"\(word)\" works only with flannel-conf",
        reason: "k3s would fail to start on a node without that setting",
        remedy: "check that every node has flannel-conf and its file", at: place,
        severity: .warning))
  }

  /// Returns the labels or taints in a list, splitting each item at commas.
  private static func labelsOrTaints(_ nodes: [YAMLNode]) -> [Located<String>] {
    nodes.flatMap { node -> [Located<String>] in
      let parts = node.scalarText?.split(separator: ",", omittingEmptySubsequences: false) ?? []
      return parts.map { Located(String($0), at: node.location) }
    }
  }

  private mutating func checkTaint(_ text: String, at place: SourceLocation) {
    guard !LabelSyntax.isTaint(text) else { return }
    problems.append(
      Diagnostic(
        "invalid taint \"\(text)\"", reason: "the kubelet would fail to start",
        remedy: "use key=value:EFFECT, where EFFECT is NoSchedule, PreferNoSchedule or NoExecute",
        at: place))
  }

  private mutating func checkLabel(_ text: String, at place: SourceLocation) {
    let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    guard LabelSyntax.isKey(parts[0]), parts.count == 1 || LabelSyntax.isValue(parts[1]) else {
      problems.append(
        Diagnostic(
          "invalid label \"\(text)\"", reason: "the kubelet would fail to start",
          remedy: "use key=value, for example example.org/rack=a1", at: place))
      return
    }
    guard LabelSyntax.isReserved(parts[0]), !RoleLabel.isCustom(text) else { return }
    problems.append(
      Diagnostic(
        "the kubelet is not allowed to set the node label \"\(parts[0])\"",
        reason: "labels under kubernetes.io and k8s.io are reserved by Kubernetes",
        remedy: "use your own prefix or node.kubernetes.io/, or set the label with kubectl",
        at: place))
  }

  /// Checks that the low image GC threshold is below the high threshold, as the kubelet requires at startup.
  ///
  /// If the user sets only one threshold, it can easily conflict with the other threshold's default.
  private mutating func checkImageThresholds(in part: String) {
    let own = k3s.mappingOrEmpty(part)
    let common = k3s.mappingOrEmpty("config")["kubelet-arg"]
    let appended = own["kubelet-arg+"].map { [common, $0] }
    let lists = appended ?? [own["kubelet-arg"] ?? common]
    let arguments = lists.compactMap { $0 }.flatMap { $0.list ?? [$0] }
    func lastIntegerArgument(_ name: String) -> Located<Int>? {
      arguments.compactMap { node -> Located<Int>? in
        guard let text = node.scalarText?.trimmingPrefix("--"), text.hasPrefix("\(name)=") else {
          return nil
        }
        return Int(text.dropFirst(name.count + 1)).map { Located($0, at: node.location) }
      }.last
    }
    let high = lastIntegerArgument("image-gc-high-threshold")
    let low = lastIntegerArgument("image-gc-low-threshold")
    // A kubelet configuration file may set the missing threshold.
    let hasFile = arguments.contains {
      $0.scalarText?.trimmingPrefix("--").hasPrefix("config") == true
    }
    if hasFile, high == nil || low == nil { return }
    let values = (low: low?.value ?? 80, high: high?.value ?? 85)
    guard let place = (high ?? low)?.location, values.low >= values.high,
      !problems.contains(where: { $0.location == place })
    else { return }
    problems.append(
      Diagnostic(
        "image-gc-high-threshold (\(values.high)) must be greater than image-gc-low-threshold (\(values.low))"
          + (high == nil || low == nil
            ? "; the one that is not set uses the kubelet's default" : ""),
        reason: "the kubelet would fail to start",
        remedy: low == nil
          ? "add image-gc-low-threshold=\(max(5, values.high) - 5)"
          : "lower image-gc-low-threshold, or raise image-gc-high-threshold",
        at: place))
  }

  private mutating func checkArgument(_ node: YAMLNode, of key: String) {
    guard let written = node.scalarText else { return }
    // Allow a `--` prefix, because k3s strips it before building the flag (pkg/util/args.go, `GetArgs`).
    let text = written.trimmingPrefix("--")
    // etcd 3.6 removed this flag (CHANGELOG-3.6); k3s ships etcd 3.6 since v1.33.11 and v1.34.
    if key == "etcd-arg", text == "enable-v2" || text == "enable-v2=true",
      let release, release >= K3sVersion(major: 1, minor: 33, patch: 11, build: 1)
    {
      problems.append(
        Diagnostic(
          "etcd no longer supports enable-v2", reason: "k3s would fail to start",
          remedy: "remove it before you upgrade the servers to v1.33.11 or later", at: node.location
        )
      )
    }
    // For etcd, k3s removes all leading dashes (pkg/daemons/executor/executor.go).
    guard key != "etcd-arg" else { return }
    guard text.hasPrefix("-") else { return checkFlagName(in: text, of: key, at: node.location) }
    problems.append(
      Diagnostic(
        "argument \"\(written)\" must not start with a dash",
        reason: "k3s adds the leading dashes to each \(key) value",
        remedy: "use \(text.drop { $0 == "-" })", at: node.location))
  }

  /// Warns about `[a=b,c]`, which YAML reads as two arguments.
  private mutating func checkComma(between first: YAMLNode, _ second: YAMLNode, of key: String) {
    guard let text = first.scalarText, text.contains("="),
      first.location.line == second.location.line,
      second.location.column == first.location.column + text.count + 1
    else { return }
    warnings.append(
      Diagnostic(
        "this comma ends an argument of \(key)",
        reason: "the component gets the text after it as a flag of its own",
        remedy: "put quotes around the whole argument, or add a space after the comma",
        at: second.location, severity: .warning))
  }

  /// Rejects a name that cannot be a flag, such as a field of a config file, or the rest of a value after a comma.
  private mutating func checkFlagName(
    in argument: Substring, of key: String, at place: SourceLocation
  ) {
    let name: Substring = argument.prefix { $0 != "=" }
    let resources: [Substring] = ["cpu", "ephemeral-storage", "memory", "pid", "pods"]
    let isFlag: Bool =
      name.first?.isLetter == true
      && name.dropLast(name.hasSuffix("+") ? 1 : 0).allSatisfy {
        $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-" || $0 == "_")
      }
    guard !name.isEmpty, !argument.contains("{{"), !isFlag || resources.contains(name) else {
      return
    }
    problems.append(
      Diagnostic(
        "\"\(name.prefix { $0 != " " })\" in \(key) is not a flag",
        reason:
          "the component would fail to start; a flag has lower-case letters and dashes, and \"=\" before its value",
        remedy:
          "write it like max-pods=200; in a [list], put quotes around an argument that contains a comma",
        at: place))
  }
}
