import Foundation
import HelixApp
import HelixModel
package import HelixPlan
import HelixSecrets
import TestSupport

@testable package import HelixRun

/// A sample rolling restart plan, with events simulated by the real scheduler using fixed step durations.
package struct ExampleRollout: Sendable {
  package enum Ending: Sendable { case success, rollback, interruption }

  package let servers: [String]
  package let agents: [String]
  package let plan: Plan

  package init(nodes: Int, content: String = "+  - max-pods=200", suffix: String = "") throws {
    servers = (1...min(3, nodes)).map { "master-\($0)\(suffix)" }
    agents = (0..<nodes - servers.count).map { "worker-\($0 + 1)\(suffix)" }
    var (changes, steps, restarts): ([Change], [Step], [StepID]) = ([], [], [])
    for (index, name) in (servers + agents).enumerated() {
      let (host, isServer) = (HostName(name), index < servers.count)
      let config = StepID(ResourceAddress(host: host, kind: "k3s-config"), "write")
      let service = StepID(ResourceAddress(host: host, kind: "k3s-service"), "restart")
      let restart = Step(
        service, title: "restart k3s on \(name) and wait until it is healthy", host: host,
        after: [config] + restarts.prefix(servers.count + 1),
        instructions: [.launch(BackgroundScript("restart", script: ":", timeout: 600))],
        quorumCost: isServer ? .voter(host) : nil, healthyVoterOnSuccess: isServer ? host : nil,
        timeout: 720)
      steps += [
        Step(
          config, title: "write the k3s config on \(name)", host: host,
          instructions: [.run(script: ":")]),
        restart.withCanaryWatch(for: index == 0 || index == servers.count ? 60 : 0),
      ]
      restarts.append(service)
      let diff = "@@ -1,2 +1,2 @@\n kubelet-arg:\n-  - max-pods=110\n\(content)"
      changes += [
        Change(
          address: config.address, action: .update,
          fields: [FieldChange("/etc/rancher/k3s/config.yaml", diff: diff)],
          reason: "config file differs", steps: [config]),
        Change(
          address: service.address, action: .update, reason: "the config changes",
          disruption: "restarts k3s on \(name)", steps: [service]),
      ]
    }
    var plan = Plan(changes: changes, graph: try StepGraph(steps))
    plan.cluster = "home"
    self.plan = plan
  }

  /// Returns the timestamped events of the run.
  ///
  /// Writing a file takes 1 s. A restart takes 20 s plus any canary period. With `.rollback`, the first server fails.
  /// With `.interruption`, the run is interrupted while the second server restarts.
  package func events(_ ending: Ending = .success, log: String = "max-pods is invalid") -> [(
    time: Double, event: Event
  )] {
    var walk = GraphWalk(plan.graph)
    var (now, running) = (0.0, [(step: Step, start: Double, end: Double)]())
    let start = Event.RunStarted(
      changes: [:], steps: plan.graph.steps.count, parallelism: 10, command: "apply",
      user: "alice on laptop", hosts: plan.changedScopes, cluster: plan.cluster)
    var events: [(time: Double, event: Event)] = [(0, .runStarted(start))]
    var voters: Event.Voters {
      let changing = running.count { $0.step.quorumCost != nil }
      return .init(healthy: servers.count - changing, changing: changing, total: servers.count)
    }
    while true {
      for step in walk.begin(atMost: 10).started {
        let isRestart = step.id.name == "restart"
        running.append((step, now, now + (isRestart ? 20 : 1) + Double(step.watch ?? 0)))
        let started = Event.StepStarted(
          step: step.id, title: step.title, host: step.host, after: step.after,
          spends: step.quorumCost,
          watch: step.watch, voters: isRestart ? voters : nil)
        events += [
          (now, .stepStarted(started)),
          (now, .instructionStarted(.init(step: step.id, number: 1, of: 1, words: ""))),
        ]
        guard isRestart, let host = step.host else { continue }
        let status =
          "waiting until the API on \(host) is ready and the kubelet has renewed its lease"
        events.append((now, .note(.init(step: step.id, text: status, isStatus: true))))
      }
      guard let next = running.indices.min(by: { running[$0].end < running[$1].end }) else { break }
      let (step, startTime, end) = running.remove(at: next)
      var outcome = StepOutcome.done
      if ending == .rollback, step.quorumCost != nil {
        outcome = .failed(Self.rollbackError(step, log))
      }
      if ending == .interruption, step.quorumCost != nil, step.watch == nil {
        events.append((startTime + 5, .runStopping(.init(running: [step.id], atOnce: true))))
        outcome = .interrupted
      }
      now = end
      let ended = Event.StepEnded(
        step: step.id, outcome: outcome, seconds: end - startTime,
        voters: step.quorumCost.map { _ in voters })
      events.append((now, .stepEnded(ended)))
      for (skipped, blame) in walk.end(step.id, outcome) ?? [] {
        events.append(
          (now, .stepEnded(.init(step: skipped.id, outcome: .skipped(blame: blame), seconds: 0))))
      }
    }
    let verdict = RunSummary.Verdict(of: walk.outcomes.map(\.outcome))
    return events + [(now, .runEnded(.init(verdict: verdict, steps: [:], seconds: now)))]
  }

  private static func rollbackError(_ step: Step, _ log: String) -> Diagnostic {
    Diagnostic(
      "\(step.id.address.scope.name) failed its health check; the change was rolled back",
      evidence: .init(
        command: step.title, status: BackgroundScript.rolledBackStatus, lastLines: [log]))
  }

  /// Returns the text of a run record.
  package static func record(_ events: [(time: Double, event: Event)]) throws -> String {
    try events.map { time, event in
      let time = UTCTimestamp.text(milliseconds: 1_798_000_000_000 + Int64(time * 1000))
      let line = RunRecord.Line(version: 1, time: time, event: event)
      return String(decoding: try line.jsonLine(), as: UTF8.self)
    }.joined()
  }

  /// Returns the text of the saved plan.
  package func savedPlanText() throws -> String {
    struct NoSecrets: SecretStore {
      func value(of name: SecretName) throws -> SecretValue { throw Diagnostic("no secrets") }
    }
    let saved = SavedPlan(
      request: PlanRequest(inventory: "inventory", playbooks: []), sources: [:],
      hosts: (servers + agents).map { HostName($0) }, plan: plan,
      key: KeyedFingerprinter(key: SecretValue("key"), secrets: NoSecrets()))
    return String(decoding: try saved.jsonDocument(), as: UTF8.self)
  }
}
