import HelixModel
import HelixPlan

/// The reason that the API rejects an apply, parsed from the response to a dry run.
struct ApplyFailure {
  let object: ClusterObject
  let live: Mapping?
  let message: String
  /// The server whose API returned the message.
  let server: HostName

  /// Another field manager and the conflicting fields that it owns.
  struct Conflict: Hashable {
    var manager: String
    var fields: [String]
  }

  var outcome: ComparisonOutcome {
    if message.contains("failed calling webhook") { return .deferred(unreachableWebhookDiagnostic) }
    if isTransient { return .deferred(dryRunFailureDiagnostic) }
    if message.contains("because it is being terminated") {
      return .deferred(terminatingNamespaceDiagnostic)
    }
    if let conflictDiagnostic { return .refused(conflictDiagnostic) }
    if message.contains("does not support dry run") { return .refused(dryRunUnsupportedDiagnostic) }
    if Self.immutableMessages.contains(where: { message.contains($0) }) {
      return .refused(immutableFieldError)
    }
    return .refused(genericRejectionDiagnostic)
  }

  /// The error messages that Kubernetes v1.29 and v1.34 return for a change to an immutable field.
  ///
  /// The API has no reason code for this error.
  private static let immutableMessages = [
    "immutable", "cannot change roleRef",
    "pod updates may not change fields", "may not change once set",
    "may not be changed in an update", ": Forbidden: updates to ",
  ]

  /// Whether the request failed before the API validated the object.
  private var isTransient: Bool {
    let errorLines = message.split(separator: "\n").filter { !$0.hasPrefix("Warning:") }
    return errorLines.isEmpty
      || Self.transientErrors.contains { text in errorLines.contains { $0.contains(text) } }
  }

  private static let transientErrors = [
    "Unable to connect to the server", "The connection to the server ", "(InternalError)",
    "(ServiceUnavailable)", "(Timeout)", "(ServerTimeout)", "(TooManyRequests)", "etcdserver: ",
    "context deadline exceeded", "i/o timeout", "TLS handshake timeout", "unexpected EOF",
    "connection reset by peer", "connection refused", "Client.Timeout", "kubectl timed out",
  ]

  /// The API's message without kubectl's warnings and advice.
  private var details: String {
    let lines = message.split(separator: "\n").map(String.init)
    let end = lines.firstIndex { $0.hasPrefix("Please review the fields above") } ?? lines.endIndex
    // Drop the diff of internal structures that the API appends for Pods and volume claims.
    let errorLines = lines[..<end].filter { !$0.hasPrefix("Warning:") }.prefix { line in
      !line.hasPrefix("@@ ") && !(line.first?.isWhitespace == true && line.hasSuffix("Spec{"))
    }
    return errorLines.isEmpty
      ? "no error message was returned"
      : errorLines.map { Self.abbreviatingLongValues($0[...]) }.joined(separator: "; ")
  }

  /// Replaces long Go or JSON structures after "Invalid value" with an ellipsis.
  private static func abbreviatingLongValues(_ line: Substring) -> String {
    guard let mark = line.firstRange(of: "Invalid value: ") else { return String(line) }
    let rest = line[mark.upperBound...]
    var (length, depth, isQuoted, isEscaped) = (0, 0, false, false)
    for scalar in rest.unicodeScalars {
      if isQuoted {
        isQuoted = isEscaped || scalar != "\""
        isEscaped = !isEscaped && scalar == "\\"
      } else if scalar == ":", depth == 0 {
        break
      } else {
        isQuoted = scalar == "\""
        depth += "{[".contains(scalar) ? 1 : "}]".contains(scalar) ? -1 : 0
      }
      length += 1
    }
    let value = length > 100 && rest.first != "\"" ? "…" : String(rest.prefix(length))
    return String(line[..<mark.upperBound]) + value + abbreviatingLongValues(rest.dropFirst(length))
  }
}

// MARK: - Conflicts

extension ApplyFailure {
  /// The conflicts by field manager, in the order that the API reports them.
  var conflicts: [Conflict] {
    var found: [Conflict] = []
    for line in message.split(separator: "\n") {
      if let (manager, rest) = Self.parseManager(in: line) {
        let field = rest.firstRange(of: ": .").map {
          String(rest[rest.index(after: $0.lowerBound)...])
        }
        found.append(Conflict(manager: manager, fields: []))
        if let field { found[found.count - 1].fields.append(Self.fieldPath(field)) }
      } else if line.hasPrefix("- ."), !found.isEmpty {
        found[found.count - 1].fields.append(Self.fieldPath(String(line.dropFirst(2))))
      }
    }
    return found
  }

