import Foundation
package import Testing

/// Returns the directory of a component downloaded by `Tests/Lab/components`, or nil if it is missing.
package func component(_ name: String) -> String? {
  let script = repository.appending(path: "Tests/Lab/components").path
  guard let result = try? run(script, ["--cached", name]), result.status == 0 else { return nil }
  return result.output.trimmingCharacters(in: .newlines)
}

private let hasKubectl = (try? run("kubectl", ["version", "--client"]))?.status == 0

extension Trait where Self == ConditionTrait {
  /// Enables a test only if the component has been downloaded.
  package static func needsComponent(_ name: String) -> Self {
    .enabled(if: component(name) != nil, "needs a download: Tests/Lab/components \(name)")
  }

  /// Enables a test only if kubectl is installed; no cluster is required.
  package static var needsKubectl: Self { .enabled(if: hasKubectl, "kubectl is not on PATH") }
}
