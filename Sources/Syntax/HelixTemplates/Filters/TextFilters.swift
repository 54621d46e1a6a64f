internal import HelixModel

extension Filter {
  static let textFilters: [Filter] = [
    Filter("lower") { use throws(TemplateError) in .text(use.text.lowercased()) },
    Filter("upper") { use throws(TemplateError) in .text(use.text.uppercased()) },
    Filter("trim", ["chars"], takesSecrets: true) { use throws(TemplateError) in
      guard let characters = use.arguments[0] else {
        return try SecretText.coded(use.value, .trimmed)
      }
      try SecretText.rejectSecrets([use.value, characters])
      return .text(trimmed(use.text, of: PythonText.string(of: characters)))
    },
    Filter("replace", ["old", "new", "count"], required: 2) { use throws(TemplateError) in
      .text(
        try replacing(
          use.text(0) ?? "", with: use.text(1) ?? "", in: use.text, atMost: try use.integer(2)))
    },
    Filter("basename") { use throws(TemplateError) in .text(splitPath(use.text).last) },
    Filter("dirname") { use throws(TemplateError) in .text(splitPath(use.text).folder) },
  ]

  private static func trimmed(_ text: String, of characters: String) -> String {
    let unwanted = Set(characters.unicodeScalars)
    return String(text.drop(while: unwanted.contains).dropLast(while: unwanted.contains))
  }

  private static func replacing(
    _ old: String, with new: String, in text: String, atMost limit: Int?
  ) throws(TemplateError) -> String {
    var left = limit.map { $0 < 0 ? Int.max : $0 } ?? .max
    var result = ""
    var rest = text[...]
    if old.isEmpty {
      try TemplateLimit.check(size: min(left, text.count + 1) * new.utf8.count)
      return interleaved(new, with: text, atMost: left)
    }
    while left > 0, let range = rest.firstRange(of: old) {
      result += rest[..<range.lowerBound]
      result += new
      try TemplateLimit.check(size: result.utf8.count)
      rest = rest[range.upperBound...]
      left -= 1
    }
    return result + rest
  }

  /// Inserts `new` before every character and at the end, as Python does when replacing an empty string.
  private static func interleaved(_ new: String, with text: String, atMost limit: Int) -> String {
    var left = limit
    var result = String.UnicodeScalarView()
    for scalar in text.unicodeScalars {
      if left > 0 { result.append(contentsOf: new.unicodeScalars) }
      left -= 1
      result.append(scalar)
    }
    if left > 0 { result.append(contentsOf: new.unicodeScalars) }
    return String(result)
  }

  /// Splits a path at its last slash, like Python's `posixpath`.
  private static func splitPath(_ text: String) -> (folder: String, last: String) {
    let scalars = text.unicodeScalars
    guard let slash = scalars.lastIndex(of: "/") else { return ("", text) }
    let nameStart = scalars.index(after: slash)
    var folder = scalars[..<nameStart]
    if folder.contains(where: { $0 != "/" }) {
      while folder.last == "/" { folder.removeLast() }
    }
    return (String(folder), String(scalars[nameStart...]))
  }
}
