import HelixModel

/// Data that a change destroys or makes inaccessible.
package struct DataLoss: Hashable, Sendable, Codable {
  package enum Effect: String, Hashable, Sendable, Codable, CaseIterable {
    case deleted
    /// The data remains, but the cluster can no longer use it.
    case stranded
    /// The data may be lost, depending on a controller or on state that cannot be read.
    case atRisk = "at-risk"

    /// The verb for a sentence whose subject is the change.
    package var verb: String {
      switch self {
      case .deleted: "deletes"
      case .stranded: "strands"
      case .atRisk: "may lose"
      }
    }
  }

  /// The owner of the data, such as `claim shop/db`.
  ///
  /// It must not change between plans, because a saved plan is consent only for the subjects that it showed.
  package let subject: String
  package let effect: Effect

  package static let unlistedVolumes = DataLoss(of: "volumes that could not be listed", .atRisk)

  package init(of subject: String, _ effect: Effect) {
    self.subject = subject
    self.effect = effect
  }
}

extension [DataLoss] {
  /// Describes the losses, for example as `deletes the data of claim shop/db`.
  package var summary: String {
    DataLoss.Effect.allCases.compactMap { (effect: DataLoss.Effect) -> String? in
      let subjects: [String] = filter { $0.effect == effect }.map(\.subject).uniqued()
      return subjects.isEmpty ? nil : "\(effect.verb) the data of \(shortList(subjects))"
    }.joined(separator: ", and ")
  }
}
