internal import HelixModel
internal import HelixSystem

/// A file that helix-infra or k3s has written, and that must not be committed; it is recognized by its content.
package enum ClusterFile: String, Sendable {
  case kubeconfig = "kubeconfig with credentials"
  case snapshot = "snapshot"
  case savedPlan = "saved plan"

  /// The number of bytes that identify a snapshot or a saved plan.
  static let headSize: Int = 16 * 1024

  /// Classifies a file by its content, or at least its first `headSize` bytes.
  init?(_ bytes: [UInt8]) {
    if Self.isSnapshot(Self.uncompressedHead(of: bytes)) {
      self = .snapshot
    } else if bytes.first == UInt8(ascii: "{"),
      Self.text(of: bytes.prefix(Self.headSize)).contains(
        #/^\{\s*("credentials"[^}]*\},\s*)?"format" ?: ?"helix-infra/plan"/#)
    {
      self = .savedPlan
    } else if bytes.containsText("client-key-data"),
      // The value is a PEM file in Base64, and starts with "-----BEGIN".
      Self.text(of: bytes[...]).contains(#/client-key-data"?:\s*["']?LS0tLS1CRUdJTi[\w+/]{80}/#)
    {
      self = .kubeconfig
    } else if bytes.containsText("current-context"),
      Self.hasLogin(Self.text(of: bytes[...])),
      Self.text(of: bytes[...]).contains(#/(?m)^\s*"?kind"?: "?Config\b/#)
    {
      self = .kubeconfig
    } else {
      return nil
    }
  }

  var exposure: String {
    switch self {
    case .kubeconfig: "anyone with a clone could log in to the cluster"
    case .snapshot: "it contains the cluster's Secrets and keys"
    case .savedPlan: "it contains the hosts' settings and files"
    }
  }

  private static func text(of bytes: ArraySlice<UInt8>) -> String {
    String(decoding: bytes, as: UTF8.self)
  }

  /// Returns whether a kubeconfig has a token or a password that is neither encrypted nor a placeholder.
  private static func hasLogin(_ text: String) -> Bool {
    text.matches(
      of: #/\b(?:token"?:\s*["']?([\w.:-]{23,})|password"?:[ ]*["']?(?!ENC\[)(\w[^\s"',}]*))/#
    )
    .contains { !Placeholders.isRequest(String($0.1 ?? $0.2 ?? "")) }
  }

  /// Returns whether a file is etcd's database, or an archive of k3s's SQLite database.
  private static func isSnapshot(_ head: [UInt8]) -> Bool {
    // The magic number of bbolt follows a page header (etcd-io/bbolt internal/common/types.go, `Magic`).
    head.dropFirst(16).starts(with: [0xED, 0xDA, 0x0C, 0xED])
      || head.dropFirst(257).starts(with: "ustar".utf8) && head.containsText("db/state.db\0")
  }

  /// k3s compresses a snapshot to a zip of one file, which gzip reads.
  private static func uncompressedHead(of bytes: [UInt8]) -> [UInt8] {
    let head = Array(bytes.prefix(headSize))
    guard head.starts(with: [0x1F, 0x8B]) || head.starts(with: [0x50, 0x4B, 3, 4]) else {
      return head
    }
    return
      (try? Program(["gzip", "-dc"], environment: [], input: .bytes(head), outputLimit: headSize)
      .run().output) ?? []
  }
}
