import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Compares cluster.yaml with the settings that the restored server starts with.
extension SnapshotRestore {
  /// The change procedures that identify settings on which the stored data depends.
  ///
  /// `apply` refuses to change those settings.
  private static let dataDependentProcedures: [K3sFlag.ChangeProcedure] = [
    .rebuild, .networkMigration, .reencryption,
  ]

  /// Returns a warning if a local file is restored onto a server that lacks declared settings.
  ///
  /// Such a file may come from another installation. k3s then cannot read its Secrets without `secrets-encryption`
  /// (pkg/daemons/control/server.go), and installs every packaged component that the server does not disable.
  /// This is only a warning, because the file may also come from this server. `SnapshotCheckScript` reads the data
  /// and can refuse it.
  func settingsMismatchWarning(_ source: Source, _ facts: inout FactReader) throws(Diagnostic)
    -> Diagnostic?
  {
    guard sha256 != nil, !source.installsK3s,
      let effective = try EffectiveSettings.read(node(source.server), &facts)
    else { return nil }
    let declared = cluster.settings(of: source.server.host, .server)
    let compared = declared.values.filter { key, _ in key == "disable" || dataDependsOnSetting(key)
    }
    let keys = try effective.changedKeys(
      for: K3sSettings(compared), in: cluster.version.value, facts.fingerprints
    ).filter { compared[$0] != nil }
    guard !keys.isEmpty else { return nil }
    let isImmutable = keys.contains(where: dataDependsOnSetting)
    return Diagnostic(
      "k3s on \(source.server.host) differs from cluster.yaml in \(keys.joined(separator: ", "))",
      reason: "the restored cluster starts with the server's current settings, and "
        + (isImmutable
          ? "apply cannot change them afterwards"
          : "k3s installs every packaged component that they do not disable"),
      remedy: "if the snapshot's cluster had other values than this server, first set them in"
        + " cluster.yaml and in \(K3sPaths.config) on \(source.server.host),"
        + " or restore onto a host without k3s",
      at: source.server.place, severity: .warning)
  }

  private func dataDependsOnSetting(_ key: String) -> Bool {
    K3sFlags[key]?.procedure.map(Self.dataDependentProcedures.contains) ?? false
  }
}
