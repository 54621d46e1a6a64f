import FoundationEssentials
import Glibc
package import HelixModel
package import HelixPlan
import HelixRun
package import HelixSecrets
import HelixSystem

/// The plan document that `--json` prints and `--out` writes.
package struct SavedPlan: Codable, Sendable {
  private static let maximumMiB: Int = 256
  static let formatName = "helix-infra/plan"
  /// The name of the `sources` entry that stores the identifier of the fingerprint key.
  ///
  /// No source file has this name.
  private static let fingerprintKeyEntryName = "fingerprint key"

  var format = SavedPlan.formatName
  /// The program that wrote the plan; nil for version 0.3 and earlier.
  var writtenBy: String? = Build.description
  package var request: PlanRequest
  /// The SHA-256 of every file that was read, to detect later edits.
  var sources: [String: String]
  /// The fingerprint of each `-e` variable that has a credential, and that `request` therefore omits.
  var credentials: [String: String]?
  package var hosts: [HostName]
  var summary: Summary
  package var plan: Plan

  struct Summary: Codable, Sendable {
    var create: Int
    var update: Int
    var replace: Int
    var delete: Int
    /// The number of deferred changes.
    var heldBack: Int
    var refused: Int
  }

  package init(
    request: PlanRequest, sources: [String: String], hosts: [HostName], plan: Plan,
    key: KeyedFingerprinter
  ) {
    self.request = request
    self.sources = sources
    self.sources[Self.fingerprintKeyEntryName] = Self.identifier(of: key)
    self.hosts = hosts
    self.plan = plan
    let counts = plan.counts
    let (heldBack, refused) = plan.blockedCounts
    summary = Summary(
      create: counts[.create] ?? 0, update: counts[.update] ?? 0,
      replace: counts[.replace] ?? 0, delete: counts[.delete] ?? 0, heldBack: heldBack,
      refused: refused)
  }
}

extension SavedPlan {
  /// Reads a saved plan.
  ///
  /// - Throws: `Diagnostics` if the file is not a plan, or has a format that this version does not support.
  package static func read(path: String, catalogue: Catalogue) throws -> SavedPlan {
    let data: Data
    do {
      guard let bytes = try LocalFile.read(path, limit: maximumMiB << 20) else {
        throw SystemError(code: ENOENT)
      }
      data = Data(bytes)
    } catch let error as SystemError {
      throw invalidPlanError(
        "cannot read the saved plan \"\(path)\"",
        reason: error.code == EFBIG ? "it is larger than \(maximumMiB) MiB" : error.reason,
        remedy: "create a plan: \(.plan(out: path))")
    }
    struct Head: Decodable {
      struct Inner: Decodable { var format: Int }
      var format: String
      var plan: Inner
    }
    let head = try? JSONDecoder().decode(Head.self, from: data)
    guard let head, head.format == formatName else {
      throw invalidPlanError(
        "\"\(path)\" is not a saved plan",
        reason: "the file is not a JSON document with the format \"\(formatName)\"",
        remedy: "pass a file written by helix-infra plan --out")
    }
    guard head.plan.format <= Plan.currentFormat else {
      throw invalidPlanError(
        "\"\(path)\" was created by a newer version of helix-infra",
        reason: "its format is \(head.plan.format); this version reads up to \(Plan.currentFormat)",
        remedy: "update helix-infra, or run \(.plan)")
    }
    do {
      return try decoder(accepting: catalogue.cloudAPIs.map { $0.changeType })
        .decode(SavedPlan.self, from: data)
    } catch {
      throw invalidPlanError(
        "\"\(path)\" is corrupt", reason: "parts of the saved plan are missing or malformed",
        remedy: "run \(.plan)")
    }
  }

  private static func decoder(accepting types: [any ProviderChange.Type]) -> JSONDecoder {
    let decoder = JSONDecoder()
    decoder.userInfo = AnyProviderChange.userInfo(accepting: types)
    return decoder
  }

  /// A decoder for an edited copy of this plan.
  var decoder: JSONDecoder {
    let instructions: [Instruction] = plan.graph.steps.flatMap { $0.instructions + $0.undo }
    return Self.decoder(
      accepting: instructions.compactMap { (instruction: Instruction) in
        guard case .provider(let change) = instruction else { return nil }
        return type(of: change.base)
      })
  }

