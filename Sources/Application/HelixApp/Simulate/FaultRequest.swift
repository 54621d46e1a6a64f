package import HelixModel
import HelixPlan
package import HelixRun

/// A parsed `--fault` argument, such as `kind=lost,host=master-2,step=*#restart`.
package struct FaultRequest {
  let text: String
  var kind: SimulatedFault.Kind
  var host: String?
  var step: String?

  /// - Throws: an error for each fault that cannot be parsed.
  package static func read(_ texts: [String]) throws(Diagnostics) -> [FaultRequest] {
    try flatMapCollectingErrors(texts) { (text) throws(Diagnostic) in [try FaultRequest(text)] }
  }

  /// Transforms every element and concatenates the results.
  ///
  /// - Throws: the errors of all elements.
  private static func flatMapCollectingErrors<Element, Value>(
    _ elements: [Element], _ read: (Element) throws(Diagnostic) -> [Value]
  ) throws(Diagnostics) -> [Value] {
    var problems: [Diagnostic] = []
    var results: [Value] = []
    for element in elements {
      do throws(Diagnostic) {
        results += try read(element)
      } catch {
        problems.append(error)
      }
    }
    guard problems.isEmpty else { throw Diagnostics(problems) }
    return results
  }

  private init(_ text: String) throws(Diagnostic) {
    self.text = text
    var kind: SimulatedFault.Kind?
    for part in text.split(separator: ",") {
      let halves = part.split(separator: "=", maxSplits: 1).map(String.init)
      guard halves.count == 2 else { throw Self.syntaxError(text, String(part)) }
      switch halves[0] {
      case "host": host = halves[1]
      case "step": step = halves[1]
      case "kind":
        kind = SimulatedFault.Kind(rawValue: halves[1])
        if kind == nil { throw Self.unknownKindError(halves[1]) }
      default: throw Self.syntaxError(text, String(part))
      }
    }
    guard let kind else { throw Self.syntaxError(text, nil) }
    self.kind = kind
  }

  private static func unknownKindError(_ word: String) -> Diagnostic {
    let known = SimulatedFault.Kind.allCases.map(\.rawValue)
    return Diagnostic(
      "unknown fault kind \"\(word)\"",
      reason: "the valid kinds are: \(known.joined(separator: ", "))",
      remedy: suggestion(for: word, among: known))
  }

  private static func syntaxError(_ text: String, _ part: String?) -> Diagnostic {
    Diagnostic(
      "invalid --fault \"\(text)\"",
      reason: part.map { "\"\($0)\" must start with kind=, host= or step=" } ?? "kind= is required",
      remedy: "use key=value pairs, for example kind=lost,host=master-2,step='*#restart'")
  }
}

extension FaultRequest {
  /// Resolves the requests against the hosts and steps of a plan.
  ///
  /// - Throws: an error for each unknown host or step, with the closest name as a suggestion.
  package static func resolve(
    _ requests: [FaultRequest], in setup: SimulationSetup
  ) throws(Diagnostics) -> [SimulatedFault] {
    try flatMapCollectingErrors(requests) { (request) throws(Diagnostic) in
      try request.resolved(in: setup)
    }
  }

  private func resolved(in setup: SimulationSetup) throws(Diagnostic) -> [SimulatedFault] {
    let host = try host.map { (name) throws(Diagnostic) in try Self.host(name, in: setup) }
    let steps = try steps(on: host, in: setup)
    switch kind {
    case .fail, .badChange, .broken, .disconnect:
      let affected = step == nil ? Array(steps.prefix(1)) : steps
      guard !affected.isEmpty else { throw noStepError(on: host) }
      return affected.map { SimulatedFault(kind, step: $0.id) }
    case .lost, .reboot, .voterDies:
      guard host != nil || step != nil else { throw missingHostError }
      let triggerStep = step == nil ? nil : steps.first
      return [SimulatedFault(kind, host: host ?? triggerStep?.host, step: triggerStep?.id)]
    case .ctrlC:
      return [SimulatedFault(kind, step: step == nil ? nil : steps.first?.id)]
    }
  }

  private static func host(
    _ name: String, in setup: SimulationSetup
  ) throws(Diagnostic) -> HostName {
    guard setup.hosts.contains(HostName(name)) else {
      throw Diagnostic(
        "host \"\(name)\" has no step in the plan and is not an etcd member",
        remedy: suggestion(for: name, among: setup.hosts.map(\.rawValue)))
    }
    return HostName(name)
  }

  /// Returns the steps on `host` that match the step glob.
  ///
  /// If the fault takes a host down, matching steps on all hosts are returned.
  private func steps(
    on host: HostName?, in setup: SimulationSetup
  ) throws(Diagnostic) -> [Step] {
    let isAnywhere = [.lost, .reboot, .voterDies].contains(kind)
    guard let step else { return setup.graph.steps.filter { host == nil || $0.host == host } }
    let glob = Glob(step)
    let found = setup.graph.steps.filter {
      glob.matches($0.id.description) && (isAnywhere || host == nil || $0.host == host)
    }
    guard found.isEmpty else { return found }
    let names = setup.graph.steps.map(\.id.description)
    throw Diagnostic(
      "no step in the plan matches \"\(step)\"" + (host.map { " on \($0)" } ?? ""),
      reason: names.first.map { "step IDs look like \($0)" } ?? "the plan has no steps",
      remedy: suggestion(for: step, among: names) ?? "list the steps: \(.graph)")
  }

  private func noStepError(on host: HostName?) -> Diagnostic {
    Diagnostic(
      host.map { "no step in the plan runs on \($0)" } ?? "the plan has no steps",
      remedy: "specify a host or a step in the plan; to list them, run: \(.graph)")
  }

  private var missingHostError: Diagnostic {
    Diagnostic(
      "--fault \"\(text)\" does not specify a host",
      reason: "kind=\(kind.rawValue) requires a host",
      remedy: "add host=NAME, or step=GLOB to use the host of that step")
  }
}
