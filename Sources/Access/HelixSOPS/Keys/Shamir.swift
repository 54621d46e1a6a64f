/// Shamir's secret sharing over GF(256), applied byte by byte.
///
/// A share contains one polynomial value per byte of the secret, followed by the x coordinate.
enum Shamir {
  /// Splits a secret into `count` shares, or returns nil if the arguments are invalid.
  ///
  /// Recovering the secret requires at least `threshold` shares.
  static func split(
    _ secret: [UInt8], into count: Int, threshold: Int, random: inout some RandomNumberGenerator
  ) -> [[UInt8]]? {
    guard (2...255).contains(count), (2...count).contains(threshold), !secret.isEmpty else {
      return nil
    }
    let xCoordinates = (1...UInt8(count))
    var shares = xCoordinates.map { _ in [UInt8]() }
    for byte in secret {
      var polynomial = [byte] + random.bytes(threshold - 1)
      defer { polynomial.wipe() }
      for x in xCoordinates {
        let value = polynomial.reversed().reduce(UInt8(0)) { product($0, x) ^ $1 }
        shares[Int(x) - 1].append(value)
      }
    }
    return zip(shares, xCoordinates).map { $0 + [$1] }
  }

  /// Recovers a secret from its shares.
  ///
  /// If there are too few shares or a share is incorrect, the result is garbage.
  ///
  /// - Returns: Nil if the shares are malformed or inconsistent.
  static func combine(_ shares: [[UInt8]]) -> [UInt8]? {
    guard shares.count >= 2, let length = shares.first?.count, length >= 2,
      shares.allSatisfy({ $0.count == length })
    else { return nil }
    let xCoordinates = shares.map { $0[length - 1] }
    guard Set(xCoordinates).count == xCoordinates.count, !xCoordinates.contains(0) else {
      return nil
    }
    let weights = xCoordinates.map { lagrangeWeight(of: $0, among: xCoordinates) }
    return (0..<length - 1).map { index in
      zip(shares, weights).reduce(UInt8(0)) { $0 ^ product($1.0[index], $1.1) }
    }
  }

  /// Returns a share's Lagrange coefficient at x = 0.
  private static func lagrangeWeight(of x: UInt8, among xCoordinates: [UInt8]) -> UInt8 {
    xCoordinates.filter { $0 != x }.reduce(UInt8(1)) { weight, other in
      product(weight, product(other, inverse(other ^ x)))
    }
  }

  /// Multiplies in GF(256) without data-dependent branches or table lookups.
  static func product(_ left: UInt8, _ right: UInt8) -> UInt8 {
    var product: UInt8 = 0
    var left = left
    for bit in 0..<8 as Range<UInt8> {
      product ^= left & (0 &- (right >> bit & 1))
      let carry = 0 &- (left >> 7)
      left = left << 1 ^ (0x1b & carry)
    }
    return product
  }

  /// Returns the multiplicative inverse, which is the element's 254th power.
  static func inverse(_ element: UInt8) -> UInt8 {
    var power: UInt8 = 1
    var square = element
    for _ in 0..<7 {
      square = product(square, square)
      power = product(power, square)
    }
    return power
  }
}