  /// Returns the plan with the current advice in each step that is otherwise unchanged.
  ///
  /// The file has only the text of the advice, and another version may have worded it differently.
  func withAdvice(of current: Plan) throws -> SavedPlan {
    let currentSteps = current.stepsByID
    func updated(_ saved: [Instruction], _ now: [Instruction]?) -> [Instruction] {
      guard let now, now.map(\.withoutAdvice) == saved.map(\.withoutAdvice) else { return saved }
      return now
    }
    var copy = self
    copy.plan.graph = try StepGraph(
      plan.graph.steps.map { saved in
        var step = saved
        step.instructions = updated(saved.instructions, currentSteps[saved.id]?.instructions)
        step.undo = updated(saved.undo, currentSteps[saved.id]?.undo)
        return step
      })
    return copy
  }

  private static func invalidPlanError(
    _ summary: String, reason: String, remedy: Remedy
  ) -> Diagnostics {
    Diagnostics(Diagnostic(summary, reason: reason, remedy: remedy))
  }

  /// Returns the files that have changed since the plan was made.
  func changedSources(now: [String: String]) -> [String] {
    Set(sources.keys).union(now.keys)
      .filter { $0 != Self.fingerprintKeyEntryName && sources[$0] != now[$0] }.sorted()
  }

  /// Returns an error if the plan was created with a different fingerprint key.
  ///
  /// Returns nil if the keys match or the plan does not record its key.
  func keyMismatchError(now key: KeyedFingerprinter) -> Diagnostic? {
    guard let then = sources[Self.fingerprintKeyEntryName], then != Self.identifier(of: key) else {
      return nil
    }
    return Diagnostic(
      "the plan was created with a different fingerprint key",
      reason: "without that key, helix-infra cannot check whether the secrets have changed",
      remedy:
        "set HELIX_FINGERPRINT_KEY_FILE to the same key on both machines and run \(.plan), or"
        + " plan and apply in the same checkout")
  }

  /// Returns an identifier for the key without revealing the key's value.
  private static func identifier(of key: KeyedFingerprinter) -> String {
    key.fingerprint(ofValue: Array(fingerprintKeyEntryName.utf8))
  }

  /// Returns the facts that have changed since planning, considering only facts used by pending changes.
  func changedFacts(now: Plan) -> [ChangedFact] {
    let present = Dictionary(
      now.changes.flatMap(\.usedFacts).map { (FactKey($0), $0.summary) },
      uniquingKeysWith: { first, _ in first })
    var seen: Set<FactKey> = []
    return plan.pendingChanges.flatMap { change in
      change.usedFacts.compactMap { usedFact -> ChangedFact? in
        let key = FactKey(usedFact)
        guard present[key] != usedFact.summary, seen.insert(key).inserted else { return nil }
        // The summary of an object is only a digest.
        if usedFact.summary.count == 16, usedFact.summary.allSatisfy(\.isHexDigit),
          let field = ChangedFact(firstFieldOf: change, differingIn: now, on: usedFact.host)
        {
          return field
        }
        return ChangedFact(
          host: usedFact.host, fact: usedFact.fact, address: change.address,
          before: URLLogins.hidden(in: usedFact.summary), now: present[key].map(URLLogins.hidden))
      }
    }
  }

  /// Returns the addresses of pending changes that are different or missing in the current plan.
  ///
  /// `changedFacts` compares only fact summaries. This check also covers details missing from the summaries, and other
  /// inputs such as secret values.
  func differingChanges(now: Plan) -> [ResourceAddress] {
    let present = Dictionary(
      now.changes.map { ($0.address, $0) }, uniquingKeysWith: { first, _ in first })
    let changes = plan.pendingChanges.filter { change in
      guard let other = present[change.address] else { return true }
      return change.action != other.action || change.status != other.status
        || !Set(other.losses ?? []).isSubset(of: change.losses ?? []) || change.steps != other.steps
    }
    let (saved, current) = (plan.stepsByID, now.stepsByID)
    // Many steps have the same prerequisites, so each pair of lists is compared once.
    var isCovered: [[[StepID]]: Bool] = [:]
    let steps = plan.graph.steps.filter { step in
      // Shared steps are numbered within their plan, so only what they stand for can be compared.
      guard !step.id.isSharedPrerequisite else { return false }
      guard let other = current[step.id], step.matches(other, among: saved) else { return true }
      let lists: [[StepID]] = [step.after, other.after]
      isCovered[lists] =
        isCovered[lists]
        ?? Set(current.prerequisites(of: other)).subtracting(saved.prerequisites(of: step))
        .allSatisfy { saved[$0] == nil }
      return isCovered[lists] == false
    }
    // The timeout is not compared, because it only limits how long a step waits for quorum.
    let isQuorumDifferent: Bool =
      plan.quorum?.servers != now.quorum?.servers || plan.quorum?.script != now.quorum?.script
    let voters = plan.graph.steps.filter { isQuorumDifferent && $0.quorumCost != nil }
    return (changes.map(\.address) + (steps + voters).map(\.id.address)).uniqued()
  }