  private static func parseManager(in line: Substring) -> (name: String, rest: Substring)? {
    for mark in ["conflict with \"", "conflicts with \""] {
      guard let begin = line.firstRange(of: mark) else { continue }
      let name = line[begin.upperBound...].prefix { $0 != "\"" }
      return (String(name), line[name.endIndex...])
    }
    return nil
  }

  /// Converts ` .spec.replicas` to `spec.replicas`.
  private static func fieldPath(_ field: String) -> String {
    String(field.drop { $0 == " " || $0 == "." })
  }

  private var conflictDiagnostic: Diagnostic? {
    let conflicts = conflicts
    guard message.contains("Apply failed with"), !conflicts.isEmpty else { return nil }
    let managers = Array(Set(conflicts.map(\.manager))).sorted().joined(separator: ", ")
    let descriptions = conflicts.map { conflict in
      "\(conflict.manager) manages \(conflict.fields.joined(separator: ", "))"
    }
    return Diagnostic(
      "\(object.title) has field conflicts with \(managers)",
      reason: descriptions.joined(separator: "; "),
      remedy: "remove the fields from the manifest, or take ownership with the annotation"
        + " helix.infra/force-conflicts: \"true\"", at: .source(object.manifest.location))
  }
}

// MARK: - Other refusals

extension ApplyFailure {
  private var immutableFieldError: Diagnostic {
    let namespaceFlag = object.manifest.namespace.map { "-n \(shellQuoted($0)) " } ?? ""
    let group = object.manifest.group
    let word = object.manifest.kind.lowercased() + (group.isEmpty ? "" : ".\(group)")
    let loss = deletionRisk.map { ", which \($0)," } ?? ""
    return Diagnostic(
      "cannot change an immutable field of \(object.title)", reason: details,
      remedy: "rename the object, or delete the existing one\(loss) and retry:"
        + " \(.kubectl("\(namespaceFlag)delete \(word) \(shellQuoted(object.manifest.name))", on: server))",
      at: .source(object.manifest.location))
  }

  private var deletionRisk: String? {
    let group = object.manifest.group
    let retention = live?["spec"]?.mapping?["persistentVolumeClaimRetentionPolicy"]?.mapping
    switch (group, object.manifest.kind) {
    case ("", "PersistentVolume"), ("", "PersistentVolumeClaim"):
      return "can delete the volume's data"
    case ("apps", "StatefulSet") where retention?["whenDeleted"]?.text == "Delete":
      return "deletes its volume claims and their data"
    case ("apiextensions.k8s.io", "CustomResourceDefinition"):
      return "deletes all objects of its kind"
    default:
      let isBuiltIn = !group.contains(".") || Self.builtInGroups.contains(group)
      return isBuiltIn ? nil : "can make its controller delete data"
    }
  }

  /// The built-in API groups under `k8s.io`.
  ///
  /// Other `k8s.io` groups belong to custom resources, such as VolumeSnapshots.
  private static let builtInGroups = [
    "admissionregistration", "apiregistration", "certificates", "coordination", "discovery",
    "flowcontrol.apiserver", "networking", "node", "rbac.authorization", "resource", "scheduling",
    "storage",
  ].map { "\($0).k8s.io" }

  private var dryRunUnsupportedDiagnostic: Diagnostic {
    Diagnostic(
      "cannot determine what applying \(object.title) would change",
      reason: "an admission webhook does not support dry runs: \(details)",
      remedy: "set sideEffects: None in the webhook, or apply the object by other means",
      at: .source(object.manifest.location))
  }

  private var unreachableWebhookDiagnostic: Diagnostic {
    Diagnostic(
      "an admission webhook for \(object.title) is unreachable", reason: details,
      remedy: "fix the webhook's pods, then run \(.resume); other objects are still applied",
      at: .resource(object.address))
  }

  private var dryRunFailureDiagnostic: Diagnostic {
    Diagnostic(
      "the server-side dry run of \(object.title) failed", reason: details,
      remedy:
        "run plan again when the API server is ready; to check it: \(.status)",
      at: .resource(object.address))
  }

  /// The diagnostic for a rejected object whose CRD is updated in the same run.
  var pendingCRDDiagnostic: Diagnostic {
    Diagnostic(
      "cannot validate \(object.title) until its CRD is updated", reason: details,
      remedy: "apply this plan, which updates the CRD, then run \(.apply)",
      at: .resource(object.address))
  }

  private var terminatingNamespaceDiagnostic: Diagnostic {
    Diagnostic(
      "the namespace of \(object.title) is being deleted", reason: details,
      remedy: "wait for the deletion to finish, then run \(.resume)", at: .resource(object.address)
    )
  }

  private var genericRejectionDiagnostic: Diagnostic {
    Diagnostic(
      "the API server rejected \(object.title)", reason: details,
      remedy: "correct the manifest", at: .source(object.manifest.location))
  }
}
