import Foundation
import HelixCluster
@testable import HelixFailover
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Tests the active-site check script with a stub curl that returns S3 responses.
///
/// Servers run this script before k3s starts, and once a minute.
@Suite("the active-site check on a server")
struct SiteCheckTests {
  private let folder: ScratchFolder

  init() throws { folder = try ScratchFolder() }

  /// Runs the script against a cluster record with the given fields.
  private func runSiteCheck(
    _ place: String, stage: String = "serving", generation: Int = 5, status: String = "200",
    _ argument: String = ""
  ) throws -> ProcessResult {
    let record = """
      {
        "cluster" : "home",
        "destination" : "frankfurt",
        "number" : \(generation),
        "place" : "\(place)",
        "run" : {
          "command" : "failover",
          "place" : "home"
        },
        "stage" : "\(stage)"
      }
      """
    _ = try folder.program("#!/bin/sh\ncat <<'END'\n\(record)\nstatus \(status)\nEND\n", "curl")
    _ = try folder.program("#!/bin/sh\necho \"$*\" >>\(folder.path)/calls\n", "systemctl")
    _ = try folder.program(
      """
      #!/bin/sh
      # The timer may have k3s's proxy, which does not reach the API.
      [ "$NO_PROXY" = '*' ] || exit 1
      echo "$*" >>\(folder.path)/calls
      [ "$2" != get ] || echo master-1
      """, "k3s")
    _ = try folder.program("#!/bin/sh\n", "sleep")
    return try run("set -- \(argument)\n\(SiteCheckFiles.text(at: "home"))")
  }

  private func run(_ original: String) throws -> ProcessResult {
    var script = original
    for (path, name) in [
      (SiteCheckFiles.generation, "generation"), (SiteCheckFiles.resultFile, "answer"),
      (HostPaths.state, "state"), (K3sPaths.movedMarker, "moved"), (K3sPaths.binary, "k3s"),
      (K3sPaths.killScript, "none"),
    ] {
      script = script.replacing(path, with: folder.file(name))
    }
    return try TestSupport.run(
      script: script,
      environment: ["PATH": "\(folder.path):/usr/bin:/bin"])
  }

  private func text(_ name: String) -> String? {
    try? String(contentsOfFile: folder.file(name), encoding: .utf8)
  }

  @Test("allows k3s to start if this site is active or the active site is unknown")
  func allowsStartAtActiveSite() throws {
    #expect(try runSiteCheck("", status: "404").status == 0)
    #expect(text("answer") == "here\n")
    #expect(try runSiteCheck("home").status == 0)
    #expect(text("answer") == "here\n")
    for status in ["000", "403", "500"] {
      #expect(try runSiteCheck("frankfurt", status: status).status == 0)
      #expect(text("answer")?.hasPrefix("unknown ") == true)
    }
    #expect(text("moved") == nil && text("calls") == nil)
  }

  @Test(
    "detects that curl 7.87 and later can sign S3 requests",
    arguments: [("7.81.0", false), ("7.87.0", true), ("8.5.0", true), ("", false)])
  func detectsCurlSigningSupport(release: String, signs: Bool) throws {
    _ = try folder.program("#!/bin/sh\necho 'curl \(release) (x86_64-pc-linux-gnu)'\n", "curl")
    let result = try TestSupport.run(
      script: InstalledSiteCheck.fact.request.command,
      environment: ["PATH": "\(folder.path):/usr/bin:/bin"])
    #expect(result.output == (signs ? "signs\n" : ""))
  }

  @Test("the plan distinguishes an update from an installation", arguments: ["", "fingerprint a"])
  func plannedChange(installed: String) throws {
    var settings = K3sSettings()
    settings["etcd-s3"] = .list(["true"])
    settings["etcd-s3-bucket"] = .list(["backups"])
    let check = SiteCheck(
      host: "master-1", bucket: try #require(SnapshotBucket(settings)), cluster: "home",
      site: .home, after: [], usesEnvironment: false, cleanup: .withoutEndpoint)
    let answers = [InstalledSiteCheck.fact.request.id: FactAnswer(status: 0, output: installed)]
    var facts = FactReader(
      observation: Observation(hosts: ["master-1": .answered(answers)]),
      fingerprints: PlainFingerprints())
    guard case .change(let change) = try check.compare(&facts) else {
      throw Diagnostic("no change")
    }
    #expect(change.fields.map { $0.before == nil } == [installed.isEmpty])
  }

