import HelixKubernetes
import HelixModel

/// The shell libraries with constant inputs.
extension ScriptLibrary {
  static let serverSideApply = ScriptLibrary(
    .serverSideApply, ["helix_manual_managers": LiveObject.manualManagers.joined(separator: "|")])
  static let rolloutState = ScriptLibrary(
    .rolloutState,
    ["helix_state_columns": ObjectRollout.appendedColumns.map { "|\($0.path)" }.joined()])
}
