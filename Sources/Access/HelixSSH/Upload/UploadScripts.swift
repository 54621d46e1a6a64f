import HelixModel

/// The scripts that receive an upload on a host.
enum UploadScripts {
  /// The exit statuses of `receive` that identify a specific failure.
  enum Status {
    /// The file is complete, but its SHA-256 does not match.
    static let wrongChecksum = 66
    /// Another upload to the same path interfered.
    static let concurrentWrite = 67
  }

  /// Returns a script that prints the `UploadState` of a destination, given the file's size.
  static func readState(of path: String, size: Int) -> String {
    renderScript(.uploadState(path: path, total: size, bs: SharedFile.blockSize))
  }

  /// Returns a script that keeps the given number of already uploaded blocks and appends stdin to them.
  ///
  /// Once the file is complete, the script verifies its checksum.
  static func receive(
    _ transfer: FileTransfer, size: Int, keeping blocks: Int, checksummer: String, unpacker: String
  ) -> String {
    renderScript(
      .uploadReceive(
        path: transfer.destination, bs: SharedFile.blockSize, blocks: blocks, size: size,
        expected: transfer.sha256, checksummer: checksummer, unpacker: unpacker,
        nonce: RemoteScript.freshNonce()))
  }

  /// Returns a script that removes an upload's partial files.
  static func discard(_ path: String) -> String {
    "rm -f \(shellQuoted(path)) \(shellQuoted("\(path).helix-"))*"
  }
}

/// The state of a host before an upload: its available tools and the blocks already uploaded.
struct UploadState: Hashable, Sendable {
  /// The command that prints the SHA-256 of its input.
  private(set) var checksumCommand = "sha256sum"
  /// The command that decompresses gzip data; nil if the host has none.
  private(set) var decompressCommand: String?
  /// The SHA-256 of each complete block at the destination, in order.
  private(set) var blockChecksums: [String] = []

  init(_ text: String) {
    for line in text.split(separator: "\n") {
      let words = line.split(separator: " ").map(String.init)
      switch (words.first, words.last) {
      case ("checksummer", "openssl"): checksumCommand = "openssl dgst -sha256 -r"
      case ("unpacker", "gzip"): decompressCommand = "gzip -dc"
      case ("unpacker", "zstd"): decompressCommand = "zstd -dc"
      case ("block", let sum?): blockChecksums.append(sum)
      default: break
      }
    }
  }
}
