import HelixModel
import HelixPlan
import HelixSpec

/// The copy of an adopted node's config.yaml, kept when the node is migrated while k3s is stopped.
///
/// That migration has no rollback, because a stopped node has no healthy state to compare with.
enum OriginalConfig {
  private static let path = "\(K3sPaths.config).before-helix"

  static let field = FieldChange(path, after: "copy of the original file")

  /// Copies the file unless an interrupted run has done so.
  ///
  /// Only root can read the copy, because it may contain the token.
  static let backup = Instruction.run(
    titled: "keep the original config.yaml",
    """
    if [ ! -e \(path) ]; then
      (umask 077 && cat \(K3sPaths.config) >\(path).new)
      sync \(path).new 2>/dev/null || :
      mv \(path).new \(path)
    fi
    """)
}
