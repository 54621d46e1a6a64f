import Foundation
@testable import HelixAWS
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

/// Kills drills against moto, and then runs the schedules that they have left.
@Suite("the deadline of a drill", .needsMoto)
struct DrillDeadlineTests: AWSShell {
  private static let targets = [
    "ec2": "platform: ec2, servers: 3, snapshot-bucket: backups",
    "ecs": "platform: ecs, unisolated-drills: true, services: { page: { image: a, count: 3 } }",
    "eks": "platform: eks, version: '1.35', velero-bucket: backups, autoscale: { max: 2 },"
      + " manifests: [velero.yaml], restore: { velero: { schedule: daily }, namespaces: [shop] }",
  ]
  private let project: FailoverProject

  init() throws { project = try FailoverProject() }

  func shell(_ script: String) throws -> ProcessResult {
    try run(
      "/bin/sh", ["-c", script], in: URL(filePath: project.folder.path),
      environment: project.environment)
  }

  private func administer(_ script: String) throws -> ProcessResult {
    try shell("unset \(FailoverProject.policyVariable)\n\(script)")
  }

  private func declare(_ target: String) throws {
    let text = project.folder.text(of: "inventory/aws.yaml")
    let common = try #require(text.components(separatedBy: "targets:").first)
    try project.folder.write("\(common)targets: { spare: { \(target) } }", to: "inventory/aws.yaml")
    try project.folder.write(
      "- { hosts: localhost, roles: [helix.infra.aws_failover] }", to: "playbooks/site.yaml")
    try project.writePolicy()
  }

