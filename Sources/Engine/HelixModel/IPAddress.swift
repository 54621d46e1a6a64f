/// A version of the Internet Protocol.
package enum IPFamily: String, Sendable, CaseIterable {
  case ipv4 = "IPv4"
  case ipv6 = "IPv6"
}

/// A parsed IPv4 or IPv6 address.
package struct IPAddress: Hashable, Sendable {
  /// Four bytes for IPv4, or sixteen for IPv6.
  package let bytes: [UInt8]

  package var family: IPFamily { bytes.count == 4 ? .ipv4 : .ipv6 }
  package var isPublic: Bool { !CIDR.localNetworks.contains { $0.contains(self) } }

  package init?(_ text: some StringProtocol) {
    if text.contains(":") {
      guard let bytes = Self.parseIPv6(text) else { return nil }
      self.bytes = bytes
    } else {
      guard let bytes = Self.parseIPv4(text) else { return nil }
      self.bytes = bytes
    }
  }

  private static func parseIPv4(_ text: some StringProtocol) -> [UInt8]? {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 4 else { return nil }
    let bytes = parts.compactMap { part -> UInt8? in
      // Reject a leading zero, which some parsers read as octal and others as decimal.
      guard part.count == 1 || part.first != "0", part.allSatisfy(\.isASCIIDigit) else {
        return nil
      }
      return UInt8(part)
    }
    return bytes.count == 4 ? bytes : nil
  }

  private static func parseIPv6(_ text: some StringProtocol) -> [UInt8]? {
    let text = String(text)
    let gap = text.firstRange(of: "::")
    let head = gap.map { text[..<$0.lowerBound] } ?? text[...]
    let tail = gap.map { text[$0.upperBound...] } ?? ""
    guard gap == nil || tail.firstRange(of: "::") == nil, let left = parseGroups(head),
      let right = parseGroups(tail)
    else { return nil }
    let missing = 16 - left.count - right.count
    guard gap == nil ? missing == 0 : missing >= 2 else { return nil }
    return left + [UInt8](repeating: 0, count: missing) + right
  }

  private static func parseGroups(_ text: Substring) -> [UInt8]? {
    guard !text.isEmpty else { return [] }
    var bytes: [UInt8] = []
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    for (position, part) in parts.enumerated() {
      if part.contains("."), position == parts.count - 1 {
        guard let four = parseIPv4(part) else { return nil }
        bytes += four
      } else {
        guard (1...4).contains(part.count), part.allSatisfy(\.isHexDigit),
          let group = UInt16(part, radix: 16)
        else { return nil }
        bytes += [UInt8(group >> 8), UInt8(group & 0xFF)]
      }
    }
    return bytes
  }
}

/// An IP network: a base address and a prefix length.
package struct CIDR: Hashable, Sendable, CustomStringConvertible {
  package let base: IPAddress
  package let length: Int
  package let description: String

  /// Private (RFC 1918, RFC 4193), shared (RFC 6598), loopback and link-local networks.
  package static let localNetworks: [CIDR] = [
    "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7", "100.64.0.0/10", "127.0.0.0/8",
    "::1/128", "169.254.0.0/16", "fe80::/10",
  ].compactMap { (text: String) in CIDR(text) }

  package init?(_ text: some StringProtocol) {
    let halves = text.split(separator: "/", omittingEmptySubsequences: false)
    guard halves.count == 2, let base = IPAddress(halves[0]), halves[1].allSatisfy(\.isASCIIDigit),
      let length = Int(halves[1]), length <= base.bytes.count * 8
    else { return nil }
    self.base = base
    self.length = length
    description = String(text)
  }

  /// Parses a network, or a single address as a /32 or /128 network.
  package init?(addressOrNetwork text: some StringProtocol) {
    self.init(text.contains("/") ? String(text) : "\(text)/\(text.contains(":") ? 128 : 32)")
  }

  package func contains(_ address: IPAddress) -> Bool {
    guard address.bytes.count == base.bytes.count else { return false }
    return (0..<length).allSatisfy { bit in
      let mask = UInt8(0x80) >> UInt8(bit % 8)
      return address.bytes[bit / 8] & mask == base.bytes[bit / 8] & mask
    }
  }

  /// Returns whether the two networks have any address in common.
  package func overlaps(_ other: CIDR) -> Bool {
    length <= other.length ? contains(other.base) : other.contains(base)
  }
}

/// Returns whether an address or a lower-case DNS name cannot be reached from the internet.
package func isPrivateHost(_ host: String) -> Bool {
  if let address = IPAddress(host) { return !address.isPublic }
  let domains = [".local", ".localhost", ".lan", ".internal", ".home.arpa", ".svc"]
  return !host.contains(".") || domains.contains { host.hasSuffix($0) }
}

extension Unicode.Scalar {
  fileprivate var isASCIIDigit: Bool { ("0"..."9").contains(self) }
}
