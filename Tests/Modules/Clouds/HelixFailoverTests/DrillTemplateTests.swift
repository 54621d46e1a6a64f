@testable import HelixAWS
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@Suite("the ports of a target during a drill")
struct DrillTemplateTests {
  private func makeTemplate(_ platform: AWSSpec.Platform, allow: [String]) -> TargetTemplate {
    let location = SourceLocation(file: "aws.yaml", line: 1, column: 1)
    var target = AWSSpec.Target(
      name: Located("pilot", at: location), region: Located("eu-central-1", at: location),
      instanceType: Located("t3.large", at: location), servers: 1, agents: 0, platform: platform)
    target.restore = AWSSpec.Restore(.velero(schedule: "daily", namespace: "velero"))
    target.ports = [22, 443]
    var spec = AWSSpec(targets: [target])
    spec.allowedNetworks = allow
    return TargetTemplate(target: target, spec: spec, cluster: "home")
  }

  @Test(
    "a drill opens ports only to the allowed networks, without duplicate rules",
    arguments: [AWSSpec.Platform.ec2, .eks])
  func restriction(platform: AWSSpec.Platform) {
    let template = makeTemplate(platform, allow: ["203.0.113.0/24", "2001:db8::/32"])
    let text = template.variant(for: .drill).text
    let sshRules = text.split(separator: "\n").filter { $0.contains("ToPort: 22") }
    #expect(sshRules.count == 2)
    #expect(!text.contains("CidrIp: 0.0.0.0/0"))
    #expect(template.variant(for: .failover).text.contains("CidrIp: 0.0.0.0/0"))
    let open = makeTemplate(platform, allow: ["0.0.0.0/0"])
    #expect(open.variant(for: .drill) == open.template)
  }

  @Test(
    "ports that a drill has restricted are reopened by a failover, but not by an ordinary plan",
    arguments: [true, false])
  func drift(isFailover: Bool) throws {
    let folder = try ScratchFolder()
    let template = makeTemplate(.eks, allow: [])
    let restricted = template.variant(for: .drill)
    let deployed = try folder.write(restricted.text, to: "deployed")
    try folder.program(
      """
      #!/bin/sh
      case $2 in
      describe-stacks) echo '"UPDATE_COMPLETE"' ;;
      get-template) cat \(deployed) ;;
      *) echo "$2" >\(folder.file("next")); exit 254 ;;
      esac

      """, "aws")
    let fact = StackState.fact(
      template.template, drillVariant: isFailover ? nil : restricted, region: "eu-central-1")
    let result = try run(
      script: fact.request.command, environment: ["PATH": "\(folder.path):/usr/bin:/bin"])
    #expect(result.output.contains("UPDATE_COMPLETE"), "\(result.all)")
    #expect(folder.text(of: "next") == (isFailover ? "create-change-set\n" : ""))
  }
}
