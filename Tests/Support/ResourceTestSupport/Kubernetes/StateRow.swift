import HelixKubernetes
@testable import HelixManifests

/// Builds the rows that kubectl prints for the jsonpaths of rollouts.
enum StateRow {
  /// Returns the row of `helix_workload_row` for `KIND/NAMESPACE/NAME`, with one appended column.
  static func workload(_ object: String, _ state: String, appending column: String = "") -> String {
    "\(row(object, WorkloadRollout.columns, values(in: state)))|\(column)"
  }

  /// Returns the row of `helix_state_path` for `KIND/NAMESPACE/NAME`.
  static func object(_ object: String, _ values: [String: String]) -> String {
    row(object, WorkloadRollout.columns + ObjectRollout.appendedColumns, values)
  }

  /// Parses a state of the form `name: value, …`.
  static func values(in state: String) -> [String: String] {
    let pairs: [[String]] = state.split(separator: ", ").map {
      $0.split(separator: ": ").map(String.init)
    }
    return Dictionary(uniqueKeysWithValues: pairs.map { ($0[0], $0[1]) })
  }

  private static func row(
    _ object: String, _ columns: [(name: String, path: String)], _ values: [String: String]
  ) -> String {
    precondition(Set(values.keys).isSubset(of: columns.map(\.name)), "unknown column in \(values)")
    return ([object] + columns.map { values[$0.name] ?? "" }).joined(separator: "|")
  }
}
