private import CLibCrypto

/// Converts ed25519 public keys to X25519.
///
/// The conversion uses libcrypto's BIGNUM, which is not constant-time.
enum EdwardsPoint {
  /// Returns the X25519 public key for an ed25519 public key, or nil if the key is not on the curve.
  ///
  /// The sign of x is ignored, and y may be outside the range `0..<p`.
  static func x25519PublicKey(_ key: [UInt8]) -> [UInt8]? {
    guard key.count == 32, let context = BN_CTX_new() else { return nil }
    defer { BN_CTX_free(context) }
    BN_CTX_start(context)
    defer { BN_CTX_end(context) }
    func makeBigNumber(_ hexadecimal: String = "0") -> OpaquePointer? {
      var number = BN_CTX_get(context)
      return number != nil && BN_hex2bn(&number, hexadecimal) != 0 ? number : nil
    }
    // The prime 2^255 - 19 and the constant d = -121665/121666: RFC 8032, section 5.1.
    guard let p = makeBigNumber("7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffed"),
      let d = makeBigNumber("52036cee2b6ffe738cc740797779e89800700a4d4141d8ab75eb4dca135978a3"),
      let one = makeBigNumber("1"), let y = makeBigNumber(), let top = makeBigNumber(),
      let bottom = makeBigNumber(),
      BN_lebin2bn(Array(key[..<31]) + [key[31] & 0x7f], 32, y) != nil
    else { return nil }

    // Check that x^2 = (y^2 - 1) / (d y^2 + 1) has a solution. To avoid a division, test whether the product of the
    // numerator and the denominator is a square, which is equivalent.
    guard BN_mod_sqr(top, y, p, context) == 1,
      BN_mod_mul(bottom, d, top, p, context) == 1,
      BN_mod_add(bottom, bottom, one, p, context) == 1,
      BN_mod_sub(top, top, one, p, context) == 1,
      BN_mod_mul(top, top, bottom, p, context) == 1,
      BN_kronecker(top, p, context) >= 0
    else { return nil }

    // u = (1 + y) / (1 - y): RFC 7748, section 4.1. The neutral point, y = 1, becomes zero.
    var u = [UInt8](repeating: 0, count: 32)
    guard BN_mod_sub(bottom, one, y, p, context) == 1 else { return nil }
    if BN_is_zero(bottom) == 1 { return u }
    guard BN_mod_inverse(top, bottom, p, context) != nil,
      BN_mod_add(y, one, y, p, context) == 1,
      BN_mod_mul(y, y, top, p, context) == 1,
      BN_bn2lebinpad(y, &u, 32) == 32
    else { return nil }
    return u
  }
}
