private import CLibSSH2
import HelixModel
import HelixSystem

/// A public key in SSH wire format.
struct HostKey: Hashable, Sendable {
  let blob: [UInt8]

  init(blob: [UInt8]) { self.blob = blob }

  /// Creates a key by encoding each field as an SSH string.
  init(fields: [[UInt8]]) {
    var blob: [UInt8] = []
    for field in fields { blob.appendString(field) }
    self.init(blob: blob)
  }

  /// The key type encoded in the blob, such as `ssh-ed25519` or `ecdsa-sha2-nistp256`.
  var algorithm: String {
    var reader = WireReader(blob)
    return reader.readUTF8String() ?? ""
  }

  /// The `SHA256:…` fingerprint, as printed by `ssh-keygen -l`.
  var fingerprint: String {
    "SHA256:" + Base64.encode(sha256Digest(of: blob), isPadded: false)
  }

  /// The size of the RSA modulus in bits; nil for other key types.
  var rsaBits: Int? {
    var reader = WireReader(blob)
    guard reader.readUTF8String() == "ssh-rsa", reader.readByteString() != nil,
      let modulus = reader.readByteString()
    else {
      return nil
    }
    let digits = modulus.drop { $0 == 0 }
    return digits.count * 8 - (digits.first?.leadingZeroBitCount ?? 0)
  }

  /// The display name of the key type, such as `ED25519`, `ECDSA` or `RSA`.
  var typeName: String { Self.typeName(for: algorithm) }

  static func typeName(for algorithm: String) -> String {
    switch algorithm {
    case "ssh-ed25519": "ED25519"
    case "ssh-rsa", "rsa-sha2-256", "rsa-sha2-512": "RSA"
    case "ssh-dss": "DSA"
    default: algorithm.hasPrefix("ecdsa-sha2-") ? "ECDSA" : algorithm
    }
  }
}

extension HostKey {
  /// Parses a pinned key from the inventory, in `.pub` format: `ssh-ed25519 AAAA… comment`.
  ///
  /// - Throws: a `Diagnostic` if the text is not a valid public key.
  init(pinned text: Located<String>) throws(Diagnostic) {
    let fields = text.value.split(maxSplits: 2) { $0 == " " || $0 == "\t" || $0.isNewline }
    guard fields.count >= 2, let blob = Base64.decode(fields[1]),
      HostKey(blob: blob).algorithm == fields[0], Self.isComplete(blob)
    else {
      throw Diagnostic(
        "host_key is not a valid public key",
        reason: "the value must be the key type followed by the Base64-encoded key",
        remedy: "use the output of this command on the host:"
          + " \(.shell("cat /etc/ssh/ssh_host_ed25519_key.pub"))",
        at: text.location)
    }
    self.init(blob: blob)
  }

  /// Returns whether a key blob is complete.
  ///
  /// A truncated pinned key would never match the host's key, and the mismatch would look like an attack.
  private static func isComplete(_ blob: [UInt8]) -> Bool {
    var reader = WireReader(blob)
    var count = 0
    while !reader.isAtEnd {
      guard reader.readByteString() != nil else { return false }
      count += 1
    }
    return count > 1
  }
}
