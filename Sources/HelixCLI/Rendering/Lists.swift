import HelixSSH
import HelixSpec

/// A number and its noun: `1 server`, `2 servers`.
func counted(_ number: Int, _ noun: String) -> String {
  "\(number) \(noun)\(number == 1 ? "" : "s")"
}

/// Names as people write them down: `worker-1 … worker-4, worker-7`.
///
/// At most so many parts are listed; the rest is counted.
func nameRanges(_ names: [String], most: Int = .max) -> String {
  var runs: [[NumberedName]] = []
  for name in names.map(NumberedName.init) {
    if let last = runs.last?.last, name.follows(last) {
      runs[runs.count - 1].append(name)
    } else {
      runs.append([name])
    }
  }
  // Two names are as short as a range of two.
  let parts = runs.flatMap { run in run.count < 3 ? run.map { [$0] } : [run] }
  var shown = parts.prefix(most).map { part in
    part.count == 1 ? part[0].whole : "\(part[0].whole) … \(part[part.count - 1].whole)"
  }
  let rest = parts.dropFirst(most).reduce(0) { $0 + $1.count }
  if rest > 0 { shown.append("\(rest) more") }
  return shown.joined(separator: ", ")
}

/// Values in which hosts differ, as one word: `node-{1 … 4}`, `{0600, 0644}`.
func variants(_ values: [String]) -> String {
  guard values.count > 1 else { return values.first ?? "" }
  let all = values.map { Array($0.unicodeScalars) }
  let scalars = all[0]
  var start = all.map { zip(scalars, $0).prefix { $0 == $1 }.count }.min() ?? 0
  // A number or a word is never cut in two.
  while start > 0, isWord(scalars[start - 1]) { start -= 1 }
  var end = all.map { zip(scalars.reversed(), $0.reversed()).prefix { $0 == $1 }.count }.min() ?? 0
  end = min(end, (all.map(\.count).min() ?? 0) - start)
  while end > 0, isWord(scalars[scalars.count - end]) { end -= 1 }
  let middles = all.map { text($0.dropFirst(start).dropLast(end)) }
  return text(scalars.prefix(start)) + "{\(nameRanges(middles, most: 6))}"
    + text(scalars.suffix(end))
}

private func isWord(_ scalar: Unicode.Scalar) -> Bool {
  scalar.properties.isAlphabetic || isDigit(scalar)
}

private func text(_ scalars: ArraySlice<Unicode.Scalar>) -> String {
  String(String.UnicodeScalarView(scalars))
}

/// A name around its last number, as `rack2-node` `07` ``.
private struct NumberedName {
  let whole: String
  private var before: Substring = ""
  private var digits: Substring = ""
  private var after: Substring = ""

  init(_ name: String) {
    whole = name
    let scalars = name.unicodeScalars
    // The parts of an IPv6 address are no decimal numbers.
    guard let last = scalars.lastIndex(where: isDigit), scalars.count(where: { $0 == ":" }) < 2
    else { return }
    let end = scalars.index(after: last)
    let start =
      scalars[..<end].lastIndex { !isDigit($0) }.map { scalars.index(after: $0) }
      ?? scalars.startIndex
    (before, digits, after) = (name[..<start], name[start..<end], name[end...])
  }

  func follows(_ other: NumberedName) -> Bool {
    guard let number = Int(digits), let previous = Int(other.digits), number - 1 == previous,
      before == other.before, after == other.after
    else { return false }
    return digits.count == other.digits.count
      || !(digits.hasPrefix("0") || other.digits.hasPrefix("0"))
  }
}

private func isDigit(_ scalar: Unicode.Scalar) -> Bool { ("0"..."9").contains(scalar) }

extension Sequence {
  /// The elements by a key, both in the order in which they first appear.
  func groups<Key: Hashable>(by key: (Element) -> Key) -> [(key: Key, elements: [Element])] {
    var places: [Key: Int] = [:]
    var groups: [(key: Key, elements: [Element])] = []
    for element in self {
      let key = key(element)
      if let place = places[key] {
        groups[place].elements.append(element)
      } else {
        places[key] = groups.count
        groups.append((key, [element]))
      }
    }
    return groups
  }
}

extension String {
  /// The text with a name replaced where it stands as a whole word: `node` is none in `node-1`.
  func replacingName(_ name: String, with other: String) -> String {
    guard !name.isEmpty, contains(name) else { return self }
    let scalars = unicodeScalars
    let isPart = { (scalar: Unicode.Scalar?) in
      scalar.map { isWord($0) || $0 == "-" || $0 == "_" } ?? false
    }
    var text = ""
    var rest = startIndex
    for range in scalars.ranges(of: name.unicodeScalars) where range.lowerBound >= rest {
      text += self[rest..<range.lowerBound]
      let isWhole =
        !isPart(scalars[..<range.lowerBound].last) && !isPart(scalars[range.upperBound...].first)
      text += isWhole ? other : name
      rest = range.upperBound
    }
    return text + self[rest...]
  }
}

/// Rows of cells in columns that are as wide as they need to be.
func plainTable(_ rows: [[String]]) -> String { tableLines(rows).map { $0 + "\n" }.joined() }

func tableLines(_ rows: [[String]]) -> [String] {
  let widths = (rows.first ?? []).indices.map { column in
    rows.map { $0[column].count }.max() ?? 0
  }
  return rows.map { row in
    let cells = zip(row, widths).map { cell, width in
      cell + String(repeating: " ", count: width - cell.count)
    }
    return String(cells.joined(separator: "  ").dropLast { $0 == " " })
  }
}

/// What the inventory declares beyond hosts, in lines for people.
enum InventoryText {
  /// Linode pools and AWS targets, one line each; empty when there are none.
  static func cloud(_ inventory: Inventory) -> String {
    let pools = (inventory.linode?.pools ?? []).map { pool in
      "linode/pool:\(pool.name.value)  \(pool.minimum) to \(pool.maximum) of type \(pool.type.value) "
        + "in \(pool.region.value)"
    }
    let targets = (inventory.aws?.targets ?? []).map { target in
      "aws/target:\(target.name.value)  \(counted(target.servers, "server")) and "
        + "\(counted(target.agents, "agent")) "
        + "of type \(target.instanceType.value) in \(target.region.value)"
    }
    return (pools + targets).map { "\($0)\n" }.joined()
  }
}

/// Persistent connections as a table.
struct PersistentConnectionsText {
  /// They have just been ended.
  let isClosed: Bool

  func render(_ connections: [PersistentConnection]) -> String {
    guard !connections.isEmpty else { return "No persistent connections.\n" }
    let rows =
      isClosed
      ? connections.map { [$0.host.rawValue, $0.target, "closed"] }
      : [["HOST", "LOGIN", "OPEN FOR", "IDLE FOR"]]
        + connections.map {
          [$0.host.rawValue, $0.target, durationText($0.age), durationText($0.idle)]
        }
    return plainTable(rows)
  }

  /// `45 s`, `3 min`, `2 h 5 min`.
  private func durationText(_ duration: Duration) -> String {
    let seconds = Int(duration.components.seconds)
    if seconds < 60 { return "\(seconds) s" }
    if seconds < 3600 { return "\(seconds / 60) min" }
    return "\(seconds / 3600) h \(seconds % 3600 / 60) min"
  }
}
