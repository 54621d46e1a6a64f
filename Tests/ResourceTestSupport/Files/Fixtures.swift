import Foundation
import TestSupport

/// Returns the fixture directory of a test target.
func fixtureDirectory(of target: String) -> URL {
  repository.appending(path: "Tests/\(target)/Fixtures")
}
