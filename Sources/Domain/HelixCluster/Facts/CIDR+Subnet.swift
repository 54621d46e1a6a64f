package import HelixModel

extension CIDR {
  /// The CIDR with its host bits cleared, which stays the same after a new DHCP lease in the subnet.
  package var subnet: String {
    let bytes = base.bytes.enumerated().map { index, byte in
      byte & ~(UInt8.max >> min(max(length - index * 8, 0), 8))
    }
    guard base.family == .ipv6 else {
      return bytes.map { String($0) }.joined(separator: ".") + "/\(length)"
    }
    var groups = stride(from: 0, to: 16, by: 2).map { Int(bytes[$0]) << 8 | Int(bytes[$0 + 1]) }
    while groups.last == 0 { groups.removeLast() }
    return groups.map { String($0, radix: 16) }.joined(separator: ":")
      + (groups.count < 8 ? "::" : "") + "/\(length)"
  }
}