  @Test("prevents k3s from starting during and after a failover to another site")
  func blocksStartAfterMove() throws {
    let moved = try runSiteCheck("frankfurt")
    #expect(moved.status == 1 && moved.errors.contains("the cluster has moved to frankfurt"))
    #expect(text("moved") == "frankfurt\n")
    // The last known result applies while S3 is unreachable.
    #expect(try runSiteCheck("", status: "000").status == 1)
    #expect(try runSiteCheck("home", stage: "moving").status == 1)
    #expect(text("calls") == nil)
    #expect(try runSiteCheck("home").status == 0)
    #expect(text("moved") == nil)
  }

  @Test("keeps a server fenced if the cluster record is missing, outdated or incomplete")
  func faultyRecordKeepsServerFenced() throws {
    #expect(try runSiteCheck("frankfurt", generation: 1_798_000_000).status == 1)
    #expect(try runSiteCheck("", status: "404").status == 1)
    #expect(try runSiteCheck("home", generation: 1000).status == 1)
    #expect(try runSiteCheck("home", stage: "", generation: 1_798_000_001).status == 1)
    #expect(text("moved") == "frankfurt\n")
    #expect(try runSiteCheck("home", generation: 1_798_000_001).status == 0)
    #expect(text("moved") == nil)
  }

  @Test("reports a missing, outdated or incomplete cluster record without stopping the server")
  func faultyRecordKeepsServerRunning() throws {
    #expect(try runSiteCheck("home", generation: 8, "leave").status == 0)
    #expect(try runSiteCheck("frankfurt", generation: 7, "leave").status == 0)
    #expect(text("answer")?.contains("has generation 7, and this server has seen 8") == true)
    #expect(try runSiteCheck("", status: "404", "leave").status == 0)
    #expect(text("answer")?.hasPrefix("unknown the cluster record is missing") == true)
    #expect(try runSiteCheck("home", stage: "", generation: 9, "leave").status == 0)
    #expect(text("answer")?.hasPrefix("unknown the cluster record cannot be decoded") == true)
    #expect(text("moved") == nil && text("calls") == nil)
    let fact = InstalledSiteCheck.fact
    let answer = FactAnswer(status: 0, output: try run(fact.request.command).output)
    #expect(try fact.parse(answer).generation == 8)
  }

  @Test("reports the installed check script as outdated if it ignores cluster record generations")
  func outdatedScript() throws {
    let command = InstalledSiteCheck.fact.request.command
      .replacing(SiteCheckFiles.timer, with: try folder.write("", to: "timer"))
      .replacing(SiteCheckFiles.script, with: folder.file("script"))
    for (script, isOutdated) in [
      ("404) place=$here", true), (SiteCheckFiles.text(at: "home"), false),
    ] {
      try folder.write(script, to: "script")
      let output = try TestSupport.run(script: command).output
      let check = try InstalledSiteCheck.fact.parse(FactAnswer(status: 0, output: output))
      #expect(check.isOutdated == isOutdated)
    }
  }

  @Test("a server that was fenced over SSH stays fenced if the cluster record is missing or older")
  func stoppedOverSSH() throws {
    try folder.write("frankfurt\n", to: "moved")
    #expect(try runSiteCheck("", status: "404").status == 1)
    _ = try run(renderScript("\(ScriptLibrary.siteGeneration)\nremember 6\nremember 2"))
    #expect(try runSiteCheck("home", generation: 5).status == 1)
    #expect(text("moved") == "frankfurt\n")
  }

  @Test("taints all nodes before it stops k3s, and removes the taint after a failback")
  func taintsBeforeStopping() throws {
    #expect(try runSiteCheck("frankfurt", "leave").status == 0)
    let calls = try #require(text("calls"))
    let taint = try #require(
      calls.range(of: "kubectl taint nodes master-1 helix.infra/moved=:NoExecute"))
    let stop = try #require(calls.range(of: "stop k3s.service"))
    #expect(taint.lowerBound < stop.lowerBound)
    #expect(try runSiteCheck("home", "leave").status == 0)
    #expect(text("calls")?.contains("taint nodes master-1 helix.infra/moved-") == true)
    #expect(text("answer") == "here\n")
  }
}
