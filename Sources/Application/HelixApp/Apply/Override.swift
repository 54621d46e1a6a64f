/// A safety check that the user has waived with an explicit option.
package enum Override: Hashable, Sendable {
  /// An unattended run may delete data.
  case dataLoss
  /// A checkout may undo runs whose changes it never received.
  case outdatedCheckout
  /// A removal needs no proof that the hosts are this project's cluster.
  case token
}
