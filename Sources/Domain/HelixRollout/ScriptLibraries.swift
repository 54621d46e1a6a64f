package import HelixModel

/// The shell libraries shared by this module's steps; each file documents its functions.
extension ScriptLibrary {
  package static let containerRestart = ScriptLibrary(
    .containerRestart(
      containerList: renderScript(.containerListAwk),
      containerSelection: renderScript(.containerSelectionAwk)))
}
