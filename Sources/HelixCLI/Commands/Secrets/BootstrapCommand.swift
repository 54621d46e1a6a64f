import ArgumentParser
import HelixManifests

/// Creates the Secrets that Flux needs for decryption.
struct BootstrapCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bootstrap", abstract: "Create the Secrets that Flux needs for decryption.",
    discussion: """
      Plans, asks for approval and applies what the role helix.infra.sops_age does in a \
      playbook: the namespace, the Secret with the age identities, and the Secrets of \
      secrets.bootstrap.secrets. Creates nothing until the identities' public keys are found in \
      the rules and in every file they should decrypt, and one file of every rule was decrypted \
      with them.
      """)

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("bootstrap") }

  func run() async throws {
    try await options.apply("bootstrap", nil) {
      $0.settings.request.playbooks = [SOPSAgeRole.role.name]
    }
  }
}
