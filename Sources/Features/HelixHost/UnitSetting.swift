import HelixPlan

/// A Boolean setting of a unit, which a task may leave unspecified.
struct UnitSetting {
  let field: FieldChange
  let verb: String
  let isUnmet: Bool

  /// Creates a setting; `words` and `verbs` are (false, true) pairs, and `current` is nil if it is unknown.
  init(
    _ name: String, wanted: Bool?, current: Bool?, words: (String, String), verbs: (String, String)
  ) {
    isUnmet = wanted != nil && wanted != current
    let isWanted = wanted ?? current ?? false
    field = FieldChange(
      name, before: current.map { $0 ? words.1 : words.0 }, after: isWanted ? words.1 : words.0)
    verb = isWanted ? verbs.1 : verbs.0
  }
}
