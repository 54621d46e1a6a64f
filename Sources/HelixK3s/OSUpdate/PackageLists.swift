package import HelixModel
package import HelixPlan

/// Refreshes apt's package lists when they are older than a day, which is not disruptive.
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
    guard !packages.listsAreFresh else {
      return .unchanged(reason: "package lists are less than a day old")
    }
    let refresh = BackgroundScript(
      "refresh the package lists",
      script: """
        set -e
        apt-get -q -o APT::Update::Error-Mode=any -o DPkg::Lock::Timeout=300 update
        mkdir -p \(PendingPackages.stamp.dropLast("/update-success-stamp".count))
        touch \(PendingPackages.stamp)
        """,
      timeout: 900)
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("lists", before: "older than a day", after: "current")],
        reason: "current package lists are needed to find pending updates",
        steps: [
          step(
            "refresh", "refresh the package lists on \(node.host)", on: node.host,
            [.launch(refresh)])
        ]))
  }
}
