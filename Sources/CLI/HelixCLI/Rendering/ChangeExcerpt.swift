import HelixK3s
import HelixModel
import HelixPlan

/// The short form of a planned change: one line for a simple resource, and excerpts of long contents.
struct ChangeExcerpt {
  /// The maximum number of lines shown from the start of new content.
  private static let maxNewLines = 4

  private(set) var title: String
  private(set) var lines: [PlanLine] = []
  /// Whether lines that change were omitted or shortened.
  private(set) var isCut = false
  private let shared: SharedChange

  /// `isLongPlan` also cuts the diffs of files, and omits the contents of new Kubernetes objects.
  init(_ shared: SharedChange, isLongPlan: Bool) {
    self.shared = shared
    title = shared.text.title
    let details = shared.text.details
    let kind = shared.change.address.kind
    var place = 0
    while place < details.count {
      let block = details[place...].prefix { $0.role == details[place].role }
      switch details[place].role {
      case .plain, .label, .command: lines += block
      case .field: lines += joined(Array(block))
      case .content where isLongPlan && kind == "object" && shared.change.action == .create:
        isCut = true
      case .content where block.allSatisfy { $0.colour == nil }: addNewContent(block)
      case .content: addDiff(block, mayCut: isLongPlan && kind == "file")
      }
      place = block.endIndex
    }
    moveFieldsToTitle()
  }

  /// Joins fields into one line if they fit, or if the resource is new.
  private func joined(_ fields: [PlanLine]) -> [PlanLine] {
    let text = fields.map(\.text).joined(separator: ", ")
    let isNew = shared.change.action == .create
    return isNew || text.count <= PlanText.width - 6 ? [PlanLine(text, role: .field)] : fields
  }

  /// Whether the fields say all that the reason does: the resource is new, or a host setting with no other details.
  private var isSimple: Bool {
    let change = shared.change
    guard change.steps.count == 1, change.disruption == nil else { return false }
    let isSetting = change.address.host != nil || change.isBookkeeping
    return change.action == .create || change.action == .update && isSetting && lines.count == 1
  }

  /// Moves a single line of fields into the title; a simple resource drops its reason to make room.
  private mutating func moveFieldsToTitle() {
    guard let fields = lines.first, fields.role == .field,
      !lines.dropFirst().contains(where: { $0.role == .field })
    else { return }
    let change = shared.change
    var titles = ["\(title) (\(fields.text))"]
    if isSimple {
      titles.append("\(shared.text.name)  \(fields.text)\(ChangeText.originSuffix(of: change))")
    }
    guard let short = titles.first(where: { $0.count <= PlanText.width - 4 }) else { return }
    title = short
    lines.removeFirst()
  }

  /// Adds the first lines and the lines that differ between hosts; the settings of k3s are never cut.
  private mutating func addNewContent(_ block: ArraySlice<PlanLine>) {
    guard !K3sService.settingKinds.contains(shared.change.address.kind) else {
      return lines += block
    }
    let first = block.indices.prefix(block.count > Self.maxNewLines + 1 ? Self.maxNewLines : .max)
    let kept = block.indices.filter {
      first.contains($0) || shared.differingLineIndices.contains($0)
    }
    for var line in excerpt(block, kept) {
      if line.text.count > PlanText.width - 8 {
        (line.text, isCut) = (line.text.prefix(PlanText.width - 9) + "…", true)
      }
      lines.append(line)
    }
    isCut = isCut || kept.count < block.count
    addCount(ofOmitted: block.endIndex - 1 - (kept.last ?? block.endIndex - 1))
  }

  /// Adds the changed lines with one line of context, or only the first removed and the first added line.
  private mutating func addDiff(_ block: ArraySlice<PlanLine>, mayCut: Bool) {
    let changed = block.indices.filter { [.green, .red].contains(block[$0].colour) }
    if mayCut, changed.count > Self.maxNewLines {
      let first = [Style.Colour.red, .green].compactMap { colour in
        block.first { $0.colour == colour }
      }
      lines += first
      return addCount(ofOmitted: changed.count - first.count)
    }
    let near = Set(changed.flatMap { [$0 - 1, $0, $0 + 1] })
    lines += excerpt(block, block.indices.filter { near.contains($0) && block[$0].colour != .cyan })
  }

  /// Returns the lines at ascending indices, with an ellipsis for each gap.
  private func excerpt(_ block: ArraySlice<PlanLine>, _ kept: [Int]) -> [PlanLine] {
    var lines: [PlanLine] = []
    var previous: Int?
    for index in kept {
      if let previous, index > previous + 1 { lines.append(PlanLine("…", .faint, role: .content)) }
      lines.append(block[index])
      previous = index
    }
    return lines
  }

  private mutating func addCount(ofOmitted count: Int) {
    guard count > 0 else { return }
    lines.append(PlanLine("… \(count) more", .faint, role: .content))
    isCut = true
  }
}
