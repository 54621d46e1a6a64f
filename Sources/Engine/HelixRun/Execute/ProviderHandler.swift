package import HelixModel
package import HelixPlan

/// Applies the changes of one provider.
package struct ProviderHandler: Sendable {
  /// Resolves the secrets and apply-time values in a template.
  ///
  /// Error messages refer to the template by `name`.
  package typealias TemplateResolver =
    @Sendable (_ text: TemplateText, _ name: String) async throws ->
    SecretValue

  let provider: String
  let apply: @Sendable (any ProviderChange, TemplateResolver) async throws -> Void

  package init<Change: ProviderChange>(
    for _: Change.Type, apply: @escaping @Sendable (Change, TemplateResolver) async throws -> Void
  ) {
    provider = Change.provider
    self.apply = { change, fill in
      guard let change = change as? Change else {
        throw Diagnostic(
          "the provider \(Change.provider) is used by two types of changes",
          remedy: "report this as a bug in helix-infra")
      }
      try await apply(change, fill)
    }
  }
}
