import HelixModel
import HelixPlan
import HelixRun

/// The live part of the screen: a line for each host that is at work, as a pure function of events and
/// time.
struct RunScreen {
  private struct Underway {
    var title: String
    var host: String
    var detail: String
    var since: Double
  }

  private var queried: [HostName] = []
  private var underway: [StepID: Underway] = [:]
  /// The steps under way, in the order in which they began.
  private var order: [StepID] = []
  private var steps: [StepID: Step] = [:]
  /// How many steps each host has left, in the order of the plan.
  private var left: [(host: String, steps: Int)] = []
  private var total = 0
  private var ended = 0
  private var failed: Set<String> = []

  /// Takes the steps of a run before it begins.
  mutating func expect(_ graph: StepGraph) {
    var places: [String: Int] = [:]
    for step in graph.steps {
      steps[step.id] = step
      guard step.host != nil else { continue }
      let host = Self.subject(of: step.id)
      if let place = places[host] {
        left[place].steps += 1
      } else {
        places[host] = left.count
        left.append((host, 1))
      }
    }
  }

  /// Takes an event in that happened now, in seconds since any fixed moment.
  mutating func take(_ event: Event, now: Double) {
    switch event {
    case .hostAsked(let event): queried.append(event.host)
    case .hostAnswered(let event): queried.removeAll { $0 == event.host }
    case .hostSilent(let event): queried.removeAll { $0 == event.host }
    case .runStarted(let event): total = event.steps
    case .stepWaiting(let event):
      let since = underway[event.step]?.since
      begin(event.step, event.title, event.host, now: since ?? now)
      underway[event.step]?.detail = "waiting: \(event.words)"
    case .stepStarted(let event): begin(event.step, event.title, event.host, now: now)
    case .instructionStarted(let event):
      let wait = wait(event)
      underway[event.step]?.detail = wait ?? ""
    case .uploading(let event):
      underway[event.step]?.detail = "uploading \(event.file) \(event.percent) %"
    case .stepEnded(let event): end(event)
    case .note(let event): underway[event.step]?.detail = event.text
    case .runStopping, .runEnded: break
    }
  }

  /// Whom a step is about: a server drains a worker, and the worker is at work.
  private static func subject(of step: StepID) -> String { step.address.scope.name }

  private mutating func begin(_ step: StepID, _ title: String, _ host: HostName?, now: Double) {
    guard host != nil else { return }
    if underway[step] == nil { order.append(step) }
    underway[step] = Underway(
      title: title, host: Self.subject(of: step), detail: "", since: now)
  }

  /// What an instruction waits for and until when; nil for those that do something.
  private func wait(_ event: Event.InstructionStarted) -> String? {
    guard let instruction = steps[event.step]?.instructions.dropFirst(event.number - 1).first,
      case .wait(let wait) = instruction
    else { return nil }
    return "waiting until \(wait.condition), timeout \(wait.timeout) s"
  }

  private mutating func end(_ event: Event.StepEnded) {
    ended += 1
    order.removeAll { $0 == event.step }
    guard let host = underway.removeValue(forKey: event.step)?.host else { return }
    if let place = left.firstIndex(where: { $0.host == host }) { left[place].steps -= 1 }
    if case .failed = event.outcome { failed.insert(host) }
  }

  /// Whether nothing is under way, and there are no lines to show.
  var isEmpty: Bool { queried.isEmpty && order.isEmpty }

  /// The lines to show, none wider or more than asked for; empty when nothing is under way.
  func lines(width: Int, height: Int, now: Double) -> [String] {
    var lines: [String] = []
    if !queried.isEmpty {
      lines.append(
        "querying \(counted(queried.count, "host")): \(nameRanges(queried.map(\.rawValue), most: 4))"
      )
    }
    let hosts = atWork
    let room = max(1, height - 2)
    lines += hosts.prefix(room).map { line($0, now: now) }
    if hosts.count > room { lines.append("  and \(counted(hosts.count - room, "more host"))") }
    if total > 0, !hosts.isEmpty { lines.append(totals) }
    return lines.map { String($0.prefix(max(1, width - 1))) }
  }

  /// The steps under way of each host, in the order of the plan, so that lines stay where they are.
  private var atWork: [[Underway]] {
    let steps = Dictionary(grouping: order.compactMap { underway[$0] }, by: \.host)
    let planned = left.map(\.host)
    let others = steps.keys.filter { !planned.contains($0) }.sorted()
    return (planned + others).compactMap { steps[$0] }
  }

  private func line(_ steps: [Underway], now: Double) -> String {
    let step = steps[0]
    let detail = step.detail.isEmpty ? "" : " (\(printable(step.detail)))"
    let others = steps.count > 1 ? ", and \(steps.count - 1) more" : ""
    return "  \(step.host)  \(step.title)  \(Int(max(0, now - step.since))) s\(detail)\(others)"
  }

  private var totals: String {
    var parts = ["\(ended) of \(total) steps finished"]
    let hosts = left.map { (host: $0.host, isDone: $0.steps == 0) }
    let done = hosts.filter { $0.isDone && !failed.contains($0.host) }.map(\.host)
    let broken = hosts.map(\.host).filter(failed.contains)
    if !done.isEmpty { parts.append("done: \(nameRanges(done, most: 4))") }
    if !broken.isEmpty { parts.append("failed: \(nameRanges(broken, most: 4))") }
    return "  " + parts.joined(separator: "; ")
  }
}
