import HelixCluster
package import HelixModel
import HelixPackages
package import HelixPlan

/// Refreshes the apt package lists unless they were fully refreshed within the last day.
///
/// A refresh does not disrupt the node.
package struct PackageLists: Resource {
  package static let kind = "package-lists"
  let node: K3sNode

  package var address: ResourceAddress { node.address(Self.kind) }
  package var location: SourceLocation? { node.location }
  package var requiredFacts: [FactQuery] { [FactQuery(PendingPackages.fact, on: node.host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard let packages = try facts.read(PendingPackages.fact, on: node.host) else {
      return .unchanged(reason: "apt is not installed")
    }
    guard packages.listStatus != .current else {
      return .unchanged(reason: "package lists are less than a day old")
    }
    let refresh = BackgroundScript(
      "refresh the package lists",
      script: renderScript("\(ScriptLibrary.packageChange)\nhelix_apt_refresh"),
      timeout: 900 + PackageManager.lockTimeout)
    let before =
      packages.listStatus == .stale ? "missing or older than a day" : "possibly incomplete"
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("lists", before: before, after: "current")],
        reason: "current package lists are needed to find pending updates",
        steps: [
          step(
            "refresh", "refresh the package lists on \(node.host)", on: node.host,
            [.launch(refresh)])
        ]))
  }

  package func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }
}
