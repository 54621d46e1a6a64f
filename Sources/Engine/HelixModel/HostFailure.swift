/// The reason that a host which responds cannot be used.
package enum HostFailure: DiagnosticKind {
  /// The key of the host or its jump host is not trusted.
  case untrustedKey
  /// sudo refused the password, on this host or on another one.
  case sudoPasswordRefused
  /// Host key verification, login or sudo failed for another reason.
  case accessDenied
  /// The host started to read its facts, but timed out.
  case slow

  /// Whether a retry in the same run cannot help.
  package var isPermanent: Bool { self == .untrustedKey || self == .sudoPasswordRefused }
}

extension Diagnostic {
  package var hostFailure: HostFailure? { kind as? HostFailure }
  /// Whether the host responded, so that no fix may treat it as lost.
  package var isHostUp: Bool { hostFailure != nil }
  package var isSlowHost: Bool { hostFailure == .slow }
  package var isAccessDenied: Bool { isHostUp && !isSlowHost }
}
