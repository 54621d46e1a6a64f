@testable import HelixAWS
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

/// Runs the scripts of a target with an aws CLI that denies one request.
@Suite("denied AWS requests")
struct DeniedRequestTests: AWSShell {
  private static let region = "eu-central-1"
  private static let policyCommand = "helix-infra failover policy"
  private let folder: ScratchFolder
  private let target: FailoverTarget

  init() throws {
    folder = try ScratchFolder()
    let location = SourceLocation(file: "aws.yaml")
    let pilot = AWSSpec.Target(
      name: Located("pilot", at: location), region: Located(Self.region, at: location),
      instanceType: Located("t3.large", at: location), servers: 1, agents: 0)
    let version: K3sVersion = try #require(K3sVersion("v1.29.1+k3s2"))
    let k3s = K3sSpec(
      version: Located(version, at: location), servers: [], agents: [], endpoint: nil,
      token: Located(SecretName("token"), at: location))
    let cluster = ClusterSpec(name: Located("home", at: location), k3s: k3s, location: location)
    var inventory = Inventory(hosts: [], groups: [], cluster: cluster)
    inventory.aws = AWSSpec(targets: [pilot])
    target = try FailoverTarget("pilot", in: inventory)
  }

  /// Installs a stub aws CLI that fails `command` with the given error code.
  ///
  /// The stub also lists one new machine.
  private func stubAWSError(_ command: String, _ operation: String, code: String) throws {
    try folder.program(
      """
      #!/bin/sh
      case "$*" in
      *\(command)*)
        echo 'An error occurred (\(code)) when calling the \(operation) operation' >&2
        exit 254 ;;
      *describe-tags*) echo null ;;
      *describe-stack-events*) echo 'Network User is not authorized to perform: ec2:CreateVpc' ;;
      *describe-instances*text*) echo i-0a ;;
      *describe-instances*) echo '[{"id": "i-0a", "name": "a.example.org", "state": "running",
        "tags": [{"Key": "aws:autoscaling:groupName", "Value": "helix-home-pilot-servers"}]}]' ;;
      *get-caller-identity*) echo '"123456789012"' ;;
      *describe-stacks*) echo 'does not exist' >&2; exit 254 ;;
      *describe-auto-scaling-groups*) echo '[0]' ;;
      esac
      """, "aws")
  }

  func shell(_ script: String) throws -> ProcessResult {
    try run(script: script, environment: ["PATH": "\(folder.path):/usr/bin:/bin"])
  }

  private func instructions(of resource: some Resource) throws -> [Instruction] {
    guard case .change(let change) = try compare(resource) else {
      throw Diagnostic("\(resource.address) has no change")
    }
    return change.steps.flatMap(\.instructions)
  }

  /// Runs the diagnosis of a wait, and returns the known error in its output.
  private func diagnosedCause(of instruction: Instruction?) throws -> TimeoutDiagnosis.KnownError? {
    let diagnosis = MachineGroup.diagnosis
    guard case .wait(let wait)? = instruction, wait.diagnosis == diagnosis.name else {
      throw Diagnostic("the instruction is not a wait with a diagnosis")
    }
    let output = try shell(diagnosis.script(of: wait.subject)).output
    return diagnosis.knownErrors.first { output.contains($0.pattern) }
  }

  private var group: MachineGroup {
    MachineGroup(
      name: "helix-home-pilot-servers", region: Self.region, account: nil, desiredState: .run(1),
      after: [], location: nil)
  }

  @Test("a denied GetConsoleOutput blocks waiting for host keys, but not listing machines")
  func deniedConsoleAccess() throws {
    try stubAWSError("get-console-output", "GetConsoleOutput", code: "UnauthorizedOperation")
    let fact = target.machinesFact
    let machines = try fact.parse(try answer(fact.request))
    #expect(machines.all.map(\.id) == ["i-0a"])
    guard case .refused(let why) = try compare(ConsoleHostKeys(target: target)) else {
      throw Diagnostic("the wait was not refused")
    }
    #expect(why.summary == "AWS denied GetConsoleOutput for profile default")
    #expect(why.remedy?.text.hasSuffix(Self.policyCommand) == true)
    #expect(throws: why) { try machines.all[0].requiredHostKey() }
  }

