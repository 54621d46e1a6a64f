import HelixK3s
import HelixModel
package import HelixPlan
package import HelixRun

/// A plan as text.
package struct PlanText {
  /// The level of detail.
  package enum Detail: Sendable {
    /// The name of each change without its fields, the restarts, and deferred or refused changes.
    case summary
    /// Every change, shown once for all hosts that share it.
    case changes
    /// Each host separately, including its steps and unchanged resources.
    case steps
  }

  /// The column at which text wraps.
  static let width = 100
  /// The number of lines above which a plan begins with its totals.
  private static let maxShortLines = 24
  /// The number of lines above which more contents are cut.
  private static let maxUncutLines = 80
  private static let truncationHint = "Use -v to show every change and step for each host."

  let style: Style
  let detail: Detail
  /// Whether to put `+` and `-` in the first column, as Markdown diff highlighting requires.
  var usesDiffSyntax = false
  /// The errors printed before the plan.
  ///
  /// The plan refers to these errors instead of repeating them.
  var errorsAbove: Set<Diagnostic> = []
  /// The errors that are printed after the plan.
  var errorsBelow: Set<Diagnostic> = []

  package init(style: Style = .plain, detail: Detail = .changes) {
    self.style = style
    self.detail = detail
  }

  /// Renders the whole plan, including its closing line and a trailing newline.
  package func render(_ plan: Plan, hostCount: Int, estimate: RunEstimate? = nil) -> String {
    let time = estimate.flatMap { EstimateText.line($0, of: plan) }.map { $0 + "\n" } ?? ""
    let (body, summary) = (body(plan), PlanSummary(plan))
    let name = summary.nodeLines.isEmpty ? plan.cluster.map { ["Cluster: \(printable($0))"] } : nil
    let first =
      (name ?? []) + (lineCount(body) > Self.maxShortLines ? summary.lines : summary.essentialLines)
    return first.map { indented($0, by: 0, .bold) }.joined() + (first.isEmpty ? "" : "\n") + body
      + time + closingLine(plan, hostCount: hostCount) + "\n"
  }

  private func lineCount(_ text: String) -> Int { text.utf8.count { $0 == UInt8(ascii: "\n") } }

  /// Renders the changes and interruptions, without the closing line.
  func body(_ plan: Plan) -> String {
    let changes =
      switch detail {
      case .summary: summary(plan)
      case .changes: changesText(plan)
      case .steps: perHostText(plan)
      }
    return changes + interruptionsText(plan)
  }

  /// Returns `Plan: 12 to create, …` or `No changes. …`.
  func closingLine(_ plan: Plan, hostCount: Int) -> String {
    let counts = Dictionary(grouping: plan.pendingChanges.countedChanges, by: \.action)
      .mapValues(\.count)
    let (deferred, refused) = plan.blockedCounts
    var tail = ""
    if deferred > 0 { tail += " \(deferred) deferred." }
    if refused > 0 { tail += " \(refused) refused." }
    guard counts.isEmpty else {
      return "Plan: \(counts[.create] ?? 0) to create, \(counts[.update] ?? 0) to update, "
        + "\(counts[.replace] ?? 0) to replace, \(counts[.delete] ?? 0) to delete." + tail
    }
    guard tail.isEmpty else { return "No changes can be made now.\(tail)" }
    switch hostCount {
    case 0: return "No changes."
    case 1: return "No changes. 1 host matches."
    default: return "No changes. \(hostCount) hosts match."
    }
  }
}

// MARK: - Changes that hosts share

extension PlanText {
  private func changesText(_ plan: Plan) -> String {
    let sections = SharedChanges.sections(of: plan)
    let whole = changesText(sections, isLongPlan: false)
    return lineCount(whole) > Self.maxUncutLines
      ? changesText(sections, isLongPlan: true) : whole
  }

