import Foundation
package import Testing

/// Returns the directory of a component downloaded by `Tests/Lab/components`, or nil if it is missing.
package func component(_ name: String) -> String? {
  let script = repository.appending(path: "Tests/Lab/components").path
  guard let result = try? run(script, ["--cached", name]), result.status == 0 else { return nil }
  return result.output.trimmingCharacters(in: .newlines)
}

extension Trait where Self == ConditionTrait {
  /// Enables a test only if the component has been downloaded.
  package static func needsComponent(_ name: String) -> Self {
    .enabled(if: component(name) != nil, "needs a download: Tests/Lab/components \(name)")
  }

  /// Enables a test only if the program is on PATH.
  package static func needsProgram(_ name: String) -> Self {
    let directories = ProcessInfo.processInfo.environment["PATH"]?.split(separator: ":") ?? []
    return .enabled(
      if: directories.contains { FileManager.default.isExecutableFile(atPath: "\($0)/\(name)") },
      "\(name) is not on PATH")
  }

  /// Enables a test only if kubectl is installed; no cluster is required.
  package static var needsKubectl: Self { .needsProgram("kubectl") }
}
