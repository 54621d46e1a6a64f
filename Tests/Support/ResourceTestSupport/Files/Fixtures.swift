import Foundation
import TestSupport

/// The directory of each test target that tests a module or supports such tests.
private let targetDirectories: [String: URL] = {
  func entries(of directory: URL) -> [URL] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory.path)) ?? []
    return names.map { directory.appending(path: $0) }
  }
  let layers = entries(of: repository.appending(path: "Tests/Modules"))
  let targets = (layers + [repository.appending(path: "Tests/Support")]).flatMap(entries)
  return Dictionary(uniqueKeysWithValues: targets.map { ($0.lastPathComponent, $0) })
}()

/// Returns the fixture directory of a test target.
func fixtureDirectory(of target: String) -> URL {
  targetDirectories[target]!.appending(path: "Fixtures")
}
