import HelixModel

/// Breaks text at spaces into lines of at most `width` characters; a longer word gets a line of its own.
///
/// Lines after the first leave room for `indent` more characters.
func wrapped(_ text: String, width: Int, indent: Int) -> [String] {
  var lines: [String] = []
  var line = ""
  for word in text.split(separator: " ", omittingEmptySubsequences: false) {
    if !line.isEmpty, line.count + 1 + word.count > width - (lines.isEmpty ? 0 : indent) {
      lines.append(line)
      line = String(word)
    } else {
      line += (line.isEmpty ? "" : " ") + word
    }
  }
  return lines + [line]
}

extension String {
  /// An upper bound on the text's width in terminal columns.
  var columns: Int { unicodeScalars.reduce(0) { $0 + $1.columns } }

  /// Returns the text padded or cut to a number of terminal columns.
  func fitted(to width: Int) -> String {
    var text = replacing("\t", with: " ")
    if text.columns > width {
      var room = width - 1
      let kept = text.unicodeScalars.prefix { scalar in
        room -= scalar.columns
        return room >= 0
      }
      text = String(kept) + (width > 0 ? "…" : "")
    }
    return text + String(repeating: " ", count: Swift.max(0, width - text.columns))
  }
}

extension Unicode.Scalar {
  /// The approximate width in terminal columns, which is 2 for East Asian scripts and emoji.
  ///
  /// Overestimating is harmless because it only shortens the line.
  fileprivate var columns: Int {
    value >= 0x2E80 || (0x1100...0x115F).contains(value) || properties.isEmojiPresentation ? 2 : 1
  }
}
