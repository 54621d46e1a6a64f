import HelixModel
import HelixPlan

/// A CloudFormation stack that is kept in sync with its template.
struct CloudStack: Resource {
  static let kind = "stack"
  private static let instancesInUseRemedy: Remedy =
    "revert the change in aws.yaml, or wait until the cluster is back at its primary site, then"
    + " run \(.resume); to list instances that a failback has kept, run: \(.failoverStatus)"

  var template: StackTemplate
  /// The template of the EC2 target that owns the stack, or nil for any other stack.
  var ec2Template: TargetTemplate?
  let region: String
  let account: Located<String>?
  /// The cluster that owns the stack, as recorded in its tag.
  let cluster: String
  let location: SourceLocation?
  /// The fact that reads whether the stack's ECS services or EKS node groups are running; nil if the stack has none.
  var isScaledUp: Fact<Bool>?
  /// The template to use instead if a drill has restricted the stack's ports; nil to deploy `template` regardless.
  var drillVariant: StackTemplate?
  /// The fact that warns about the Kubernetes version of an EKS target; nil for any other stack.
  var versionSupport: Fact<Diagnostic?>?

  var address: ResourceAddress {
    ResourceAddress(.provider("aws"), kind: Self.kind, name: template.name)
  }
  private var state: Fact<StackState> {
    StackState.fact(template, drillVariant: drillVariant, region: region)
  }
  private var accountFact: Fact<String> { AWSAccount.fact(region: region) }
  private var usage: Fact<[StackUsage]> { StackUsage.fact(cluster: cluster, region: region) }
  var requiredFacts: [FactQuery] {
    var common = [
      FactQuery(accountFact, on: .aws), FactQuery(state, on: .aws), FactQuery(usage, on: .aws),
    ]
    if let versionSupport { common.append(FactQuery(versionSupport, on: .aws)) }
    return common
      + (ec2Template.map { [FactQuery(TargetMachines.fact($0), on: .aws)] } ?? [])
      + (isScaledUp.map { [FactQuery($0, on: .aws)] } ?? [])
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let why = AWSAccount.mismatchError(try facts.read(accountFact, on: .aws), wanted: account) {
      return .refused(why)
    }
    if let ec2Template, case .changed(let changes) = try facts.read(state, on: .aws) {
      // Defer an update that would shrink a group. Shrinking also terminates stopped machines, whose disks may hold the
      // cluster's data.
      let sizes = try facts.read(TargetMachines.fact(ec2Template), on: .aws).countsByRole
      let (servers, agents) = (ec2Template.target.servers, ec2Template.target.agents)
      let elastic =
        try facts.read(usage, on: .aws).first { $0.name == template.name }?.elasticMachines ?? 0
      let shrinksElastic = ec2Template.target.autoscale.map { elastic > $0.upperBound } ?? false
      if sizes[.server, default: 0] > servers || sizes[.agent, default: 0] > agents
        || shrinksElastic
      {
        return .deferred(
          Diagnostic(
            "cannot update stack \(template.name): it has more instances than aws.yaml specifies",
            reason: "shrinking its Auto Scaling groups would terminate instances",
            remedy: Self.instancesInUseRemedy))
      }
      if !sizes.isEmpty,
        changes.contains(where: { $0.resource == "ServerProfile" && $0.action != "Modify" })
      {
        return .deferred(
          Diagnostic(
            "cannot add or remove autoscale while stack \(template.name) has instances",
            reason: "running servers keep the IAM role that they were started with",
            remedy: "revert that change in aws.yaml until the cluster is back at its primary site"))
      }
    }
    switch try facts.read(state, on: .aws) {
    case .current: return .unchanged(reason: "stack matches its template")
    case .absent, .failed:
      let billed = IdleCosts.summary(of: template.resources.map(\.type)) ?? "nothing"
      var creation = change(
        .create, "stack does not exist",
        template.resources.map { FieldChange($0.name, after: shortTypeName($0.type)) })
      creation.fields.insert(FieldChange("billed while idle", note: billed), at: 0)
      creation.warnings = versionWarnings(&facts)
      return .change(creation)
    case .changed(let changes):
      let resized = changes.filter {
        $0.action != "Add" && ["AWS::ECS::Service", "AWS::EKS::Nodegroup"].contains($0.type)
      }
      if let isScaledUp, !resized.isEmpty, try facts.read(isScaledUp, on: .aws) {
        return .deferred(
          Diagnostic(
            "cannot update stack \(template.name) while its target is in use",
            reason:
              "CloudFormation would scale \(resized.map(\.resource).joined(separator: ", ")) to 0",
            remedy: "after the failback, run \(.resume)"))
      }
      if let why = try terminationError(changes, &facts) { return .deferred(why) }
      let replaced = changes.filter(\.isReplaced).map(\.resource)
      var update = change(.update, "template has changed", changes.map(fieldChange))
      update.disruption =
        replaced.isEmpty ? nil : "replaces \(replaced.joined(separator: ", "))"
      if let billed = IdleCosts.summary(of: changes.filter { $0.action == "Add" }.map(\.type)) {
        update.fields.insert(FieldChange("also billed while idle", note: billed), at: 0)
      }
      if let ec2Template,
        changes.contains(where: { $0.resource == "AgentRole" && $0.action == "Add" }),
        try facts.read(TargetMachines.fact(ec2Template), on: .aws).countsByRole[.agent] ?? 0 > 0
      {
        update.fields.append(
          FieldChange(
            "existing agents",
            note: "keep the servers' role and its bucket until they are recreated"))
      }
      if changes.contains(where: { $0.type == "AWS::EKS::Cluster" }) {
        update.warnings = versionWarnings(&facts)
      }
      return .change(update)
    case .impossible(let why):
      return .refused(
        Diagnostic(
          "CloudFormation would reject the update of stack \(template.name)", reason: why,
          remedy: "correct the reported setting in aws.yaml", at: location.map { .source($0) }))
    case .unavailable(let status):
      return .refused(
        Diagnostic(
          "cannot update stack \(template.name) in its current state",
          reason: "the stack status is \(status)",
          remedy: status.hasSuffix("_IN_PROGRESS")
            ? "wait for the CloudFormation operation to finish, then run \(.resume)"
            : "check the stack's events in the CloudFormation console"))
    }
  }

