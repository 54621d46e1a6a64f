import HelixModel
package import HelixPlan
package import HelixRun

/// A plan as text.
package struct PlanText {
  /// The level of detail.
  package enum Detail: Sendable {
    /// Only creations, replacements, deletions, restarts, and deferred or refused changes.
    case summary
    /// Every change, shown once for all hosts that share it.
    case changes
    /// Each host separately, including its steps and unchanged resources.
    case steps
  }

  /// The column at which text wraps.
  static let width = 100
  /// The maximum number of lines shown from the start of new content.
  private static let maxNewLines = 4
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
    return body(plan) + time + closingLine(plan, hostCount: hostCount) + "\n"
  }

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
    let counts = plan.counts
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
    let sections = sections(plan)
    var refusals: Set<[PlanLine]> = []
    let text = sections.map { section in
      heading(section.title) + blockedChanges(section, &refusals)
        + section.changes.filter { $0.change.status == .planned }.map { change in
          var lines = shortenedDetails(change)
          return entryHeading(change.text.mark, title(of: change, taking: &lines)) + render(lines)
        }.joined() + "\n"
    }.joined()
    let isComplete = sections.allSatisfy { section in
      section.scopes.count == 1
        && section.changes.allSatisfy {
          $0.change.bundle == nil && !isTruncated($0)
            && !$0.change.fields.contains(where: \.isWholeGeneratedFile)
        }
    }
    return isComplete ? text : text + style.paint(Self.truncationHint, .faint) + "\n\n"
  }

  private func sections(_ plan: Plan) -> [SharedChanges.Section] {
    SharedChanges.sections(plan.changes.filter(\.isDifference))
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

  /// Returns the title of a change.
  ///
  /// If `details` is a single short field, that field is moved into the title.
  private func title(of change: SharedChange, taking details: inout [PlanLine]) -> String {
    let title = change.text.title
    guard details.count == 1, details[0].role == .field,
      title.count + details[0].text.count + 7 <= Self.width
    else { return title }
    return "\(title) (\(details.removeLast().text))"
  }

  /// Returns the details with new content truncated and most context lines removed.
  private func shortenedDetails(_ change: SharedChange) -> [PlanLine] {
    var lines: [PlanLine] = []
    var place = 0
    let details = change.text.details
    while place < details.count {
      let block = details[place...].prefix { $0.role == details[place].role }
      switch details[place].role {
      case .plain, .label, .command: lines += block
      case .field: lines += joined(Array(block), isNew: change.change.action == .create)
      case .content: lines += excerpt(block, keeping: change.differingLineIndices)
      }
      place = block.endIndex
    }
    return lines
  }

  /// Joins fields into one line if they fit, or if the resource is new.
  private func joined(_ fields: [PlanLine], isNew: Bool) -> [PlanLine] {
    let text = fields.map(\.text).joined(separator: ", ")
    return isNew || text.count <= Self.width - 6 ? [PlanLine(text, role: .field)] : fields
  }

  /// Returns the changed lines of a diff, with one line of context.
  ///
  /// For new content, returns the first lines and the lines that differ between hosts.
  private func excerpt(_ block: ArraySlice<PlanLine>, keeping variants: Set<Int>) -> [PlanLine] {
    let isNew = isNewText(block)
    let changed = block.indices.filter { [.green, .red].contains(block[$0].colour) }
    let kept =
      isNew
      ? Set(block.indices.prefix(isTruncated(block) ? Self.maxNewLines : .max)).union(variants)
      : Set(changed.flatMap { [$0 - 1, $0, $0 + 1] })
    var lines: [PlanLine] = []
    var last = block.startIndex - 1
    for place in block.indices where kept.contains(place) && block[place].colour != .cyan {
      if last >= block.startIndex, place > last + 1 {
        lines.append(PlanLine("…", .faint, role: .content))
      }
      var line = block[place]
      if isNew, isLong(line) { line.text = line.text.prefix(Self.width - 9) + "…" }
      lines.append(line)
      last = place
    }
    let rest = block.endIndex - 1 - last
    if isNew, rest > 0 { lines.append(PlanLine("… \(rest) more", .faint, role: .content)) }
    return lines
  }

  private func isNewText(_ block: ArraySlice<PlanLine>) -> Bool {
    block.allSatisfy { $0.colour == nil }
  }

  /// Returns whether new content is long enough to be truncated.
  ///
  /// Content that exceeds the limit by only one line is shown in full.
  private func isTruncated(_ block: ArraySlice<PlanLine>) -> Bool {
    isNewText(block) && block.count > Self.maxNewLines + 1
  }

  private func isLong(_ line: PlanLine) -> Bool { line.text.count > Self.width - 8 }

  private func isTruncated(_ change: SharedChange) -> Bool {
    let content = change.text.details.filter { $0.role == .content }[...]
    return isTruncated(content) || isNewText(content) && content.contains(where: isLong)
  }
}

// MARK: - Summary

extension PlanText {
  private func summary(_ plan: Plan) -> String {
    var refusals: Set<[PlanLine]> = []
    return sections(plan).map { section in
      var lines = ""
      let planned = section.changes.filter { $0.change.status == .planned }
      let created = planned.filter { $0.change.action == .create }
      if let mark = created.first?.text.mark {
        let types = created.groups(by: \.change.address.kind).map { type, all in
          all.count == 1 ? type : "\(all.count) \(type)"
        }
        // In the sections of the cluster and providers, list new objects by name, which is more informative than a
        // count per type.
        let titles =
          section.isHostSection ? [types.joined(separator: ", ")] : created.map(\.text.title)
        lines += titles.map { entryHeading(mark, $0) }.joined()
      }
      for change in planned where [.replace, .delete].contains(change.change.action) {
        lines += entryHeading(change.text.mark, change.text.title)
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
    let steps = Dictionary(
      plan.graph.steps.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })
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
    let (after, ended) = (others(step.after), others(step.follows))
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
    (usesDiffSyntax && ["+", "-"].contains(mark.text) ? "\(mark.text)   " : "  \(painted(mark)) ")
      + indented(title, by: 4).dropFirst(4)
  }

  private func render(_ lines: [PlanLine]) -> String {
    lines.map { line in
      switch line.role {
      case .content where usesDiffSyntax && [.green, .red].contains(line.colour):
        "\(line.text.prefix(1))        \(line.text.dropFirst())\n"
      case .content: "        \(painted(line))\n"
      case .command: "      \(painted(line))\n"
      case .plain, .field, .label: indented(line.text, by: 6, line.colour)
      }
    }.joined()
  }

  private func painted(_ line: PlanLine) -> String {
    line.colour.map { style.paint(line.text, $0) } ?? line.text
  }

  /// Wraps and indents text; continuation lines get two more spaces.
  private func indented(_ text: String, by indent: Int, _ colour: Style.Colour? = nil) -> String {
    wrapped(text, width: Self.width - indent, indent: 2).enumerated().map { number, line in
      String(repeating: " ", count: number == 0 ? indent : indent + 2)
        + painted(PlanLine(line, colour)) + "\n"
    }.joined()
  }
}