  private func changesText(_ sections: [SharedChanges.Section], isLongPlan: Bool) -> String {
    var refusals: Set<[PlanLine]> = []
    var cutExcerpts: Set<[PlanLine]> = []
    var text = ""
    var isComplete = true
    for section in sections {
      text += heading(section.title) + blockedChanges(section, &refusals)
      for shared in section.changes where shared.change.status == .planned {
        let excerpt = ChangeExcerpt(shared, isLongPlan: isLongPlan)
        // Contents that differ only after the cut would repeat the same lines.
        let isRepeated: Bool =
          isLongPlan && excerpt.isCut
          && !cutExcerpts.insert([PlanLine(excerpt.title)] + excerpt.lines).inserted
        text +=
          entryHeading(shared.text.mark, excerpt.title)
          + render(excerpt.lines.filter { !isRepeated || $0.role != .content })
        isComplete = isComplete && !excerpt.isCut && !shared.omitsContents
      }
      isComplete = isComplete && section.scopes.count == 1
      text += "\n"
    }
    return isComplete ? text : text + style.paint(Self.truncationHint, .faint) + "\n\n"
  }

  /// Renders the deferred and refused changes, grouped by reason.
  private func blockedChanges(_ section: SharedChanges.Section, _ refusals: inout Set<[PlanLine]>)
    -> String
  {
    let exceptions = section.changes.filter { $0.change.status != .planned }
    return exceptions.groups { $0.text.details }.map { details, changes in
      let titles = changes.groups { $0.text.mark }.map { mark, changes in
        let names = changes.map(\.text.name)
        // List every refusal. Shorten deferrals, because an unreachable host defers all its resources.
        let isShort = isDeferred(changes[0]) && names.count > 3
        let list =
          isShort ? "\(names[0]) and \(names.count - 1) more" : names.joined(separator: ", ")
        return entryHeading(mark, "\(list)  \(changes[0].text.reason)")
      }
      return titles.joined() + render(explanationLines(details, of: changes[0].change, &refusals))
    }.joined()
  }

  /// Returns the details of a change, or a cross-reference if the same details are printed elsewhere.
  ///
  /// `refusals` tracks the refusal details printed so far.
  private func explanationLines(
    _ details: [PlanLine], of change: Change, _ refusals: inout Set<[PlanLine]>
  ) -> [PlanLine] {
    switch change.status {
    case .deferred(let why) where errorsAbove.contains(why),
      .refused(let why) where errorsAbove.contains(why):
      [PlanLine("see the error above")]
    case .refused(let why) where errorsBelow.contains(why): [PlanLine("see the error below")]
    case .refused where details.count > 1:
      refusals.insert(details).inserted ? details : [PlanLine("\(details[0].text) (see above)")]
    default: details
    }
  }

  private func isDeferred(_ change: SharedChange) -> Bool {
    if case .deferred = change.change.status { true } else { false }
  }
}

// MARK: - Summary

extension PlanText {
  private func summary(_ plan: Plan) -> String {
    var refusals: Set<[PlanLine]> = []
    return SharedChanges.sections(of: plan).map { section in
      var lines = ""
      // The local kubeconfig is no change to the cluster, and every plan in CI may create it.
      let planned = section.changes.filter {
        $0.change.status == .planned && !$0.change.isBookkeeping && $0.change.address != .kubeconfig
      }
      for change in planned where [.replace, .delete].contains(change.change.action) {
        lines += entryHeading(change.text.mark, change.text.title)
      }
      for action in [Action.create, .update] {
        let changes = planned.filter { $0.change.action == action }
        guard let mark = changes.first?.text.mark else { continue }
        let types = changes.groups(by: \.change.address.kind).map { type, all in
          all.count == 1 ? type : "\(all.count) \(type)"
        }
        // In the sections of the cluster and providers, list objects by name, which is more informative than a count
        // per type.
        let titles =
          section.isHostSection ? [types.joined(separator: ", ")] : changes.map(\.text.title)
        lines += titles.map { entryHeading(mark, $0) }.joined()
      }
      lines += blockedChanges(section, &refusals)
      return lines.isEmpty ? "" : heading(section.title) + lines + "\n"
    }.joined()
  }