  private func versionWarnings(_ facts: inout FactReader) -> [Diagnostic] {
    // Ignore errors, so that an older CLI or a missing permission does not fail the plan.
    guard let versionSupport, let warning = try? facts.read(versionSupport, on: .aws) else {
      return []
    }
    return [warning]
  }

  /// Returns an error if the update would delete instances or tasks, for example after a change of `platform`.
  private func terminationError(
    _ changes: [StackState.PlannedChange], _ facts: inout FactReader
  ) throws(Diagnostic) -> Diagnostic? {
    let deleted: [String] = changes.filter(\.deletesMachines).map(\.resource)
    guard !deleted.isEmpty else { return nil }
    let stacks = try facts.read(usage, on: .aws)
    guard stacks.contains(where: { $0.name == template.name && $0.machines > 0 }) else {
      return nil
    }
    return Diagnostic(
      "cannot update stack \(template.name) while it has instances or ECS tasks",
      reason:
        "CloudFormation would terminate them when it deletes \(deleted.joined(separator: ", "))",
      remedy: Self.instancesInUseRemedy)
  }

  private func fieldChange(_ change: StackState.PlannedChange) -> FieldChange {
    switch change.action {
    case "Add": FieldChange(change.resource, after: shortTypeName(change.type))
    case "Remove": FieldChange(change.resource, before: shortTypeName(change.type))
    default:
      FieldChange(
        change.resource, before: shortTypeName(change.type),
        after: change.isReplaced ? "replaced" : "updated")
    }
  }

  /// Shortens a type name for display: `AWS::EC2::VPC` becomes `EC2 VPC`.
  private func shortTypeName(_ type: String) -> String {
    type.replacing("AWS::", with: "").replacing("::", with: " ")
  }

  private func change(
    _ action: Action, _ reason: String, _ fields: [FieldChange]
  ) -> ResourceChange {
    ResourceChange(
      action, fields: fields, reason: reason,
      steps: [
        step(
          "deploy", "deploy CloudFormation stack \(template.name)", on: .aws,
          [
            .feed(
              StdinScript(
                "deploy the template", script: deployScript, input: TemplateText(template.text)))
          ], timeout: 3600)
      ])
  }

  private var deployScript: String {
    let variant: String = drillVariant?.text ?? ""
    return renderScript(
      .awsDeployStack(
        stack: template.name, cluster: cluster, drillVariant: variant,
        drillMarker: TargetTemplate.drillRuleDescription, awsCLI: .awsCLI(region: region)))
  }
}

/// The stacks of targets that were removed from aws.yaml.
struct RemovedTargetStacks: Resource {
  let region: String
  let account: Located<String>?
  let cluster: String
  /// The names of the stacks to keep.
  let declared: [String]

  var address: ResourceAddress {
    ResourceAddress(.provider("aws"), kind: "former-stacks", name: region)
  }
  private var accountFact: Fact<String> { AWSAccount.fact(region: region) }
  var requiredFacts: [FactQuery] { [FactQuery(accountFact, on: .aws), FactQuery(fact, on: .aws)] }

  private var fact: Fact<[StackUsage]> { StackUsage.fact(cluster: cluster, region: region) }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let why = AWSAccount.mismatchError(try facts.read(accountFact, on: .aws), wanted: account) {
      return .refused(why)
    }
    let former = try facts.read(fact, on: .aws).filter { $0.isOwned && !declared.contains($0.name) }
    if let busy = former.first(where: { $0.machines > 0 }) {
      return .refused(
        Diagnostic(
          "cannot delete stack \(busy.name): its target was removed from aws.yaml, but"
            + " it still has instances or ECS tasks",
          reason: "they may be serving traffic, or have disks that a failback has kept",
          remedy:
            "add the target to aws.yaml again, then fail back from it or scale its services to"
            + " 0; to list kept instances, then run: \(.failoverStatus)"))
    }
    guard !former.isEmpty else { return .unchanged(reason: "no stacks to delete") }
    return .change(
      ResourceChange(
        .delete, fields: former.map { FieldChange($0.name, before: "CloudFormation stack") },
        reason: "targets were removed from aws.yaml",
        disruption: "deletes all resources in these stacks",
        steps: former.map { stack in
          step(
            "delete-\(stack.name)", "delete CloudFormation stack \(stack.name)", on: .aws,
            run: renderScript(
              """
              \(ScriptLibrary.awsCLI(region: region))
              aws cloudformation delete-stack --stack-name \(stack.name)
              aws cloudformation wait stack-delete-complete --stack-name \(stack.name)
              """), timeout: 3600)
        }))
  }
}
