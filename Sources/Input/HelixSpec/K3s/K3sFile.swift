package import HelixModel

/// An entry of `k3s.files`: a file that k3s reads when it starts.
package struct K3sFile: Sendable {
  /// The absolute path on the nodes, which needs no quoting in a shell.
  package var path: String
  package var roles: Set<K3sNodeRole>
  package var content: TemplateText
  package var location: SourceLocation

  package init(
    path: String, roles: Set<K3sNodeRole>, content: TemplateText, location: SourceLocation
  ) {
    self.path = path
    self.roles = roles
    self.content = content
    self.location = location
  }

  package var isSecret: Bool { content.containsSecret }

  /// Returns whether a path is absolute and normalized, and needs no quoting in a shell.
  package static func isValidPath(_ path: String) -> Bool {
    let names = path.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
    return path.hasPrefix("/") && isPlain(path, and: "/._-:")
      && !names.contains { $0.isEmpty || $0 == "." || $0 == ".." }
  }
}
