package import HelixModel
package import HelixPlan

/// A resource that starts, stops or terminates the machines in one of a target's Auto Scaling groups.
package struct MachineGroup: Resource {
  /// The desired state of the group's machines.
  enum Purpose: Sendable, Hashable {
    /// The given number of machines are running.
    case run(Int)
    /// The machines are stopped and keep their disks while another site is active.
    case stop
    case terminate
  }

  package let name: String
  package let region: String
  package let account: Located<String>?
  let desiredState: Purpose
  /// The resources that must be applied first, such as the stack that contains the group.
  let after: [ResourceAddress]
  package let location: SourceLocation?
  var isServerGroup = false

  package var address: ResourceAddress {
    ResourceAddress(.provider("aws"), kind: "group", name: name)
  }
  private var accountFact: Fact<String> { AWSAccount.fact(region: region) }
  package var dependencies: [Dependency] { Dependency.on(after) }
  package var requiredFacts: [FactQuery] {
    [FactQuery(accountFact, on: .aws), FactQuery(groupStateFact, on: .aws)]
  }

  /// Returns the `describe-instances` arguments that list the group's machines.
  ///
  /// `states` is a comma-separated list of the instance states to include.
  private func describeInstancesArguments(_ states: String, _ query: String) -> String {
    "ec2 describe-instances --filters Name=tag:aws:autoscaling:groupName,Values=\(name)"
      + " Name=instance-state-name,Values=\(states) --query '\(query)'"
  }

  /// The fact that reads the group's desired capacity and machine states; its value is nil if the group does not exist.
  private var groupStateFact: Fact<Machines?> {
    Fact<Machines?>(
      "aws-group:\(name)",
      command: """
        \(ScriptLibrary.awsCLI(region: region))
        helix_aws autoscaling describe-auto-scaling-groups --auto-scaling-group-names \(name) \\
          --query "AutoScalingGroups[].[DesiredCapacity, Instances[?LifecycleState=='InService'].[HealthStatus, InstanceId]]" || exit
        helix_aws \(describeInstancesArguments("pending,running,stopping,stopped,shutting-down,terminated", "Reservations[].Instances[].[State.Name, InstanceId]"))
        """,
      parse: { (answer) throws(Diagnostic) in
        let answers = try AWSCommand.parseResponses(answer, count: 2)
        guard let group = answers[0].list?.first?.list,
          let wanted = group.first?.scalarText.flatMap({ Int($0) })
        else { return nil }
        func pairs(_ node: YAMLNode?) -> [(state: String, id: String)] {
          (node?.list ?? []).map { ($0.list?.first?.text ?? "", $0.list?.last?.text ?? "") }
        }
        let listed = pairs(answers[1])
        // If EC2 does not list a machine, use its Auto Scaling health status. EC2 omits very new machines, and drops
        // terminated machines after an hour.
        let lost = pairs(group.last).filter { health, id in
          listed.first { $0.id == id }.map { ["shutting-down", "terminated"].contains($0.state) }
            ?? (health == "Unhealthy")
        }
        return Machines(
          desiredCapacity: wanted, states: listed.map(\.state).filter { $0 != "terminated" },
          terminatedIDs: lost.map(\.id))
      },
      summary: {
        $0.map { "\($0.desiredCapacity): \($0.states.joined(separator: " "))" } ?? "absent"
      })
  }

  private struct Machines: Sendable, Hashable {
    var desiredCapacity: Int
    var states: [String]
    /// The IDs of terminated machines that are still members of the group.
    ///
    /// They remain members because automatic replacement is suspended.
    var terminatedIDs: [String]

    var runningCount: Int { states.count { $0 == "running" } }
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    // Verify the account first. In the wrong account, the group does not exist and would be treated as empty.
    if let why = AWSAccount.mismatchError(try facts.read(accountFact, on: .aws), wanted: account) {
      return .refused(why)
    }
    let now = try facts.read(groupStateFact, on: .aws)
    let running = now?.runningCount ?? 0
    switch desiredState {
    case .run(let size):
      guard now?.desiredCapacity != size || running != size else {
        return .unchanged(reason: "running instances: \(size)")
      }
      let lost = now?.terminatedIDs ?? []
      // Refuse if only some servers are lost. If all are lost, the failover restores a snapshot on new servers.
      if isServerGroup, let first = lost.first, lost.count < size {
        return .refused(terminatedServerError(first))
      }
      return .change(
        change(
          running, size, "instances are needed to run the cluster",
          lost.map(replace) + [start(size), waitUntilRunning(size)])
      )
    case .stop:
      guard let now, now.states.contains(where: { $0 != "stopped" }) else {
        return .unchanged(reason: "no instances are running")
      }
      return .change(
        change(running, 0, "cluster must not run at this site", [stop, waitUntilStopped]))
    case .terminate:
      guard let now, now.desiredCapacity > 0 || !now.states.isEmpty else {
        return .unchanged(reason: "group has no instances")
      }
      return .change(
        change(
          now.states.count, 0, "instances are no longer needed",
          [terminate, waitUntilTerminated]))
    }
  }

  private func change(
    _ before: Int, _ after: Int, _ reason: String, _ instructions: [Instruction]
  ) -> ResourceChange {
    ResourceChange(
      .update, fields: [FieldChange("machines", before: "\(before)", after: "\(after)")],
      reason: reason,
      disruption: desiredState == .terminate
        ? "terminates the instances of \(name) and deletes the volumes on their disks" : nil,
      steps: [
        step(
          "resize", "set the number of running instances in \(name) to \(after)", on: .aws,
          instructions)
      ])
  }

  private func replacementCommand(of machine: String) -> String {
    "aws autoscaling terminate-instance-in-auto-scaling-group --region \(region) --instance-id"
      + " \(shellQuoted(machine)) --no-should-decrement-desired-capacity"
  }

  private func replace(_ machine: String) -> Instruction {
    .run(
      titled: "replace the terminated instance \(machine)",
      renderScript("\(ScriptLibrary.awsCLI(region: region))\n\(replacementCommand(of: machine))"))
  }

  private func terminatedServerError(_ machine: String) -> Diagnostic {
    Diagnostic(
      "server \(machine) of \(name) was terminated",
      reason: "a new server can only join while the remaining ones have etcd's quorum, and nodes"
        + " restart if it was the first, whose address is the cluster's endpoint",
      remedy: "fail back; or, if the cluster is still running, launch a new server with this"
        + " command and then resume the failover:"
        + " \(.shell(replacementCommand(of: machine)))",
      at: location.map { .source($0) })
  }

  private func start(_ size: Int) -> Instruction {
    .run(
      titled: "start the instances of \(name)",
      renderScript(.awsStartMachines(group: name, size: size, awsCLI: .awsCLI(region: region))))
  }

  private var stop: Instruction {
    .run(
      titled: "stop the instances of \(name)",
      renderScript(.awsStopMachines(group: name, awsCLI: .awsCLI(region: region))))
  }

  private var terminate: Instruction {
    .run(
      titled: "terminate the instances of \(name)",
      renderScript(
        """
        \(ScriptLibrary.awsCLI(region: region))
        aws autoscaling update-auto-scaling-group --auto-scaling-group-name \(name) --min-size 0 &&
          aws autoscaling set-desired-capacity --auto-scaling-group-name \(name) --desired-capacity 0
        """))
  }

  private func waitUntilRunning(_ size: Int) -> Instruction {
    waitForInstanceCount(
      "running", size, "the number of running instances in \(name) is \(size)",
      launching: (group: name, region: region))
  }

  private var waitUntilStopped: Instruction {
    waitForInstanceCount("pending,running,stopping", 0, "the instances of \(name) are stopped")
  }

  private var waitUntilTerminated: Instruction {
    waitForInstanceCount(
      "pending,running,stopping,stopped,shutting-down", 0, "\(name) has no instances")
  }

  private func waitForInstanceCount(
    _ states: String, _ wanted: Int, _ condition: String,
    launching: (group: String, region: String)? = nil
  ) -> Instruction {
    .wait(
      Wait.onEC2(
        condition,
        script: renderScript(
          """
          \(ScriptLibrary.awsCLI(region: region))
          [ "$(aws \(describeInstancesArguments(states, "length(Reservations[].Instances[])")))" = \(wanted) ]
          """),
        timeout: 900, interval: 5, launching: launching))
  }

  /// The timeout diagnosis shared by all EC2 waits.
  ///
  /// Its arguments are an Auto Scaling group, the region and the wait's script. The diagnosis reruns the script to
  /// detect denied requests. If a group is given, it also searches the scaling activities for launch failures. A single
  /// failure is ignored, because the group retries in its other zones. The messages are from
  /// docs.aws.amazon.com/autoscaling/ec2/userguide/ts-as-capacity.html and ts-as-launch.html.
  package static let diagnosis = TimeoutDiagnosis(
    name: "aws-scaling",
    script: """
      # Earlier failures, and those before another activity, may be caused by a previous aws.yaml.
      since=$(TZ=UTC date -d "@$(($(date +%s) - 300))" +%Y-%m-%dT%H:%M:%S)
      [ -z "$1" ] || AWS_PAGER= AWS_REGION=$2 AWS_DEFAULT_REGION=$2 \\
        aws autoscaling describe-scaling-activities --auto-scaling-group-name "$1" --max-items 10 \\
        --output text --query 'Activities[].[StartTime, StatusCode, StatusMessage]' 2>&1 |
        awk -F '\\t' -v since="$since" '/An error occurred/ { print }
          NF > 1 && $2 != "Failed" && $1 > since { since = $1 }
          $2 == "Failed" { failures[NR] = $1; messages[NR] = $3 }
          END { for (n = NR; n > 0; n--) if (n in failures && failures[n] > since) { last = messages[n]; count++ } }
          END { if (count > 2) print "repeated launch failure: " last }'
      sh -c "${3-}" 2>&1 | grep -F '(UnauthorizedOperation)'
      """,
    knownErrors: [
      .init(
        "(UnauthorizedOperation)", cause: "AWS denied a request to EC2",
        remedy: .awsDenied, fatal: true),
      // Not fatal, because the instances may still start.
      .init(
        "(AccessDenied)",
        cause: "AWS denied DescribeScalingActivities, so failed launches cannot be detected",
        remedy: .awsDenied),
      .init(
        "do not have sufficient",
        cause: "AWS has no capacity for this instance type in the target's availability zones",
        remedy: "set another instance-type in aws.yaml, then run \(.resume)",
        fatal: true),
      .init(
        "vCPU capacity", cause: "the account's vCPU quota for this instance type is too low",
        remedy:
          "request a quota increase, or set a smaller instance-type in aws.yaml; then run"
          + " \(.resume)", fatal: true),
      .init(
        "not supported",
        cause: "this instance type is not supported in the target's availability zones",
        remedy: "set another instance-type in aws.yaml, then run \(.resume)",
        fatal: true),
      .init(
        "repeated launch failure", cause: "AWS keeps failing to launch the instances",
        remedy: "fix the cause in AWS's message; an account on the Free plan needs an eligible"
          + " instance-type in aws.yaml, such as c7i-flex.large; then run \(.resume)", fatal: true),
    ])
}

extension Wait {
  /// Returns a wait that polls EC2 with a script.
  ///
  /// The wait fails early if AWS denies a request, or if the group in `launching` cannot launch instances.
  package static func onEC2(
    _ condition: String, script: String, timeout: Int, interval: Int,
    launching: (group: String, region: String)? = nil
  ) -> Wait {
    Wait(
      condition, script: script, timeout: timeout, interval: interval,
      diagnosis: MachineGroup.diagnosis.name,
      of: [launching?.group ?? "", launching?.region ?? "", script])
  }
}
