internal import Crypto

/// Returns the SHA-256 of bytes, in lower-case hex.
package func sha256(of bytes: [UInt8]) -> String { hexadecimal(sha256Digest(of: bytes)) }

/// Returns the 32 bytes of the SHA-256.
package func sha256Digest(of bytes: [UInt8]) -> [UInt8] { Array(SHA256.hash(data: bytes)) }

/// Returns the fingerprint that `Fingerprinter` describes.
package func keyedFingerprint(of value: [UInt8], key: SecretValue) -> String {
  let prefix: [UInt8] = key.reveal() + [UInt8(ascii: ":")]
  return sha256(of: prefix + sha256(of: prefix + value).utf8)
}

/// Encodes bytes as lowercase hexadecimal.
package func hexadecimal(_ bytes: some Sequence<UInt8>) -> String {
  let digits = Array("0123456789abcdef".utf8)
  var text: [UInt8] = []
  text.reserveCapacity(64)
  for byte in bytes {
    text.append(digits[Int(byte >> 4)])
    text.append(digits[Int(byte & 0x0F)])
  }
  return String(decoding: text, as: UTF8.self)
}
