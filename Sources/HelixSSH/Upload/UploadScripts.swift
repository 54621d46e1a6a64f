import HelixModel

/// The scripts that receive an upload on a host.
enum UploadScripts {
  /// Exit statuses by which `receive` says more than that it failed.
  enum Status {
    /// The whole file arrived, with another SHA-256.
    static let wrongChecksum = 66
    /// Another transfer to the same path came in between.
    static let overtaken = 67
  }

  /// Prints the `UploadState` of a destination for a file of this size.
  static func readState(of path: String, size: Int) -> String {
    renderScript(
      PackageResources.upload_state_sh, ["path": path, "total": size, "bs": SharedFile.blockSize])
  }

  /// Appends standard input to the first blocks at the destination, and verifies a complete file.
  static func receive(
    _ transfer: FileTransfer, size: Int, keeping blocks: Int, checksummer: String, unpacker: String
  ) -> String {
    renderScript(
      PackageResources.upload_receive_sh,
      [
        "path": transfer.destination, "bs": SharedFile.blockSize, "blocks": blocks, "size": size,
        "expected": transfer.sha256, "checksummer": checksummer, "unpacker": unpacker,
        "nonce": RemoteScript.freshNonce(),
      ])
  }

  /// Removes what a transfer left.
  static func discard(_ path: String) -> String {
    "rm -f \(shellQuoted(path)) \(shellQuoted("\(path).helix-"))*"
  }
}

/// What a host says a transfer can build on.
struct UploadState: Hashable, Sendable {
  /// The command that takes a checksum of its input there.
  private(set) var checksummer = "sha256sum"
  /// The command that unpacks gzip's format there; nil when there is none.
  private(set) var unpacker: String?
  /// SHA-256 of each whole block at the destination, in order.
  private(set) var blocks: [String] = []

  init(_ text: String) {
    for line in text.split(separator: "\n") {
      let words = line.split(separator: " ").map(String.init)
      switch (words.first, words.last) {
      case ("checksummer", "openssl"): checksummer = "openssl dgst -sha256 -r"
      case ("unpacker", "gzip"): unpacker = "gzip -dc"
      case ("unpacker", "zstd"): unpacker = "zstd -dc"
      case ("block", let sum?): blocks.append(sum)
      default: break
      }
    }
  }
}
