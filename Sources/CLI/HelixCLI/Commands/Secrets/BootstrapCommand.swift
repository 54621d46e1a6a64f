import ArgumentParser
import HelixManifests

/// Creates the Secrets that Flux needs for decryption.
struct BootstrapCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bootstrap",
    abstract: "Create the Kubernetes Secrets that Flux needs for decryption.",
    discussion: """
      Shows a plan and asks for approval. Then applies the role helix.infra.sops_age, which \
      creates the namespace, the Secret with the age identities, and the Secrets listed under \
      secrets.bootstrap.secrets in cluster.yaml.

      Nothing is created unless the public keys of the identities appear in the rules and in \
      every file that they must decrypt, and a test decryption of one file per rule succeeds.

      The identities are those in the file of secrets.identity; a personal key is never uploaded.

      Examples:
        helix-infra secrets bootstrap
      """)

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply("bootstrap", SecretsBootstrap())
  }
}
