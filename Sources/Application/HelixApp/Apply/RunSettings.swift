package import HelixSecrets

/// The options of a run.
package struct RunSettings: Sendable {
  package var request: PlanRequest
  package var catalogue: Catalogue
  package var vault: AnsibleVault
  package var connection: ConnectionSettings
  package var secretsDirectory: String
  package var parallelism: Int
  package var autoApprove: Bool
  package var overrides: Set<Override> = []

  package init(
    request: PlanRequest, catalogue: Catalogue, vault: AnsibleVault, connection: ConnectionSettings,
    secretsDirectory: String, parallelism: Int, autoApprove: Bool
  ) {
    self.request = request
    self.catalogue = catalogue
    self.vault = vault
    self.connection = connection
    self.secretsDirectory = secretsDirectory
    self.parallelism = parallelism
    self.autoApprove = autoApprove
  }
}
