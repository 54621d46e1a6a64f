package import HelixModel

/// A namespace in which templates look up names, such as a host's variables or `hostvars`.
package protocol VariableScope: Sendable {
  /// An identifier that distinguishes scopes with the same names, such as the variables of two hosts.
  var identity: String { get }
  /// Looks up a name; returns nil if it is undefined.
  func member(_ name: String) -> Member?
  /// All defined names, for spelling suggestions.
  var memberNames: [String] { get }
  /// The names whose values are identical in all of a renderer's scopes.
  var sharedNames: Set<String> { get }
  /// An undecrypted variable file that may define any name missing from the scope.
  var undecryptedFile: String? { get }
}

extension VariableScope {
  package var sharedNames: Set<String> { [] }
  package var undecryptedFile: String? { nil }
}

/// The result of looking up a name in a scope.
package enum Member: Sendable {
  /// A value that needs no rendering.
  case value(Value)
  /// An unrendered value, whose templates are rendered in the same scope on access.
  case unrendered(YAMLNode)
  case scope(any VariableScope)
  /// A name that only Ansible can resolve; using it is an error, even with `default`.
  case refused(reason: String, remedy: Remedy)
  /// A name whose use cancels a speculative rendering.
  ///
  /// The error has no location, because finding one rereads the source file.
  case unavailable
}
