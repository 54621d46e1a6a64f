package import HelixModel

/// Advice on how an operator can get access to a project's encrypted files.
package enum AccessAdvice {
  /// Returns the suggested fix, based on the identities found on this machine.
  static func remedy(_ findings: [IdentityFinding]) -> Remedy {
    // Suggest only a personal age key as the new recipient. SSH login keys may be replaced, and the key in
    // `secrets.identity` belongs to the project rather than to the operator.
    let personal = findings.filter { !$0.isConfigured }.flatMap(\.recipients)
      .first { $0.hasPrefix("age1") }
    return "if you have a key for this project, set SOPS_AGE_KEY_FILE to its file; otherwise, "
      + (personal.map(request) ?? keygenAdvice)
  }

  package static var keygenAdvice: Remedy {
    "generate a personal key: \(.keygen(to: IdentitySources.defaultKeyFile))"
  }

  package static func request(for recipient: String) -> Remedy {
    "ask an operator who has access to run: \(.updateKeys(of: [], adding: recipient))"
  }
}
