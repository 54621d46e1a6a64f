// These members ignore repeated and trailing slashes, and do not resolve symbolic links. Only
// `normalizedPathComponents` resolves `..`.
extension String {
  /// The last component of a path; `/` for the root directory.
  package var baseName: String { String(split(separator: "/").last ?? prefix(1)) }

  /// The path without its last component; empty for a relative path with one component.
  package var parentPath: String {
    let components: [Substring] = split(separator: "/")
    return (hasPrefix("/") ? "/" : "") + components.dropLast().joined(separator: "/")
  }

  /// The last component of a path, without its extension; a leading dot does not start an extension.
  package var fileStem: String {
    let name = baseName
    guard name != "..", let dot = name.dropFirst().lastIndex(of: ".") else { return name }
    return String(name[..<dot])
  }

  /// The components of a path without `.`, and with `..` only at the start.
  package var normalizedPathComponents: [Substring] {
    var components: [Substring] = []
    for name in split(separator: "/") where name != "." {
      if name == "..", let last = components.last, last != ".." {
        components.removeLast()
      } else {
        components.append(name)
      }
    }
    return components
  }
}
