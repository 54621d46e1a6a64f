package import HelixModel

/// The shell libraries shared by this module's steps; each file documents its functions.
extension ScriptLibrary {
  package static let containerRestart = ScriptLibrary(
    .containerRestart,
    [
      "helix_container_list": renderScript(.containerListAwk),
      "helix_container_selection": renderScript(.containerSelectionAwk),
    ])
}
