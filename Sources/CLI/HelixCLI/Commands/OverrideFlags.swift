import ArgumentParser
import HelixApp

// The flags that waive a safety check. Each is named by the refusal that it overrides.

struct NewClusterFlag: ParsableArguments {
  @Flag(help: "Create an empty cluster even if an earlier one was lost, instead of restoring it.")
  var newCluster = false

  var value: Bool? { newCluster ? true : nil }
}

struct DataLossFlag: ParsableArguments {
  @Flag(help: "With --auto-approve, also apply the changes that delete claims or local volumes.")
  var allowDataLoss = false

  var overrides: Set<Override> { allowDataLoss ? [.dataLoss] : [] }
}

struct WithoutTokenFlag: ParsableArguments {
  @Flag(help: "Continue even if the token does not prove that the hosts belong to this cluster.")
  var withoutToken = false

  var overrides: Set<Override> { withoutToken ? [.token] : [] }
}