  /// Renders the service interruptions in dependency order; hosts with the same interruption share a line.
  private func interruptionsText(_ plan: Plan) -> String {
    let lines = plan.interruptionLines
    guard !lines.isEmpty else { return "" }
    return heading("interruptions, in this order") + lines.map { indented($0, by: 2) }.joined()
      + "\n"
  }
}

// MARK: - Per-host details

extension PlanText {
  private func perHostText(_ plan: Plan) -> String {
    let steps = plan.stepsByID
    var refusals: Set<[PlanLine]> = []
    return plan.changesByScope.map { scope, changes in
      var explained: Set<[PlanLine]> = []
      return heading(scope.name)
        + changes.map { change in
          let text = ChangeText(change, generated: .contents)
          let isNew = change.status == .planned || explained.insert(text.details).inserted
          return entryHeading(text.mark, text.title)
            + (isNew ? render(explanationLines(text.details, of: change, &refusals)) : "")
            + change.steps.compactMap { steps[$0] }.map { render($0, of: change, steps) }.joined()
        }.joined() + "\n"
    }.joined()
  }

  private func render(_ step: Step, of change: Change, _ steps: [StepID: Step]) -> String {
    // Append the step's host, unless the section heading or the title already names that host.
    let place =
      step.host.map { host in
        host == change.address.host || step.title.hasSuffix("on \(host)") ? "" : " (on \(host))"
      } ?? ""
    var notes: [String] = []
    if !step.undo.isEmpty {
      let undo = step.undo.map { printable($0.summary) }.joined(separator: ", then ")
      notes.append("if it fails: \(undo)")
    }
    // Omit dependencies on steps of the same host, because they are obvious.
    let others = { (ids: [StepID]) in
      ids.filter { $0.address.scope != change.address.scope }.compactMap { steps[$0] }
        .filter { $0.host != nil }.map(\.title)
    }
    let (after, ended) = (others(steps.prerequisites(of: step)), others(step.follows))
    if !after.isEmpty { notes.append("depends on: \(abbreviatedList(after))") }
    if !ended.isEmpty { notes.append("runs after: \(abbreviatedList(ended))") }
    return indented("> \(step.title)\(place)", by: 6, .faint)
      + notes.map { indented($0, by: 8, .faint) }.joined()
  }

  private func abbreviatedList(_ titles: [String]) -> String {
    let shown = titles.prefix(3).joined(separator: "; ")
    return titles.count > 3 ? "\(shown); \(titles.count - 3) more" : shown
  }
}

// MARK: - Lines

extension PlanText {
  private func heading(_ title: String) -> String { indented(title, by: 0, .bold) }

  private func entryHeading(_ mark: PlanLine, _ title: String) -> String {
    (usesDiffSyntax && ["+", "-"].contains(mark.text)
      ? "\(mark.text)   " : "  \(style.paint(mark.text, mark.colour)) ")
      + indented(title, by: 4).dropFirst(4)
  }

  private func render(_ lines: [PlanLine]) -> String {
    lines.map { line in
      switch line.role {
      case .content where usesDiffSyntax && [.green, .red].contains(line.colour):
        "\(line.text.prefix(1))        \(line.text.dropFirst())\n"
      case .content: "        \(style.paint(line.text, line.colour))\n"
      case .command: style.fixLines(line.remedy ?? "", indent: 6).map { "      \($0)\n" }.joined()
      case .plain, .field, .label: indented(line.text, by: 6, line.colour)
      }
    }.joined()
  }

  /// Wraps and indents text; continuation lines get two more spaces.
  private func indented(_ text: String, by indent: Int, _ colour: Style.Colour? = nil) -> String {
    wrapped(text, width: Self.width - indent, indent: 2).enumerated().map { number, line in
      String(repeating: " ", count: number == 0 ? indent : indent + 2)
        + style.paint(URLLogins.hidden(in: line), colour) + "\n"
    }.joined()
  }
}
