import Glibc
import HelixModel

/// The local home directory, taken from `$HOME` as a shell does when it expands `~`.
///
/// Foundation's `NSHomeDirectory` prefers the user database, and would disagree with local scripts.
package enum HomeDirectory {
  /// `$HOME`, or the account's home directory if the variable is unset or empty.
  package static var path: String {
    if let home = getenv("HOME"), home.pointee != 0 { return String(cString: home) }
    return getpwuid(getuid()).map { String(cString: $0.pointee.pw_dir) } ?? "/"
  }

  /// Sets `$HOME` if it is missing, so that local scripts use the same directory.
  package static func export() {
    if getenv("HOME")?.pointee ?? 0 == 0 { setenv("HOME", path, 1) }
  }

  /// Replaces a leading `~` or `~/`.
  package static func expand(_ written: String) -> String {
    written == "~" || written.hasPrefix("~/") ? path + written.dropFirst() : written
  }
}
