import HelixPlan

/// A Boolean setting of a unit, which a task may leave unspecified.
struct UnitSetting {
  let field: FieldChange
  let verb: String
  let needsChange: Bool

  /// Creates a setting from its desired and current values.
  ///
  /// `words` and `verbs` each hold the text for false, then the text for true. `current` is nil if unknown.
  init(
    _ name: String, wanted: Bool?, current: Bool?, words: (String, String), verbs: (String, String)
  ) {
    needsChange = wanted != nil && wanted != current
    let isWanted = wanted ?? current ?? false
    field = FieldChange(
      name, before: current.map { $0 ? words.1 : words.0 }, after: isWanted ? words.1 : words.0)
    verb = isWanted ? verbs.1 : verbs.0
  }
}
