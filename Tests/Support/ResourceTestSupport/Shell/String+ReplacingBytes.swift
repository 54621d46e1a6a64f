import Foundation

extension String {
  /// Replaces every occurrence of a non-empty string.
  ///
  /// Foundation's replacement is too slow here: rewriting a script would take longer than running it.
  func replacingBytes(_ old: String, with new: String) -> String {
    withCString { start in
      var (rest, result) = (start, "")
      while let found = strstr(rest, old).map({ UnsafePointer<CChar>($0) }) {
        let before = UnsafeRawBufferPointer(start: rest, count: found - rest)
        result += String(decoding: before, as: UTF8.self) + new
        rest = found + old.utf8.count
      }
      return result + String(cString: rest)
    }
  }
}
