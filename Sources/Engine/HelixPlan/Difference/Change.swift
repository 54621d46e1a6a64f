package import HelixModel

/// The action for one resource.
package enum Action: String, Hashable, Sendable, Codable, CaseIterable {
  case create, update, replace, delete, none
}

/// One field of a resource that differs from the desired state.
package struct FieldChange: Hashable, Sendable, Codable {
  /// The field name used to record an applied Kubernetes object.
  ///
  /// The short plan output shows only a count of the new objects.
  package static let trackedObject: String = "tracked object"
  /// The field name used when secret content is compared by fingerprint.
  package static let fingerprint: String = "fingerprint"

  package var name: String
  /// The current value; nil when there is none.
  package var before: String?
  /// The desired value; nil when there should be none.
  package var after: String?
  /// A unified diff in place of long values.
  package var diff: String?
  /// Whether the field describes a file generated or downloaded by helix-infra.
  ///
  /// The short plan output shows only the name of such a file.
  package var isGenerated: Bool?
  /// A description of the difference, shown in the short plan output instead of raw values such as hashes.
  package var note: String?

  package init(
    _ name: String, before: String? = nil, after: String? = nil, diff: String? = nil,
    note: String? = nil
  ) {
    self.name = name
    self.before = before
    self.after = after
    self.diff = diff
    self.note = note
  }

  /// Creates a field whose current value, if it has one, never leaves the host.
  package init(_ name: String, after: String, replacesUnreadValue: Bool) {
    self.init(name, after: after, note: replacesUnreadValue ? "\(after) (old value not read)" : nil)
  }

  /// A copy of the field, marked as a generated file.
  package var markedAsGenerated: FieldChange {
    var field = self
    field.isGenerated = true
    return field
  }
}

/// Whether a change is planned, deferred or refused.
package enum ChangeStatus: Hashable, Sendable {
  case planned
  /// Postponed to a later run, for example because the host is unreachable or a dependency is deferred.
  case deferred(Diagnostic)
  /// The change is unsafe, so the plan must not be applied.
  case refused(Diagnostic)
}

extension ChangeStatus: Codable {
  private enum Key: String, CodingKey { case deferred = "heldBack", refused }

  package init(from decoder: any Decoder) throws {
    if let container = try? decoder.container(keyedBy: Key.self) {
      if let why = try container.decodeIfPresent(Diagnostic.self, forKey: .deferred) {
        self = .deferred(why)
        return
      }
      self = .refused(try container.decode(Diagnostic.self, forKey: .refused))
    } else {
      self = .planned
    }
  }

  package func encode(to encoder: any Encoder) throws {
    switch self {
    case .planned:
      var container = encoder.singleValueContainer()
      try container.encode("planned")
    case .deferred(let why):
      var container = encoder.container(keyedBy: Key.self)
      try container.encode(why, forKey: .deferred)
    case .refused(let why):
      var container = encoder.container(keyedBy: Key.self)
      try container.encode(why, forKey: .refused)
    }
  }
}

/// One resource's difference between current and desired state.
package struct Change: Hashable, Sendable, Codable {
  package var address: ResourceAddress
  package var action: Action
  package var fields: [FieldChange]
  /// The human-readable reason; no logic depends on its text.
  package var reason: String
  /// The impact on users of the host or cluster: `restarts k3s on master-2`.
  package var disruption: String?
  /// The data that the change destroys; nil if there is none.
  package var losses: [DataLoss]?
  /// The group name for displaying related changes as a single entry, such as `system-upgrade-controller`.
  package var bundle: String?
  package var status: ChangeStatus
  /// The facts from which the change was computed.
  package var usedFacts: [UsedFact]
  /// The steps that apply the change.
  package var steps: [StepID]
  /// Whether the project files or the host changed since the last apply; nil if unknown.
  package var origin: Origin?

  /// Whether the resource has a planned, deferred or refused change.
  package var isDifference: Bool { action != .none || status != .planned }

  package enum Origin: String, Hashable, Sendable, Codable {
    case files, host
  }

  private enum CodingKeys: String, CodingKey {
    case address, action, fields, reason, disruption, losses, bundle
    case usedFacts = "relied"
    case steps, origin
    case status = "standing"
  }

  package init(
    address: ResourceAddress, action: Action, fields: [FieldChange] = [], reason: String,
    disruption: String? = nil, status: ChangeStatus = .planned, usedFacts: [UsedFact] = [],
    steps: [StepID] = []
  ) {
    self.address = address
    self.action = action
    self.fields = fields
    self.reason = reason
    self.disruption = disruption
    self.status = status
    self.usedFacts = usedFacts
    self.steps = steps
  }
}
