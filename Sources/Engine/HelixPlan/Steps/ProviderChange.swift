/// A change that is made through the API of a provider, such as a cloud.
///
/// A feature defines the type, and the application layer registers a handler for it.
package protocol ProviderChange: Hashable, Sendable, Codable {
  /// The provider's name, which is the instruction's key in saved plans.
  static var provider: String { get }
  /// A description of the change, for events and errors.
  var summary: String { get }
}

/// A type-erased `ProviderChange`.
package struct AnyProviderChange: Hashable, Sendable {
  package let base: any ProviderChange

  package init(_ base: some ProviderChange) { self.base = base }

  package var provider: String { type(of: base).provider }

  package static func == (left: Self, right: Self) -> Bool {
    AnyHashable(left.base) == AnyHashable(right.base)
  }

  package func hash(into hasher: inout Hasher) { base.hash(into: &hasher) }
}

extension AnyProviderChange {
  /// Returns the decoder `userInfo` needed to decode changes of the given types.
  package static func userInfo(
    accepting types: [any ProviderChange.Type]
  ) -> [CodingUserInfoKey: any Sendable] {
    typesKey.map { [$0: types] } ?? [:]
  }

  private static let typesKey = CodingUserInfoKey(rawValue: "provider changes")

  /// Decodes a change; returns nil if the decoder knows no type for the provider.
  init?(provider: String, from decoder: any Decoder) throws {
    let types = Self.typesKey.flatMap { decoder.userInfo[$0] } as? [any ProviderChange.Type] ?? []
    guard let type = types.first(where: { $0.provider == provider }) else { return nil }
    base = try type.init(from: decoder)
  }
}
