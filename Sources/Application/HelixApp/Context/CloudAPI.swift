package import HelixModel
package import HelixPlan
package import HelixRun
package import HelixSpec

/// The client of a cloud's API, which answers facts and applies provider changes.
package protocol CloudAPI: Sendable {
  /// The reserved host name whose facts the client answers.
  static var host: HostName { get }
  static var changeType: any ProviderChange.Type { get }

  /// Returns nil if the inventory does not use the cloud.
  init?(_ inventory: Inventory, secrets: any SecretStore) throws

  /// Answers fact requests in the same format as a host.
  func observe(_ requests: [FactRequest]) async -> Observation.HostAnswers
  var handler: ProviderHandler { get }
}
