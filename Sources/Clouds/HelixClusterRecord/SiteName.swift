package import HelixSpec

/// The name of the primary site or of a failover target.
///
/// The name is encoded as a plain string, even when it is a dictionary key.
package struct SiteName: Hashable, Sendable, Codable, CodingKeyRepresentable, RawRepresentable {
  /// The primary site.
  package static let home = SiteName("home")

  package let rawValue: String

  package init(rawValue: String) { self.rawValue = rawValue }
  package init(_ text: String) { rawValue = text }
}

extension SiteName: Comparable, CustomStringConvertible, ExpressibleByStringLiteral {
  package init(stringLiteral value: String) { rawValue = value }

  package static func < (left: SiteName, right: SiteName) -> Bool { left.rawValue < right.rawValue }

  package var description: String { rawValue }
}

extension Sequence<SiteName> {
  package func joined(separator: String) -> String { map(\.rawValue).joined(separator: separator) }
}

extension AWSSpec.Target {
  package var site: SiteName { SiteName(name.value) }
}

extension Inventory {
  /// The targets that can be the active site.
  package var siteTargets: [AWSSpec.Target] { (aws?.targets ?? []).filter(\.isSite) }
}