  private func deploy(_ platform: String) throws {
    try declare(try #require(Self.targets[platform]))
    try project.helix.require("apply", "--auto-approve")
    try project.uploadSnapshot("home", hoursAgo: 0)
    try project.write { _ in }
  }

  private func usePolicyWithoutSchedules() throws {
    let policy = project.folder.text(of: "policy.json")
    try #require(policy.contains("scheduler:*Schedule"))
    try project.folder.write(
      policy.replacing("scheduler:*Schedule", with: "sts:GetCallerIdentity"), to: "policy.json")
  }

  /// Runs a failover command, and kills it as soon as it has started three machines or tasks.
  ///
  /// The shell code in `hook` runs before each call of the aws CLI.
  private func killAfterStart(_ command: String, hook: String = "") throws {
    try project.folder.program(
      """
      #!/bin/sh
      PATH=${PATH#*:}
      \(hook)
      aws "$@" || exit
      case $* in *' --desired-capacity 3' | *' --desired-count 3') kill -KILL "$(cat pid)" ;; esac

      """, "killer/aws")
    let result = try shell(
      "PATH=$PWD/killer:$PATH; echo $$ >pid; exec \(helixInfra) failover \(command) spare --auto-approve"
    )
    try #require(result.status != 0 && (try size()) == 3, "\(result.all)")
  }

  /// Returns the desired number of machines or tasks.
  private func size() throws -> Int {
    let groups = try project.aws(
      "autoscaling", "describe-auto-scaling-groups", "--query",
      "sum(AutoScalingGroups[].DesiredCapacity)")
    // The first description after an update is outdated.
    let describe = "aws ecs describe-services --cluster helix-home-spare --services page"
    let tasks = try administer(
      "\(describe) >/dev/null; \(describe) --query 'services[0].desiredCount'"
    )
    .output
    return [groups, tasks].compactMap { Int($0.trimmingCharacters(in: .newlines)) }.reduce(0, +)
  }

  /// Returns the result of each schedule that is due after the given time.
  private func pass(minutes: Int) throws -> [String] {
    let program = repository.appending(path: "Tests/Support/Doubles/AWS/run-schedules").path
    let result = try administer("'\(program)' \(minutes * 60)")
    try #require(result.status == 0, "\(result.all)")
    return result.output.split(separator: "\n").map(String.init)
  }

  @Test(
    "stops a drill that is killed right after it starts its machines", .long,
    arguments: ["ec2", "ecs"])
  func stopsKilledDrill(platform: String) throws {
    try deploy(platform)
    try killAfterStart("drill")
    #expect(try pass(minutes: 50) == [])
    #expect(try Set(pass(minutes: 61)) == ["sent"])
    #expect(try size() == 0)
  }

  @Test(
    "never stops a failover after a killed drill, even if the operator may not delete schedules",
    .long, arguments: ["ec2", "ecs"], [true, false])
  func sparesFailover(platform: String, mayDelete: Bool) throws {
    try deploy(platform)
    try killAfterStart("drill")
    if !mayDelete { try usePolicyWithoutSchedules() }
    try killAfterStart("apply")
    // ECS does not report the new tag yet, so its schedule stays.
    let isDeleted = mayDelete && platform == "ec2"
    #expect(try pass(minutes: 600) == (isDeleted ? [] : ["denied"]))
    #expect(try size() == 3)
  }

  @Test(
    "a failover without an earlier drill needs neither the scheduler nor the removal of tags",
    .long,
    arguments: ["ec2", "ecs"])
  func nothingToRemove(platform: String) throws {
    try deploy(platform)
    try usePolicyWithoutSchedules()
    try killAfterStart("apply", hook: Self.failingUntag)
    #expect(project.folder.text(of: "policy.json.denied") == "")
  }

  private static let failingUntag =
    "case $* in *Key=helix-drill | *'--tag-keys helix-drill') echo InternalFailure >&2; exit 254 ;; esac"

  @Test("a failover does not continue while a deadline stays in force", .long)
  func failedRemoval() throws {
    try deploy("ec2")
    try killAfterStart("drill")
    try project.folder.program(
      "#!/bin/sh\nPATH=${PATH#*:}\n\(Self.failingUntag)\nexec aws \"$@\"\n", "failing/aws")
    let failover = try shell(
      "PATH=$PWD/failing:$PATH \(helixInfra) failover apply spare --auto-approve")
    #expect(failover.status != 0 && failover.errors.contains("InternalFailure"), "\(failover.all)")
    #expect(try Set(pass(minutes: 61)) == ["sent"])
  }

  @Test("a drill that loses the target while it sets the tags removes them again", .long)
  func lostWhileTagging() throws {
    try deploy("ecs")
    try project.folder.program(
      """
      #!/bin/sh
      PATH=${PATH#*:}
      case $* in *key=helix-drill,*)
        mkdir teammate && cp -r inventory playbooks teammate
        (cd teammate && \(helixInfra) failover apply spare --auto-approve) >failover.log 2>&1 ;;
      esac
      exec aws "$@"

      """, "stalling/aws")
    let drill = try shell(
      "PATH=$PWD/stalling:$PATH \(helixInfra) failover drill spare --auto-approve")
    #expect(drill.errors.contains("has taken over"), "\(project.folder.text(of: "failover.log"))")
    #expect(try pass(minutes: 600) == ["denied"])
    #expect(try size() == 3)
  }

  @Test(
    "a failover removes a tag that appears after it has started the tasks, even if its DNS update fails",
    .long, arguments: [0, 1])
  func lateTag(dnsStatus: Int) throws {
    try deploy("ecs")
    try killAfterStart("drill")
    let services = "services: { page: { image: a, count: 3, port: 80 } }"
    try declare("platform: ecs, \(services), dns: { command: 'touch switched; exit \(dnsStatus)' }")
    try usePolicyWithoutSchedules()
    try project.folder.program(
      """
      #!/bin/sh
      PATH=${PATH#*:}
      case $* in *' --desired-count 3')
        for _ in 1 2 3; do
          arn=$(aws ecs describe-services --cluster helix-home-spare --services page --include TAGS \\
            --query 'services[0].serviceArn' --output text)
          [ -e tagged ] || aws ecs tag-resource --resource-arn "$arn" --tags key=helix-drill,value=helix-home-spare >tagged
        done ;;
      esac
      exec aws "$@"

      """, "tagging/aws")
    let failover = try shell(
      "PATH=$PWD/tagging:$PATH \(helixInfra) failover apply spare --auto-approve")
    try #require(
      (failover.status == 0) == (dnsStatus == 0)
        && (try shell("test -e tagged -a -e switched")).status == 0, "\(failover.all)")
    #expect(try pass(minutes: 600) == ["denied"])
    #expect(try size() == 3)
  }

  @Test("starts no drill whose deadline is denied", .long, arguments: ["ec2", "ecs"])
  func deniedDeadline(platform: String) throws {
    try deploy(platform)
    try usePolicyWithoutSchedules()
    let drill = try shell("\(helixInfra) failover drill spare --auto-approve")
    #expect(drill.status != 0 && drill.errors.contains("failover policy"), "\(drill.all)")
    #expect(!drill.errors.contains("== start"), "\(drill.all)")
  }

