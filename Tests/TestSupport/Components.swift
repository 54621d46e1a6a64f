import Foundation
package import Testing

/// The directory of a component of `Tests/Lab/components`; nil until that script has downloaded it.
package func component(_ name: String) -> String? {
  let script = repository.appending(path: "Tests/Lab/components").path
  guard let result = try? run(script, ["--cached", name]), result.status == 0 else { return nil }
  return result.output.trimmingCharacters(in: .newlines)
}

private let hasKubectl = (try? run("kubectl", ["version", "--client"]))?.status == 0

extension Trait where Self == ConditionTrait {
  /// For tests that run a component's programs.
  package static func needsComponent(_ name: String) -> Self {
    .enabled(if: component(name) != nil, "needs a download: Tests/Lab/components \(name)")
  }

  /// For tests that run kubectl without a cluster.
  package static var needsKubectl: Self { .enabled(if: hasKubectl, "kubectl is not on PATH") }
}
