package import HelixModel

/// Grants a new age recipient exactly the same access as a set of existing recipients.
package struct AccessGrant: Sendable {
  package let recipient: String
  private let existingRecipients: [String]

  package init(to recipient: String, like holders: [String]) {
    // Normalize the key to drop any SSH key comment. The comment is arbitrary text and could break the YAML.
    self.recipient = MasterKey.age(recipient).canonical.name
    self.existingRecipients = holders.map { MasterKey.age($0).canonical.name }.uniqued()
  }

  /// Whether any group contains one of the existing recipients.
  package func applies(to groups: [KeyGroup]) -> Bool {
    groups.contains { group in
      existingRecipients.contains { group.canonicalKeys.contains(.age($0)) }
    }
  }

  /// Adds the new recipient to every group that contains an existing recipient.
  package func extending(_ groups: [KeyGroup]) -> [KeyGroup] {
    groups.map { group in
      applies(to: [group]) && !group.canonicalKeys.contains(.age(recipient))
        ? KeyGroup(group.keys + [.age(recipient)]) : group
    }
  }

  /// Returns the text of a `.sops.yaml` with the recipient added; comments and layout are preserved.
  ///
  /// - Throws: if the edited text would not have exactly the intended recipients.
  package func extending(rules text: String, file: String) throws(Diagnostics) -> String {
    let old = (try SOPSConfig.read(text, file: file).rules ?? []).map(\.keyGroups)
    let intended = old.map { extending($0).map(\.canonicalKeys) }
    func hasIntendedKeys(_ text: String) -> Bool {
      let rules = (try? SOPSConfig.read(text, file: file))?.rules ?? []
      return rules.map { $0.keyGroups.map(\.canonicalKeys) } == intended
    }
    var edited = text
    for existing in existingRecipients where !hasIntendedKeys(edited) {
      edited = adding(beside: existing, in: edited)
    }
    guard hasIntendedKeys(edited) else {
      throw Diagnostics(
        Diagnostic(
          "cannot add the recipient to the creation rules",
          reason: "the layout of the file is not supported; nothing was changed",
          remedy: "add \(recipient) to each rule that has your key, and run \(.resume)",
          at: SourceLocation(file: file)))
    }
    return edited
  }

  private func adding(beside existing: String, in text: String) -> String {
    var names = [existing]
    var lines: [String] = []
    for line in text.split(separator: "\n", omittingEmptySubsequences: false).map({ String($0) }) {
      let code = line.prefix { $0 != "#" }
      let words = code.split(whereSeparator: \.isWhitespace).map { String($0) }
      let isListItem = words.first == "-" && !code.contains(":")
      if isListItem, code.contains(existing) || words.contains(where: names.contains) {
        // If the existing key has a YAML anchor, also add the new recipient after each alias of that anchor. The
        // recipient is a separate list item, because the anchor must keep referring to only one person's key.
        names += words.filter { $0.hasPrefix("&") }.map { "*\($0.dropFirst())" }
        let indent = line.prefix { $0 == " " }
        lines += [line, "\(indent)- \(recipient)" + (line.hasSuffix("\r") ? "\r" : "")]
      } else if code.contains(existing), !code.contains(recipient) {
        // If the existing recipient is an SSH key, put the new recipient first, because an SSH key may end with a
        // comment. In a flow mapping, quote the value, because a comma would end an unquoted value.
        let both =
          existing.hasPrefix("ssh-") ? "\(recipient),\(existing)" : "\(existing),\(recipient)"
        let needsQuotes = code.contains("{") && code.contains(": \(existing)")
        lines.append(line.replacing(existing, with: needsQuotes ? "\"\(both)\"" : both))
      } else {
        lines.append(line)
      }
    }
    return lines.joined(separator: "\n")
  }
}
