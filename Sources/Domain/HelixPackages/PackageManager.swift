package import HelixModel

/// Timeouts for steps that run a package manager.
package enum PackageManager {
  /// The maximum time in seconds that a script waits for other processes to release the package manager's locks.
  package static let lockTimeout = 600
}

/// The package manager shell libraries shared by all facts and steps; each file documents its functions.
extension ScriptLibrary {
  /// Shell functions that change a host's packages, plus the functions of `packageQuery`.
  package static let packageChange = ScriptLibrary(
    .packageChange(lockTimeout: PackageManager.lockTimeout))
}
