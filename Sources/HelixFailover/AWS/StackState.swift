import HelixModel
import HelixPlan

/// What CloudFormation has of a stack, and what a template would change in it.
enum StackState: Sendable, Hashable {
  case absent
  /// Its creation has failed, and nothing is left in it.
  case failed
  case current
  case changed([PlannedChange])
  /// CloudFormation would refuse the change: its reason.
  case impossible(String)
  /// It is being changed, or needs a person: CloudFormation's own word.
  case unavailable(String)

  struct PlannedChange: Sendable, Hashable {
    /// The resource's name in the template.
    var resource: String
    var type: String
    /// `Add`, `Modify` or `Remove`.
    var action: String
    /// Whether the resource is replaced by a new one.
    var isReplaced: Bool

    /// Reads a ResourceChange of CloudFormation's API.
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

  /// Reads the stack; where the template differs from its own, a change set tells what would happen,
  /// and is deleted again.
  static func fact(_ template: StackTemplate, region: String) -> Fact<StackState> {
    Fact<StackState>(
      "aws-stack:\(template.name)",
      command: renderScript(
        PackageResources.aws_stack_fact_sh, ["name": template.name, "template": template.text],
        using: [.awsCLI(region: region)]), parse: parse, summary: \.description)
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> StackState {
    let answers = try AWSCommand.answers(answer, count: 1)
    switch answers[0].text {
    case nil: throw Diagnostic("CloudFormation's answer cannot be read")
    case "absent", "REVIEW_IN_PROGRESS": return .absent
    case "ROLLBACK_COMPLETE", "CREATE_FAILED": return .failed
    case let status? where status.hasSuffix("_FAILED") || status.hasSuffix("_IN_PROGRESS"):
      return .unavailable(status)
    default: break
    }
    let changes = (answers.last?.list ?? []).compactMap(\.mapping).compactMap(PlannedChange.init)
    if let why = answers.last?.mapping?["impossible"]?.text { return .impossible(why) }
    // Its own template is the same; or a comment or a description differs, which changes nothing.
    return changes.isEmpty ? .current : .changed(changes)
  }
}

extension StackState: CustomStringConvertible {
  var description: String {
    switch self {
    case .absent: "absent"
    case .failed: "not created"
    case .current: "current"
    case .changed(let changes):
      changes.map { "\($0.action) \($0.resource)" }.joined(separator: ", ")
    case .impossible: "cannot be changed"
    case .unavailable(let status): status
    }
  }
}