  private struct FactKey: Hashable {
    let host: HostName
    let fact: FactID

    init(_ usedFact: UsedFact) {
      host = usedFact.host
      fact = usedFact.fact
    }
  }
}

extension Instruction {
  var withoutAdvice: Instruction {
    switch self {
    case .launch(var launch):
      launch.failures = launch.failures?.mapValues { _ in Diagnostic("") }
      return .launch(launch)
    case .wait(var wait):
      (wait.remedy, wait.knownRemedies) = (nil, nil)
      return .wait(wait)
    default: return self
    }
  }
}

extension Step {
  /// Returns whether a saved step does what the current one does, and follows the same steps of the saved plan.
  ///
  /// The current plan may have further changes, and so further dependencies.
  fileprivate func matches(_ current: Step, among saved: [StepID: Step]) -> Bool {
    var expected: Step = current
    (expected.title, expected.after, expected.follows) = (title, after, follows)
    expected.toleratesDeferralOf = toleratesDeferralOf
    return expected == self
      && Set(current.follows).subtracting(follows).allSatisfy { saved[$0] == nil }
  }
}

/// A fact that has changed since a saved plan relied on it.
struct ChangedFact: Equatable {
  var host: HostName
  var fact: FactID
  /// The resource whose change relied on the fact.
  var address: ResourceAddress
  var before: String
  /// The current summary; nil if no resource reads the fact any more.
  var now: String?

  var diagnostic: Diagnostic {
    let (position, then, present) = firstDifference
    return Diagnostic(
      "saved plan is stale: \(fact)\(position) changed from \(then) to \(present)",
      reason: "\(address) was planned with the earlier value",
      remedy: "run \(.plan), then review and apply the new plan",
      at: .host(host, address: nil))
  }

  /// The old and new values of the fact, reduced to the first differing line for multiline values.
  private var firstDifference: (position: String, then: String, now: String) {
    let quoted = { (line: Substring?) -> String? in line.map { "\"\($0)\"" } }
    guard let now else { return ("", "\"\(before)\"", "unknown") }
    let lines = [before, now].map {
      $0.split(separator: "\n", omittingEmptySubsequences: false)
    }
    guard lines.contains(where: { $0.count > 1 }) else {
      return ("", "\"\(before)\"", "\"\(now)\"")
    }
    let same = zip(lines[0], lines[1]).prefix { $0 == $1 }.count
    let (then, present) = (lines[0].dropFirst(same).first, lines[1].dropFirst(same).first)
    return (", line \(same + 1),", quoted(then) ?? "(absent)", quoted(present) ?? "(absent)")
  }
}

extension ChangedFact {
  /// Returns the first field whose live value is not the one that a saved change shows; nil if there is none.
  fileprivate init?(firstFieldOf change: Change, differingIn now: Plan, on host: HostName) {
    let current: [FieldChange] = now.changes.first { $0.address == change.address }?.fields ?? []
    guard let field = current.first(where: { $0.diff == nil && !change.fields.contains($0) }) else {
      return nil
    }
    // A field that the saved change lacks had the desired value.
    let then: String? = change.fields.first { $0.name == field.name }.map(\.before) ?? field.after
    guard then != field.before else { return nil }
    self.init(
      host: host, fact: FactID(field.name), address: change.address,
      before: URLLogins.hidden(in: then ?? "(absent)"),
      now: URLLogins.hidden(in: field.before ?? "(absent)"))
  }
}
