internal import HelixModel

/// Finds the variables in a built kustomization that only Flux substitutes (`postBuild.substitute`).
enum FluxVariables {
  /// Returns an error for a variable in a setting, and a warning for one that a shell may expand.
  static func problems(in object: YAMLNode) -> [Diagnostic] {
    let kind: String = object.mapping?["kind"]?.text ?? ""
    // Flux's own CRDs mention variables in their descriptions.
    guard kind != "CustomResourceDefinition" else { return [] }
    let hasData: Bool = ["ConfigMap", "Secret"].contains(kind)
    return (object.mapping?.entries ?? [])
      .filter { !hasData || !SecretDocument.valueFields.contains($0.key) }
      .compactMap { entry in
        let found: [Diagnostic] = problems(in: entry.value, isCommand: false)
        return found.first { $0.severity == .error } ?? found.first
      }
  }

  private static func problems(in node: YAMLNode, isCommand: Bool) -> [Diagnostic] {
    switch node.value {
    case .list(let nodes): return nodes.flatMap { problems(in: $0, isCommand: isCommand) }
    case .mapping(let mapping):
      return mapping.entries.flatMap {
        problems(in: $0.value, isCommand: ["args", "command", "script"].contains($0.key))
      }
    case .text(let text):
      guard text.utf8.contains(UInt8(ascii: "$")),
        let name = text.firstMatch(of: /\$\{([A-Za-z_][A-Za-z0-9_]*)[}:=-]/)?.1
      else { return [] }
      let mayBeScript: Bool = isCommand || text.utf8.contains(0x0A)
      return [
        Diagnostic(
          "${\(name)} \(mayBeScript ? "may be" : "is") a Flux variable, which helix-infra does not substitute",
          reason: "only Flux performs post-build variable substitution",
          remedy:
            "\(mayBeScript ? "unless a shell expands it, " : "")let Flux apply the object, or replace the variable with its value",
          at: node.location, severity: mayBeScript ? .warning : .error)
      ]
    default: return []
    }
  }
}
