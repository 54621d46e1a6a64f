import HelixModel
package import HelixPlan

/// The state of a CloudFormation stack relative to a template.
package enum StackState: Sendable, Hashable {
  case absent
  /// Creation failed, and the stack is empty.
  case failed
  case current
  case changed([PlannedChange])
  /// CloudFormation would reject the change, for the given reason.
  case impossible(String)
  /// An operation is in progress, or the stack needs manual repair; the value is its CloudFormation status.
  case unavailable(String)

  package struct PlannedChange: Sendable, Hashable {
    /// The resource's name in the template.
    package var resource: String
    var type: String
    /// `Add`, `Modify` or `Remove`.
    var action: String
    /// Whether the resource is replaced by a new one.
    var isReplaced: Bool

    /// Parses a `ResourceChange` object from the CloudFormation API.
    init?(_ change: Mapping) {
      guard let resource = change["LogicalResourceId"]?.text,
        let type = change["ResourceType"]?.text, let action = change["Action"]?.text
      else { return nil }
      self.resource = resource
      self.type = type
      self.action = action
      isReplaced = change["Replacement"]?.text == "True"
    }
  }

  /// Returns the fact that reads the stack's state.
  ///
  /// If the deployed template differs, the fact previews the update with a temporary change set. A stack whose
  /// ports a drill has restricted is compared with `drillVariant`, if that is set.
  package static func fact(
    _ template: StackTemplate, drillVariant: StackTemplate? = nil, region: String
  )
    -> Fact<StackState>
  {
    let variant: String = drillVariant?.text ?? ""
    return Fact<StackState>(
      "aws-stack:\(template.name)",
      command: .awsStackFact(
        name: template.name, template: template.text, drillVariant: variant,
        drillMarker: TargetTemplate.drillRuleDescription, awsCLI: .awsCLI(region: region)),
      parse: parse, summary: \.description)
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> StackState {
    let answers = try AWSCommand.parseResponses(answer, count: 1)
    switch answers[0].text {
    case nil: throw Diagnostic("cannot parse the response from CloudFormation")
    case "absent", "REVIEW_IN_PROGRESS": return .absent
    case "ROLLBACK_COMPLETE", "CREATE_FAILED": return .failed
    case let status? where status.hasSuffix("_FAILED") || status.hasSuffix("_IN_PROGRESS"):
      return .unavailable(status)
    default: break
    }
    let changes = (answers.last?.list ?? []).compactMap(\.mapping).compactMap(PlannedChange.init)
    if let why = answers.last?.mapping?["impossible"]?.text { return .impossible(why) }
    // An empty change set means that the template is identical, or differs only in a comment or description.
    return changes.isEmpty ? .current : .changed(changes)
  }
}

extension StackState: CustomStringConvertible {
  package var description: String {
    switch self {
    case .absent: "absent"
    case .failed: "creation failed"
    case .current: "current"
    case .changed(let changes):
      changes.map { "\($0.action) \($0.resource)" }.joined(separator: ", ")
    case .impossible: "cannot be updated"
    case .unavailable(let status): status
    }
  }
}
