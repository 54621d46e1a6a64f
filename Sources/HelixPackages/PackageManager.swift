package import HelixModel

/// The limits that steps which call a package manager must allow for.
package enum PackageManager {
  /// The seconds for which one script waits for other processes to release their locks.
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
