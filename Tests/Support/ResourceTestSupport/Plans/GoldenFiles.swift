import Foundation
import HelixModel
import HelixPlan
import Synchronization
import TestSupport
import Testing

/// Most scenarios have the same scripts.
private let checkedScripts = Mutex<Set<String>>([])

/// Compares `text` with a scenario's plan.txt, and the plan with its refused.txt and steps.txt.
///
/// It also checks that the scripts define every function that they call.
func expectGoldenFiles(of plan: Plan, text: String, in folder: URL) throws {
  try expectRecorded(text, at: folder.appending(path: "plan.txt"))
  let scripts = plan.graph.steps.flatMap { $0.instructions + $0.undo }.compactMap(\.script)
  for script in Set(scripts) where checkedScripts.withLock({ $0.insert(script).inserted }) {
    let calls = ShellCalls(script)
    #expect(calls.called.subtracting(calls.defined) == [], "\(script.prefix(200))")
  }
  let refused = folder.appending(path: "refused.txt")
  if plan.refusals.isEmpty {
    #expect(!FileManager.default.fileExists(atPath: refused.path), "nothing was refused")
  } else {
    try expectRecorded(fixtureText(of: plan.refusals), at: refused)
  }
  let steps = folder.appending(path: "steps.txt")
  if FileManager.default.fileExists(atPath: steps.path) {
    try expectRecorded(fixtureText(ofSteps: plan.graph), at: steps)
  }
}

/// Formats a plan for plan.txt, where resources that are unchanged for a routine reason are only counted.
///
/// Resources of the types in `subjects` are always printed.
func goldenText(of plan: Plan, subjects: Set<String> = []) -> String {
  fixtureText(of: plan) { change in
    change.action == .none && change.status == .planned && change.fields.isEmpty
      && change.disruption == nil && !subjects.contains(change.address.kind)
      && routineReasons.contains("\(change.address.kind): \(change.reason)")
  }
}

/// The reasons for which each resource type is unchanged in scenarios that are about something else.
private let routineReasons: Set = [
  "after: no disruptive change to the node",
  "autoscaler: not installed",
  "before: no disruptive change to the node",
  "firewall: rules are up to date",
  "former-pools: no instances belong to a removed pool",
  "k3s-artifact: already v1.29.1+k3s2",
  "k3s-artifact: already v1.33.4+k3s1",
  "k3s-artifact: the restore does not install k3s",
  "k3s-component-baseline: the server is not upgraded",
  "k3s-components: no upgrade to check",
  "k3s-config: already up to date",
  "k3s-config: the restore does not install k3s",
  "k3s-drain: k3s version is unchanged",
  "k3s-host: the restore does not install k3s",
  "k3s-host: x86_64, Debian GNU/Linux 12 (bookworm), clock in sync, ports available",
  "k3s-member: already a member of the cluster",
  "k3s-node: no labels or taints are configured",
  "k3s-server-url: config does not point to a server that is being removed",
  "k3s-service: running and joined to the cluster",
  "k3s-token: the restore does not install k3s",
  "k3s-token: token is up to date",
  "k3s-uncordon: not cordoned by helix-infra",
  "k3s-unit: the restore does not install k3s",
  "k3s-unit: unit is up to date",
  "os-update: up to date",
  "package-lists: package lists are less than a day old",
  "pruning: no object was removed from the manifests",
  "snapshot: no server changes its k3s version",
  "upgrade-ladder: no upgrade remains for a later run",
]

/// Encodes a value so that equal values have equal text.
func sortedJSON(_ value: some Encodable) throws -> String {
  let encoder = JSONEncoder()
  encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
  return String(decoding: try encoder.encode(value), as: UTF8.self) + "\n"
}