  @Test("keeps waiting for host keys when throttled, and fails when access is denied")
  func consoleWait() throws {
    try stubAWSError("get-console-output", "GetConsoleOutput", code: "RequestLimitExceeded")
    let wait = try instructions(of: ConsoleHostKeys(target: target)).last
    #expect(try diagnosedCause(of: wait) == nil)
    for command in ["get-console-output", "describe-instances"] {
      try stubAWSError(command, "Any", code: "UnauthorizedOperation")
      #expect(try shell(TargetMachines.hostKeyCheckScript(target.template)).status != 0)
      #expect(try diagnosedCause(of: wait)?.isFatal == true)
    }
  }

  @Test(
    "waiting for machines requires access to DescribeInstances, but not DescribeScalingActivities")
  func groupWait() throws {
    try stubAWSError(
      "describe-scaling-activities", "DescribeScalingActivities", code: "AccessDenied")
    let wait = try instructions(of: group).last
    #expect(try diagnosedCause(of: wait)?.isFatal == false)
    try stubAWSError("describe-instances", "DescribeInstances", code: "UnauthorizedOperation")
    #expect(try diagnosedCause(of: wait)?.isFatal == true)
  }

  @Test("any launch failure is fatal once it repeats", arguments: [1, 3])
  func repeatedLaunchFailure(count: Int) throws {
    try stubAWSError("none", "None", code: "None")
    let wait = try instructions(of: group).last
    let row = #"9999\tFailed\tThe specified instance type is not eligible for Free Tier.\n"#
    try folder.program("#!/bin/sh\nprintf '\(String(repeating: row, count: count))'", "aws")
    #expect(try diagnosedCause(of: wait)?.isFatal == (count == 3 ? true : nil))
  }

  @Test("launch failures before a later activity are not fatal")
  func fixedLaunchFailure() throws {
    try stubAWSError("none", "None", code: "None")
    let wait = try instructions(of: group).last
    let failures = String(repeating: #"9998\tFailed\tNot eligible.\n"#, count: 3)
    try folder.program("#!/bin/sh\nprintf '9999\\tPreInService\\tNone\\n\(failures)'", "aws")
    #expect(try diagnosedCause(of: wait) == nil)
  }

  @Test("suggests the 'failover policy' command only when AWS denies access")
  func suggestsPolicyOnDeniedStep() throws {
    let record = DNSRecord(
      zone: "Z1", name: "example.org", addresses: ["192.0.2.1"], region: Self.region, location: nil)
    for code in ["AccessDenied", "Throttling"] {
      try stubAWSError("change-resource-record-sets", "ChangeResourceRecordSets", code: code)
      let result = try shell(record.updateScript)
      #expect(result.status == 254 && result.errors.contains(code), "\(result.all)")
      #expect(suggestsPolicy(after: result) == (code == "AccessDenied"), "\(result.all)")
    }
  }

  @Test("suggests the 'failover policy' command if CloudFormation lacks a permission")
  func suggestsPolicyOnDeniedDeployment() throws {
    try stubAWSError("--no-fail-on-empty-changeset", "Deploy", code: "Failed")
    let stack = CloudStack(
      template: target.template.template, ec2Template: nil, region: Self.region, account: nil,
      cluster: "home", location: nil)
    guard case .feed(let feed)? = try instructions(of: stack).first else {
      throw Diagnostic("the stack is not deployed")
    }
    let result = try shell(feed.script)
    #expect(result.status == 1 && result.errors.contains("ec2:CreateVpc"), "\(result.all)")
    #expect(suggestsPolicy(after: result), "\(result.all)")
  }

  private func suggestsPolicy(after result: ProcessResult) -> Bool {
    let lines = result.errors.split(separator: "\n").map(String.init)
    return [AWSCommand.deniedCause].remedy(for: lines, on: .controller)?.text
      .contains(Self.policyCommand) == true
  }
}
