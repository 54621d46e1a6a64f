import ArgumentParser
import HelixAWS

/// Prints the operator's IAM policy.
struct FailoverPolicyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "policy", abstract: "Print the IAM policy that an operator needs.",
    discussion: """
      The policy allows deploying the stacks of aws.yaml and running the failover commands. It \
      covers only the platforms, buckets and DNS records that the inventory uses. Sends no \
      request to AWS.

      After you add something to aws.yaml, print and attach the policy again. After you remove \
      something, keep the old policy attached until you have applied the removal.

      The stacks contain IAM roles, so the policy allows creating roles with any permissions. \
      Attach it only to identities that you would trust as administrators of the account.

      Examples:
        helix-infra failover policy > policy.json
      """)

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let policy = try OperatorPolicy(try self.inventory.read())
      console.writeOutput(policy.text)
      let warnings = policy.warnings
      if !warnings.isEmpty { console.report(warnings) }
    }
  }
}
