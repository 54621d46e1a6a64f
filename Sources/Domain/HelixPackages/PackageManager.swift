package import HelixModel

/// Timeouts for steps that run a package manager.
package enum PackageManager {
  /// The maximum time in seconds that a script waits for other processes to release the package manager's locks.
  package static let lockTimeout = 600
}

/// The shell functions through which all facts and steps call a package manager; each file documents its functions.
extension ScriptLibrary {
  /// Read-only queries.
  package static let packageQuery = ScriptLibrary(
    "package-query.sh", PackageResources.package_query_sh)
  /// Changes to a host; includes `packageQuery`.
  package static let packageChange = ScriptLibrary(
    "package-change.sh", PackageResources.package_change_sh,
    ["helix_lock_timeout": PackageManager.lockTimeout], using: [.packageQuery])
}
