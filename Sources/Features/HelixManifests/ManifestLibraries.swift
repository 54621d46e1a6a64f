import HelixKubernetes
import HelixModel

/// The shell libraries with constant inputs; a script that includes one must also include kubectl.sh.
extension ScriptLibrary {
  static let serverSideApply = ScriptLibrary(
    .serverSideApply, ["helix_manual_managers": LiveObject.manualManagers.joined(separator: "|")])
  static let rolloutState = ScriptLibrary(
    .rolloutState,
    ["helix_state_columns": ObjectRollout.appendedColumns.map { "|\($0.path)" }.joined()])
}
