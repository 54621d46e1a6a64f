import Foundation
import HelixModel
import TestSupport
import Testing

/// A directory under Fixtures/, named for the error or feature that it tests.
struct FixtureFolder: Sendable, CustomTestStringConvertible {
  let name: String
  let url: URL

  var testDescription: String { name }

  static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
    .appendingPathComponent("Fixtures")

  /// The inventory of the example project.
  static let exampleInventory = FixtureFolder(
    name: "the repository's own",
    url: repository.appendingPathComponent("inventory"))

  /// Returns the directories of a fixture collection, sorted by name.
  static func all(_ collection: String) -> [FixtureFolder] {
    let folder = root.appendingPathComponent(collection)
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder.path)) ?? []
    return names.sorted().filter { !$0.hasPrefix(".") }
      .map { FixtureFolder(name: $0, url: folder.appendingPathComponent($0)) }
  }

  /// A reader that mounts the directory at `inventory/`, next to the example's manifests.
  var reader: FolderReader { FolderReader(mounted: "inventory", on: url) }

  /// The golden file with the expected errors or warnings.
  var goldenFile: URL { url.appending(path: "expected.txt") }
}

/// Reads a real directory mounted at a virtual path.
struct FolderReader: SourceReader {
  private let mount: String
  private let url: URL

  init(mounted mount: String, on url: URL) {
    self.mount = mount
    self.url = url
  }

  private func realPath(of path: String) -> String? {
    if path.hasPrefix("manifests"), url == FixtureFolder.exampleInventory.url {
      return repository.appending(path: path).path
    }
    guard path == mount || path.hasPrefix(mount + "/") else { return nil }
    return url.path + path.dropFirst(mount.count)
  }

  func text(of path: String) throws(Diagnostic) -> String? {
    guard let place = realPath(of: path), let data = FileManager.default.contents(atPath: place)
    else {
      return nil
    }
    guard let text = String(data: data, encoding: .utf8) else {
      throw Diagnostic("\(path) is not UTF-8 text")
    }
    return text
  }

  func names(in folder: String) -> [String]? {
    guard let place = realPath(of: folder) else { return nil }
    let names = try? FileManager.default.contentsOfDirectory(atPath: place)
    // The fixture's golden file and README are not part of the inventory.
    return names?.filter { $0 != "expected.txt" && $0 != "README.md" }.sorted()
  }
}

extension Diagnostic {
  /// The diagnostic in the format of the golden files.
  var plainText: String {
    var lines = ["\(location?.description ?? "?"): \(severity.rawValue): \(summary)"]
    if let reason { lines.append("why: \(reason)") }
    if let remedy { lines.append("fix: \(remedy.text)") }
    return lines.joined(separator: "\n") + "\n"
  }
}

extension [Diagnostic] {
  var plainText: String { map(\.plainText).joined(separator: "\n") }
}
