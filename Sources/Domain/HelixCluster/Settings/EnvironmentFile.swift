package import HelixModel
import HelixPlan
import HelixSpec

/// The environment variables of the k3s service, declared in `k3s.environment`.
package struct EnvironmentFile: Sendable {
  package var variables: [String: TemplateText] = [:]
  package let location: SourceLocation

  init(_ declared: Located<Mapping>, _ problems: inout [Diagnostic]) {
    location = declared.location
    for entry in declared.value.entries {
      guard let value = Self.parseValue(entry.value) else {
        problems.append(Self.invalidValueType(entry))
        continue
      }
      if let problem = Self.nameProblem(entry) ?? Self.valueProblem(entry, value) {
        problems.append(problem)
      }
      variables[entry.key] = value
    }
  }

  /// The file content, sorted by variable name so that reordering cluster.yaml does not restart k3s.
  ///
  /// Shell quoting works here, because systemd also joins adjacent quoted strings without expanding them
  /// (systemd src/basic/env-file.c, `parse_env_file_internal`).
  package var content: TemplateText {
    let lines = variables.sorted { $0.key < $1.key }.flatMap { name, value in
      [.literal("\(name)=")] + (value.coded(.quotedForShell)?.parts ?? []) + [.literal("\n")]
    }
    return TemplateText(joining: [.literal("# \(GeneratedFile.marker)\n")] + lines)
  }

  private static func parseValue(_ node: YAMLNode) -> TemplateText? {
    if let secret = node.namedSecret { return "\(secret: secret)" }
    switch node.value {
    case .sensitive(let text): return text
    case .text(let text): return TemplateText(node.sourceText ?? text)
    case .bool(let flag): return TemplateText(node.sourceText ?? String(flag))
    case .integer(let number): return TemplateText(node.sourceText ?? String(number))
    case .number(let number): return TemplateText(node.sourceText ?? number.description)
    case .null, .list, .mapping: return nil
    }
  }
}

// MARK: - Validation

extension EnvironmentFile {
  /// Environment variables that configure k3s but are not listed in `K3sFlags.variables` (k3s pkg/cli/cmds).
  private static let additionalSettingVariables: Set<String> = [
    "K3S_APISERVER_BIND_ADDRESS", "K3S_APISERVER_PORT", "K3S_DATASTORE_CAFILE",
    "K3S_DATASTORE_CERTFILE", "K3S_DATASTORE_KEYFILE", "K3S_SUPERVISOR_PORT",
  ]

  private static func invalidValueType(_ entry: Mapping.Entry) -> Diagnostic {
    Diagnostic(
      "\"\(entry.key)\" must be a string or a secret, but is \(entry.value.value.typeName)",
      reason: "an environment variable has one value",
      remedy: "write a string such as \"a,b\" or \"\", or { secret: NAME }",
      at: entry.value.location)
  }

  private static func nameProblem(_ entry: Mapping.Entry) -> Diagnostic? {
    let name = entry.key
    guard name.wholeMatch(of: /[A-Za-z_][A-Za-z0-9_]*/.matchingSemantics(.unicodeScalar)) != nil
    else {
      return Diagnostic(
        "invalid environment variable name \"\(name)\"", reason: "systemd would ignore it",
        remedy: "use only letters, digits and \"_\", and do not start with a digit",
        at: entry.keyLocation)
    }
    let key = K3sFlags.variables[name]
    guard key != nil || additionalSettingVariables.contains(name) else { return nil }
    let supported = key.flatMap {
      K3sFlags[$0]?.refusal == nil ? $0 : nil
    }
    return Diagnostic(
      "\"\(name)\" is a k3s setting and cannot be set in k3s.environment",
      reason: "helix-infra keeps all settings in \(K3sPaths.config), where it validates them",
      remedy: supported.map { "set \($0) in k3s.config or k3s.server-config instead" }
        ?? "remove the variable",
      at: entry.keyLocation)
  }

  private static func valueProblem(_ entry: Mapping.Entry, _ value: TemplateText) -> Diagnostic? {
    guard let text = value.plain else { return nil }
    // Treat any `@` in a proxy variable as a credential, because Go accepts proxy URLs without a scheme.
    let isProxy = entry.key.uppercased().hasSuffix("_PROXY")
    if text.contains(#/://[^/\s]*:[^/\s]*@/#) || isProxy && text.contains("@") {
      return Diagnostic.plainTextSecret(entry)
    }
    guard text.utf8.contains(0) else { return nil }
    return Diagnostic(
      "\"\(entry.key)\" contains a NUL character", reason: "systemd would reject the whole file",
      remedy: "remove the character", at: entry.value.location)
  }
}
