@testable import HelixAWS
@testable import HelixFailover
import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixVolumes
import TestSupport
import Testing

@Suite("scripts that fence a site, isolate a drill and wait for machines")
struct SiteScriptTests {
  private let folder: ScratchFolder

  init() throws { folder = try ScratchFolder() }

  /// Installs a stub that logs its arguments.
  private func stubProgram(_ name: String, _ body: String) throws {
    _ = try folder.program("#!/bin/sh\necho \"$*\" >>\(folder.file("log"))\n\(body)\n", name)
  }

  private func run(_ script: String) throws -> ProcessResult {
    let local = script.replacing("/usr/local/bin", with: folder.path)
      .replacing("/etc/rancher", with: folder.file("rancher"))
    return try TestSupport.run(
      script: "set -eu\n\(local)", environment: ["PATH": "\(folder.path):/usr/bin:/bin"])
  }

  private func run(_ instruction: Instruction) throws -> ProcessResult {
    guard case .run(let script) = instruction else { throw Diagnostic("not a script") }
    return try run(script)
  }

  @Test("disables k3s on a fenced host, and fails if k3s does not stop", arguments: [0, 1])
  func fence(stopStatus: Int) throws {
    try stubProgram(
      "systemctl", "case $* in 'cat k3s-agent.service') exit 1 ;; stop*) exit \(stopStatus) ;; esac"
    )
    let stop = K3sStop(host: "master-1", movedTo: "frankfurt").stop(activeSite: "frankfurt")
    #expect(try Int(run(stop).status) == stopStatus)
    #expect(folder.text(of: "rancher/helix-moved") == "frankfurt\n")
    #expect(
      folder.text(of: "log").replacing(/show .*\n/, with: "")
        == "cat k3s.service\nstop k3s.service\ndisable --quiet k3s.service\ncat k3s-agent.service\n"
    )
  }

  @Test(
    "waits for the running active-site check, but not for the next, before k3s may start",
    arguments: [("0", 0), ("7 7 7 0", 2), ("7 7 8", 1)])
  func unfence(pids: String, waits: Int) throws {
    struct FencedHost: AWSShell {
      func shell(_ script: String) throws -> ProcessResult {
        try TestSupport.run(script: "echo unit k3s inactive; echo moved frankfurt")
      }
    }
    let answers = try folder.write(pids.replacing(" ", with: "\n"), to: "pids")
    try stubProgram("systemctl", "head -n 1 \(answers); sed -i 1d \(answers)")
    try stubProgram("sleep", "test -e \(folder.file("rancher/helix-moved"))")
    try folder.write("frankfurt\n", to: "rancher/helix-moved")
    guard case .change(let change) = try FencedHost().compare(K3sStop(host: .aws, movedTo: nil)),
      let instruction = change.steps.first?.instructions.first
    else { throw Diagnostic("no step") }
    #expect(try run(instruction).status == 0)
    #expect(folder.text(of: "log").split(separator: "\n").count { $0 == "1" } == waits)
    #expect(folder.text(of: "rancher/helix-moved").isEmpty)
  }

  @Test("enables Cilium's legacy host routing in a drill cluster", arguments: ["", "cilium"])
  func cilium(namespace: String) throws {
    try stubProgram("k3s", "case $* in *'get configmaps'*) echo \(namespace) ;; esac")
    #expect(try run(DrillIsolation.routeThroughNetfilter).status == 0)
    let isPatched = folder.text(of: "log").contains(#""enable-host-legacy-routing":"true""#)
    #expect(isPatched == !namespace.isEmpty)
  }

  @Test("waits until a new machine has printed its host keys", arguments: [true, false])
  func hostKeys(arePrinted: Bool) throws {
    try stubProgram(
      "aws",
      """
      case $* in
      *describe-instances*) echo i-0a ;;
      *--latest*) exit 254 ;;
      *) echo '\(arePrinted ? "END" : "BEGIN") SSH HOST KEY KEYS' ;;
      esac
      """)
    let location = SourceLocation(file: "aws.yaml", line: 1, column: 1)
    let target = AWSSpec.Target(
      name: Located("pilot", at: location), region: Located("eu-central-1", at: location),
      instanceType: Located("t3.large", at: location), servers: 1, agents: 0)
    let template = TargetTemplate(target: target, spec: AWSSpec(targets: [target]), cluster: "home")
    #expect(try run(TargetMachines.hostKeyCheckScript(template)).status == (arePrinted ? 0 : 1))
    #expect(folder.text(of: "log").contains("helix-home-pilot-servers,helix-home-pilot-agents"))
  }

  @Test("waits for the tasks of an ECS service that is still listed as idle", arguments: [0, 2])
  func stableService(listed: Int) throws {
    try stubProgram("aws", "case $1 in ecs) echo True \(listed) arn ;; *) echo \(listed) ;; esac")
    let target = VolumeCluster.target(nil)
    let template = TargetTemplate(target: target, spec: AWSSpec(targets: [target]), cluster: "home")
    #expect(try run(template.serviceStableScript("page", tasks: 2)).status == (listed == 2 ? 0 : 1))
  }

  @Test("tolerates denied ECS access when listing the stacks of removed targets")
  func formerStacks() throws {
    try stubProgram(
      "aws", "case $1 in ecs) echo AccessDenied >&2; exit 254 ;; *) echo '[]' ;; esac")
    let stacks = RemovedTargetStacks(
      region: "eu-central-1", account: nil, cluster: "home", declared: [])
    let listed = try run(try #require(stacks.requiredFacts.last).request.command)
    #expect(listed.status == 0 && listed.output == "[]\n[]\n[]\n")
    #expect(folder.text(of: "log").contains("contains(@, '/helix-home-')"))
  }
}
