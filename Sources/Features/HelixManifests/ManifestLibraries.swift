import HelixKubernetes
import HelixModel

/// The shell libraries with constant inputs.
extension ScriptLibrary {
  static let serverSideApply = ScriptLibrary(
    .serverSideApply(manualManagers: LiveObject.manualManagers.joined(separator: "|")))
  static let rolloutState = ScriptLibrary(
    .rolloutState(stateColumns: ObjectRollout.appendedColumns.map { "|\($0.path)" }.joined()))
}