  /// Lets time pass: ECS reports the tag, and the deadline is due.
  private static let expire = """
    for _ in 1 2; do aws ecs describe-services --cluster helix-home-spare --services page --include TAGS; done
    name=$(aws scheduler list-schedules --query 'Schedules[0].Name' --output text)
    aws scheduler update-schedule --name "$name" --flexible-time-window Mode=OFF \
      --schedule-expression 'at(2020-01-01T00:00:00)' \
      --target "$(aws scheduler get-schedule --name "$name" --query Target)"
    """

  @Test("a drill postpones the deadline while one of its phases waits", .long)
  func renews() throws {
    try deploy("ecs")
    let waitForRenewal = """
      case $* in *' --desired-count 3') (
        unset \(FailoverProject.policyVariable)
        { \(Self.expire)
        } >/dev/null && echo expired >expired
        for _ in $(seq 150); do
          aws scheduler get-schedule --name "$name" | grep -q 2020-01-01T || break
          sleep 20
        done
      ) ;; esac
      """
    try killAfterStart("drill", hook: waitForRenewal)
    try #require(project.folder.text(of: "expired") == "expired\n")
    #expect(try pass(minutes: 50) == [])
    #expect(try pass(minutes: 61) == ["sent"])
  }

  @Test("a drill postpones the deadline from its start", .long)
  func postpones() throws {
    try deploy("ecs")
    try killAfterStart("drill")
    try #require(try administer(Self.expire).status == 0)
    // The new service ends the drill before it sets a deadline, so only the renewal can postpone it.
    try declare("platform: ecs, unisolated-drills: true, services: { new: { image: a } }")
    #expect(try shell("\(helixInfra) failover drill spare --auto-approve").status == 4)
    #expect(try pass(minutes: 50) == [])
    #expect(try pass(minutes: 61) == ["sent"])
  }

  @Test("stops the fixed nodes of EKS before the elastic ones, unless it is removed", .long)
  func nodeGroups() throws {
    try deploy("eks")
    var target = VolumeCluster.target(nil)
    (target.name.value, target.platform) = ("spare", .eks)
    let deadline = DrillDeadline(
      template: TargetTemplate(target: target, spec: AWSSpec(targets: [target]), cluster: "home"))
    func groups() throws -> [DrillDeadline.Group] {
      try deadline.groupsFact.parse(try answer(deadline.groupsFact.request))
    }
    func perform(_ instructions: [Instruction]) throws {
      for instruction in instructions {
        let script =
          switch instruction {
          case .run(let script): script
          case .wait(let wait): wait.script
          default: "false"
          }
        let result = try shell(script)
        try #require(result.status == 0, "\(result.all)")
      }
    }
    #expect(try groups().map(\.isTagged) == [false, false])
    try perform(deadline.scheduleInstructions(for: groups()))
    #expect(try pass(minutes: 61) == ["denied"])
    try perform(deadline.tagInstructions(for: groups()))
    guard case .wait(let confirmation)? = deadline.removalInstructions(for: try groups()).last
    else {
      throw Diagnostic("the removal is not confirmed")
    }
    #expect(try pass(minutes: 61) == ["sent"])
    #expect(try pass(minutes: 80) == ["sent", "sent"])
    // The confirmation removes a tag that it finds, and succeeds only once AWS reports none.
    #expect(try shell(confirmation.script).status != 0)
    #expect(try shell(confirmation.script).status == 0)
    try perform(deadline.tagInstructions(for: groups()))
    try usePolicyWithoutSchedules()
    try perform(deadline.removalInstructions(for: groups()))
    #expect(try pass(minutes: 80) == ["denied", "denied"])
  }

  @Test("refuses a drill that is not isolated, unless aws.yaml accepts that")
  func refusesUnisolatedDrill() throws {
    for target in [Self.targets["eks"] ?? "", "platform: ecs, services: { page: { image: a } }"] {
      try declare(target)
      let drill = try project.helix("failover", "drill", "spare", "--auto-approve")
      #expect(drill.status == 4 && drill.errors.contains("unisolated-drills: true"), "\(drill.all)")
    }
  }
}
