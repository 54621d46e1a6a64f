import HelixModel

/// An in-memory source reader with file contents by path.
struct TextReader: SourceReader {
  let texts: [String: String]

  func text(of path: String) -> String? { texts[path] }
  func names(in folder: String) -> [String]? {
    let names = texts.keys.filter { $0.hasPrefix("\(folder)/") }.map {
      String($0.dropFirst(folder.count + 1))
    }
    return names.isEmpty ? nil : names.sorted()
  }
}
