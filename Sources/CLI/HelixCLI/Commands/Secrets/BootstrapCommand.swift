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

      Before it creates anything, the command checks that Flux will be able to decrypt your files. \
      The identities must be recipients in the rules of .sops.yaml, and in each file that Flux \
      decrypts. The command also decrypts one file per rule as a test.

      Uploads only the identities in the file that secrets.identity names, never your personal \
      key.

      Examples:
        helix-infra secrets bootstrap
      """)

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply("bootstrap", SecretsBootstrap())
  }
}
