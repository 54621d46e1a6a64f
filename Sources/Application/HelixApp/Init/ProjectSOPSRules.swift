import HelixModel

/// The SOPS creation rules that `init` generates.
enum ProjectSOPSRules {
  static let file: String = ".sops.yaml"
  static let defaultManifestsDirectory: String = "manifests"

  /// Returns a `.sops.yaml` that encrypts every value in secrets/, and the values of Secrets in manifests.
  static func text(for recipient: String, manifests directory: String = defaultManifestsDirectory)
    -> String
  {
    #"""
    creation_rules:
      - path_regex: ^secrets/.*\.sops\.yaml$
        age: \#(recipient)

    """# + manifestRule(in: directory, for: [recipient])
  }

  static func manifestRule(in directory: String, for recipients: [String], indent: String = "  ")
    -> String
  {
    let keys = recipients.joined(separator: ",")
    return [
      #"- path_regex: ^\#(directory)/.*\.(ya?ml|json)$"#, "  encrypted_regex: ^(data|stringData)$",
      "  age: \(isPlain(keys, and: ",") ? keys : yamlText(keys))",
    ].map { "\(indent)\($0)\n" }.joined()
  }

  /// Returns a remedy containing a shell command that appends `text` to the file at `path`.
  static func remedy(appending text: String, to path: String) -> Remedy {
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
    let words = lines.map { shellQuoted(String($0)) }.joined(separator: " ")
    let append: String = #"printf '%s\n' \#(words) >> \#(shellQuoted(path))"#
    return "add a rule for Secrets, then try again: \(.shell(append))"
  }
}
