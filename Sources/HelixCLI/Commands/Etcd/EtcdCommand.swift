import ArgumentParser
import HelixK3sOps
import HelixSecrets
import HelixSystem

/// Snapshots of etcd, which hold the whole state of a cluster.
struct EtcdCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "etcd",
    abstract: "Save, list, restore and prune snapshots of etcd; defragment it.",
    subcommands: [
      EtcdSaveCommand.self, EtcdListCommand.self, EtcdRestoreCommand.self, EtcdPruneCommand.self,
      EtcdDefragmentCommand.self,
    ])
}

/// Saves a snapshot now.
struct EtcdSaveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "save", abstract: "Save a snapshot of etcd.",
    discussion: """
      A running server saves it where it keeps its scheduled ones, and in S3 if k3s is configured \
      for it. It can only be restored with the token that is in force now.
      """)

  @Option(help: "What its name begins with; k3s adds the node's name and the time.")
  var name = "on-demand"

  @Option(help: "Also copy the snapshot to this folder of this machine.", completion: .directory)
  var copy: String?

  @OptionGroup var options: ApplyOptions

  func validate() throws {
    try options.rejectFilters("etcd save")
    guard EtcdPruneCommand.isName(name) else {
      throw ValidationError("--name takes letters, digits, dots and hyphens")
    }
  }

  func run() async throws {
    try await options.apply("etcd save", SaveSnapshot(name: name, copyDirectory: copy)) {
      // Saving a snapshot changes nothing that needs approval.
      $0.settings.autoApprove = true
    }
  }
}

/// Goes back to a snapshot.
struct EtcdRestoreCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Restore the cluster from a snapshot of etcd.",
    discussion: """
      Checks the snapshot and its token, stops k3s on all servers, restores the snapshot on one and \
      starts it. Then run apply: the other servers join again. Everything that was written since \
      the snapshot is lost to the cluster. If the run is interrupted, run it again.

      On new machines run apply first, which starts an empty cluster with the same token, then \
      restore the snapshot, then run apply again.
      """)

  @Argument(
    help: "A snapshot's name, as etcd list shows it, or the path of a file on this machine.",
    completion: .file())
  var snapshot: String

  @Flag(help: "Also restore a snapshot to which a newer k3s has written.")
  var anyRelease = false

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("etcd restore") }

  func run() async throws {
    let restore = RestoreSnapshot(
      name: snapshot, sha256: try checksum(), allowsNewerVersion: anyRelease)
    try await options.apply("etcd restore", restore) {
      $0.nextStep = { inventory in
        (inventory.cluster?.k3s.servers.count ?? 0) > 1
          ? "The other servers are stopped. Let them join again with: helix-infra apply" : nil
      }
    }
  }

  /// Of a file on this machine; nil when the name is one of a snapshot on a server.
  private func checksum() throws -> String? {
    guard snapshot.contains("/") else { return nil }
    do {
      guard let bytes = try LocalFile.read(snapshot) else {
        throw ValidationError("there is no file \"\(snapshot)\"")
      }
      return sha256(of: bytes)
    } catch let error as SystemError {
      throw ValidationError("\"\(snapshot)\" cannot be read: \(error.reason)")
    }
  }
}

/// Gives back the space of deleted data.
struct EtcdDefragmentCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "defragment", abstract: "Give the disk back what etcd keeps of deleted data.",
    discussion: """
      Server by server, for each answers nobody meanwhile, and etcd's leader last. k3s does it by \
      itself when it starts.
      """)

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("etcd defragment") }

  func run() async throws {
    try await options.apply("etcd defragment", DefragmentEtcd())
  }
}

/// Deletes old snapshots.
struct EtcdPruneCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "prune", abstract: "Delete the oldest snapshots on every server.",
    discussion: "k3s prunes its scheduled snapshots by itself, and no others.")

  @Option(help: "How many to keep on each server.")
  var keep: Int

  @Option(help: "What their names begin with.")
  var name = "on-demand"

  @OptionGroup var options: ApplyOptions

  func validate() throws {
    try options.rejectFilters("etcd prune")
    guard keep >= 0, Self.isName(name) else {
      throw ValidationError("--keep takes a number, and --name letters, digits, dots and hyphens")
    }
  }

  func run() async throws {
    try await options.apply("etcd prune", PruneSnapshots(name: name, keep: keep))
  }

  static func isName(_ name: String) -> Bool {
    !name.isEmpty && !name.hasPrefix("-")
      && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-".contains($0)) }
  }
}
