@testable import HelixApp
@testable import HelixManifests
import HelixModel
import HelixPlan
@testable import HelixRun
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Plans one object named `shop/web`, and runs its wait scripts against a kubectl stub.
struct WaitCase {
  let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.program(
      "k3s",
      """
      case "$*" in
      *' logs '*) name=log ;;
      *' get events '*involvedObject.kind=Job*) name=job-events ;;
      *' get events '*) name=events ;;
      *' get pods '*restartCount*) name=restarts ;;
      *' get pods '*) name=pods ;;
      *' get deployments,'*) name=workloads ;;
      *' get secrets,'*) name=revisions ;;
      *'{.data.ready'*) name=record ;;
      *managedFields*) name=applied ;;
      *' get '*observedGeneration*) name=state ;;
      *) exit 0 ;;
      esac
      [ ! -e "$ROOT/$name" ] || exec cat "$ROOT/$name"
      case "$name $*" in
      *--ignore-not-found* | *--field-selector*) ;;
      state*) echo 'Error from server (NotFound)' >&2; exit 1 ;;
      esac
      """)
  }

  func answer(_ name: String, _ lines: String...) throws {
    try host.write(lines.map { $0 + "\n" }.joined(), to: name)
  }

  /// Sets the values that kubectl returns for `helix_state_path`.
  func state(_ values: [String: String], kind: String = "Kind") throws {
    try answer("state", StateRow.object("\(kind)/shop/web", values))
  }

  static func json(_ type: String, spec: String = "{}") -> String {
    let words = type.split(separator: " ")
    return #"{"apiVersion":"\#(words[0])","kind":"\#(words[1])","spec":\#(spec),"#
      + #""metadata":{"name":"web","namespace":"shop"}}"#
  }

  static func manifest(_ type: String, spec: String = "{}") throws -> ManifestObject {
    let words = type.split(separator: " ").map(String.init)
    return ManifestObject(
      apiVersion: words[0], kind: words[1], namespace: "shop", name: "web",
      body: try #require(try JSONReader.read(json(type, spec: spec)).mapping),
      location: SourceLocation(file: "web.yaml"))
  }

  /// Returns the planned steps for an object in the phase `apps`.
  ///
  /// `live`, `phases` and `releases` are the outputs of the facts of the object, the phase record and the Helm releases.
  static func steps(
    _ manifest: ManifestObject, live: String, phases: String = "", releases: String = ""
  ) throws -> [Step] {
    var cluster = try K3sCaseCluster(
      """
      config kubelet-arg [image-gc-high-threshold=55]
      server-config disable [traefik,servicelb]
      server-config secrets-encryption true
      server master-1 server
      phase apps 1
      """)
    cluster.objects = [manifest]
    let observation = try cluster.observation { _, fact in
      switch "\(fact)" {
      case "phases": "\(phases)whole\n"
      case "applied-objects": "whole\n"
      case "object": "\(live)\nwhole\n"
      case "helm-releases": "\(releases)whole\n"
      default: nil
      }
    }
    return try planCluster(cluster, observation).graph.steps.filter {
      [ClusterObject.kind, PhaseGate.kind].contains($0.id.address.kind)
    }
  }

  /// Runs the instructions once, and returns `ready`, `waiting` or `failed` with the output.
  func outcome(of instructions: [Instruction]) throws -> (state: String, output: String) {
    for instruction in instructions {
      if case .wait = instruction {
        let result = try host.run(instruction)
        #expect(!result.errors.contains("sh:"), "\(result.errors)")
        if result.status != 0 { return ("waiting", result.output) }
      } else {
        let result = try host.apply([instruction])
        if result.status != 0 { return ("failed", result.errors) }
      }
    }
    return ("ready", "")
  }

  /// Runs the first diagnosis found among the wait instructions.
  func diagnose(_ instructions: [Instruction]) throws -> WaitPolicy {
    var policy = WaitPolicy(interval: .seconds(1), backsOff: false)
    for case .wait(let wait) in instructions {
      guard let diagnosis = wait.diagnosis.flatMap({ Catalogue.core.diagnosesByName[$0] }) else {
        continue
      }
      let result = try host.run(.run(script: diagnosis.script(of: wait.subject)))
      #expect(result.errors.isEmpty)
      policy.recordDiagnosis(result.output, by: diagnosis)
      break
    }
    return policy
  }
}
