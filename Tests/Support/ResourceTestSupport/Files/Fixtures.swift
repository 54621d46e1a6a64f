import Foundation
import TestSupport

/// Returns the entries of a directory, or none if it does not exist.
func directoryEntries(of directory: URL) -> [URL] {
  let names = (try? FileManager.default.contentsOfDirectory(atPath: directory.path)) ?? []
  return names.map { directory.appending(path: $0) }
}

/// The directory of each test target that tests a module or supports such tests.
private let targetDirectories: [String: URL] = {
  let layers = directoryEntries(of: repository.appending(path: "Tests/Modules"))
  let targets = (layers + [repository.appending(path: "Tests/Support")]).flatMap(directoryEntries)
  return Dictionary(uniqueKeysWithValues: targets.map { ($0.lastPathComponent, $0) })
}()

/// The fixture directories of all those targets.
let fixtureDirectories = targetDirectories.keys.map(fixtureDirectory)

/// Returns the fixture directory of a test target.
func fixtureDirectory(of target: String) -> URL {
  guard let directory = targetDirectories[target] else {
    preconditionFailure("no test target is named \(target)")
  }
  return directory.appending(path: "Fixtures")
}
