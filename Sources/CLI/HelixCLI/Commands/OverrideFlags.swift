import ArgumentParser
import HelixApp

// The flags that waive a safety check. Each is named by the refusal that it overrides.

struct NewClusterFlag: ParsableArguments {
  @Flag(
    help: "If the previous cluster was lost, create an empty one instead of requiring a restore.")
  var newCluster = false

  var value: Bool? { newCluster ? true : nil }
}

struct DataLossFlag: ParsableArguments {
  @Flag(help: "With --auto-approve, also apply the changes that delete claims or local volumes.")
  var allowDataLoss = false

  var overrides: Set<Override> { allowDataLoss ? [.dataLoss] : [] }
}

struct WithoutTokenFlag: ParsableArguments {
  @Flag(help: "Continue even if a host's cluster token differs from yours or cannot be checked.")
  var withoutToken = false

  var overrides: Set<Override> { withoutToken ? [.token] : [] }
}
