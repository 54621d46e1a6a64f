import ArgumentParser
import HelixK3sOps
import HelixModel
import HelixSecrets
import HelixSystem

/// The subcommands for etcd snapshots and maintenance.
struct EtcdCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "etcd",
    abstract: "Manage etcd snapshots, and defragment etcd.",
    discussion: """
      See docs/guides/backup-and-restore.md. The snapshot commands also work on a single server \
      with SQLite; see docs/guides/sqlite.md.

      Examples:
        helix-infra etcd save
        helix-infra etcd list
      """,
    subcommands: [
      EtcdSaveCommand.self, EtcdListCommand.self, EtcdVerifyCommand.self, EtcdRestoreCommand.self,
      EtcdPruneCommand.self, EtcdDefragmentCommand.self,
    ])
}

/// Saves a snapshot now.
struct EtcdSaveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "save", abstract: "Save an etcd snapshot.",
    discussion: """
      A running server saves the snapshot next to its scheduled snapshots, and helix-infra \
      verifies it. If k3s uses S3, the snapshot is uploaded there. Without S3, it is copied to a \
      second server, if there is one. Does not ask for approval. To restore the snapshot, you need \
      the cluster token that was in use when the snapshot was saved.

      On a server with SQLite, k3s is stopped while its data is copied, so the API is briefly \
      unavailable. A SQLite snapshot contains the cluster token.

      Examples:
        helix-infra etcd save
        helix-infra etcd save --name before-upgrade --copy backups
      """)

  @Option(
    help: ArgumentHelp(
      "Prefix of the snapshot name. k3s appends the node name and a timestamp.", valueName: "prefix"
    ))
  var name = "on-demand"

  @Option(
    help: ArgumentHelp(
      "Also copy the snapshot to this directory on this machine.", valueName: "directory"),
    completion: .directory)
  var copy: String?

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func validate() throws {
    guard EtcdPruneCommand.isValidName(name) else {
      throw ValidationError("--name must contain only letters, digits, dots and hyphens")
    }
  }

  func run() async throws {
    try await options.apply("etcd save", SaveSnapshot(name: name, copyDirectory: copy)) {
      // Skip approval, because saving a snapshot changes no data and must work unattended.
      $0.settings.autoApprove = true
    }
  }
}

/// Restores the cluster from a snapshot.
struct EtcdRestoreCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Restore the cluster from an etcd snapshot.",
    discussion: """
      Verifies the snapshot and its token, stops k3s on all servers, then restores the snapshot on \
      one server, rejoins the others and restarts the containers. All changes to the cluster since \
      the snapshot are lost. The restore does not apply pending changes to your settings, k3s \
      version or manifests. If the restore is interrupted, run the command that it prints.

      You can also restore an etcd or SQLite snapshot onto new hosts. If no server has cluster \
      data, the command installs k3s on the first server, with the settings in cluster.yaml. Run \
      apply afterwards to join the other hosts.

      If cluster.yaml sets kubeconfig, every restore updates that file.

      Examples:
        helix-infra etcd restore on-demand-server-1-1795239932
        helix-infra etcd restore backups/on-demand-server-1-1795239932
      """)

  @Argument(
    help: """
      Snapshot name as shown by etcd list, or the path of a file on this machine. A path must \
      contain a slash.
      """,
    completion: .file())
  var snapshot: String

  @Flag(help: "Allow restoring a snapshot that contains data written by a newer k3s version.")
  var anyRelease = false

  @Flag(
    help:
      "Restore from S3 even if the snapshot cannot be verified before the cluster is stopped.")
  var allowUnverified = false

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    var restore = RestoreSnapshot(
      name: snapshot, sha256: try Self.checksum(of: snapshot), allowsNewerVersion: anyRelease)
    restore.allowsUnverified = allowUnverified
    try await options.apply("etcd restore", restore)
  }

  /// Returns the SHA-256 of a local snapshot file, or nil if the argument names a remote snapshot.
  static func checksum(of snapshot: String) throws -> String? {
    guard snapshot.contains("/") else { return nil }
    do {
      guard let bytes = try LocalFile.read(snapshot) else {
        throw ValidationError("file \"\(snapshot)\" does not exist")
      }
      return sha256(of: bytes)
    } catch let error as SystemError {
      throw ValidationError("cannot read \"\(snapshot)\": \(error.reason)")
    }
  }
}

/// Defragments etcd to reclaim disk space.
struct EtcdDefragmentCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "defragment", abstract: "Defragment etcd to reclaim disk space.",
    discussion: """
      Defragments one server at a time, and the etcd leader last, because a member does not serve \
      requests while it is being defragmented. k3s also defragments etcd at startup.

      Examples:
        helix-infra etcd defragment
      """)

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply("etcd defragment", DefragmentEtcd())
  }
}

/// Deletes old snapshots.
struct EtcdPruneCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "prune", abstract: "Delete the oldest etcd snapshots on every server.",
    discussion: """
      k3s prunes only its scheduled snapshots automatically. Use this command to prune any other \
      snapshots, such as those from etcd save. If a server also holds copies of another server's \
      snapshots, --keep applies to those copies separately.

      Examples:
        helix-infra etcd prune --keep 5
        helix-infra etcd prune --keep 1 --name before-rollback
      """)

  @Option(
    help: ArgumentHelp(
      "Number of snapshots to keep on each server.", valueName: "n"))
  var keep: Int

  @Option(
    help: ArgumentHelp(
      "Snapshots to prune: the whole name up to the server's name.", valueName: "prefix"))
  var name = "on-demand"

  @OptionGroup var token: WithoutTokenFlag
  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func validate() throws {
    guard keep >= 0, Self.isValidName(name) else {
      throw ValidationError(
        "--keep must be 0 or more, and --name must contain only letters, digits, dots and hyphens")
    }
  }

  func run() async throws {
    try await options.apply("etcd prune", PruneSnapshots(name: name, keep: keep)) {
      $0.settings.overrides = token.overrides
    }
  }

  static func isValidName(_ name: String) -> Bool {
    !name.isEmpty && !name.hasPrefix("-")
      && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-".contains($0)) }
  }
}
