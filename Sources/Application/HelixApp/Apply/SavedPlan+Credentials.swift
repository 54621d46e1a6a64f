import FoundationEssentials
import HelixModel
package import HelixPlan
package import HelixSecrets

/// Keeps the credentials of `-e` out of a saved plan; `apply` gets them again, and compares their fingerprints.
extension SavedPlan {
  package init(_ plan: Plan, of project: Project, key: KeyedFingerprinter) {
    var request: PlanRequest = project.request
    request.extraVariables = project.extraVariables.publicArguments
    self.init(
      request: request, sources: project.sources, hosts: project.hosts, plan: plan, key: key)
    let fingerprints: [String: String] = Self.fingerprints(of: project, key)
    credentials = fingerprints.isEmpty ? nil : fingerprints
  }

  private static func fingerprints(of project: Project, _ key: KeyedFingerprinter) -> [String:
    String]
  {
    let pairs = project.extraVariables.credentials.entries.map {
      (entry: Mapping.Entry) -> (String, String) in
      (entry.key, key.fingerprint(ofValue: Array(JSONText.write(entry.value.value).utf8)))
    }
    return Dictionary(pairs) { first, _ in first }
  }

  /// Returns the plan's request with the `-e` arguments of `apply`, which must set exactly the omitted variables.
  func request(adding given: PlanRequest) throws -> PlanRequest {
    let variables: Mapping = try given.extraVariables.reduce(Mapping()) {
      $0.merging(try ExtraVariables.read($1, reader: DiskSourceReader()))
    }
    let needed: [String] = (credentials ?? [:]).keys.sorted()
    let others: [String] = variables.keys.filter { !needed.contains($0) }
    guard others.isEmpty else {
      throw Failure(
        .invalidInput,
        Diagnostic(
          "cannot set \(others.joined(separator: ", ")) with -e for a saved plan",
          reason: "a saved plan has the variables that it was created with, apart from credentials",
          remedy: "remove these variables, or create a new plan with them"))
    }
    let missing: [String] = needed.filter { variables[$0] == nil }
    guard missing.isEmpty else {
      throw Failure(
        .invalidInput,
        Diagnostic(
          "the saved plan needs -e for \(missing.joined(separator: ", "))",
          reason: "a saved plan does not store the credentials that it was created with",
          remedy: "add \(missing.map { "-e \($0)=VALUE" }.joined(separator: " ")), or -e @FILE"))
    }
    var complete: PlanRequest = request
    if !needed.isEmpty {
      complete.extraVariables.append(try ExtraVariables.argument(for: variables))
    }
    return complete
  }

  func refuseChangedCredentials(of project: Project, key: KeyedFingerprinter) throws {
    let now: [String: String] = Self.fingerprints(of: project, key)
    let changed: [String] = (credentials ?? [:]).filter { now[$0.key] != $0.value }.keys.sorted()
    guard !changed.isEmpty else { return }
    throw Failure(
      .refused,
      keyMismatchError(now: key)
        ?? Diagnostic(
          "the saved plan was created with another value of \(changed.joined(separator: ", "))",
          remedy: "pass the same value with -e, or run \(.plan) with the new one"))
  }
}
