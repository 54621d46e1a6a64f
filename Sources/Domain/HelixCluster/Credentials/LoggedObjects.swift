/// Finds application data, which may contain unlabelled credentials, in objects logged by the kubelet and kine.
///
/// Kubelets log the whole container when it fails to start (Kubernetes pkg/kubelet/kuberuntime/kuberuntime_manager.go),
/// and kine logs the arguments of slow statements, which include Secrets (kine `ObserveSQL`). Go does not quote these
/// values, so they can contain any delimiter and span lines. journald also splits lines after 48 KiB.
package struct LoggedObjects {
  /// A logged field whose value is enclosed in fixed delimiters.
  private struct Field {
    let opening: [UInt8]
    /// The delimiter between the name and the value; empty if the field has no name.
    let separator: [UInt8]
    let closings: [[UInt8]]
    /// Whether the value is tracked across lines, which requires closing delimiters that are unique to this field.
    let isMultiline: Bool

    init(
      _ opening: String, _ separator: String = "", until closings: String...,
      isMultiline: Bool = false
    ) {
      self.opening = Array(opening.utf8)
      self.separator = Array(separator.utf8)
      self.closings = closings.map { Array($0.utf8) }
      self.isMultiline = isMultiline
    }
  }

  private static let fields = [
    Field("EnvVar{Name:", ",Value:", until: ",ValueFrom:nil", ",ValueFrom:&", isMultiline: true),
    Field(
      "{Name:", " Value:", until: " ValueFrom:nil", " ValueFrom:<nil>", " ValueFrom:&",
      isMultiline: true),
    Field(",Command:[", until: "],Args:[", isMultiline: true),
    Field(",Args:[", until: "],WorkingDir:", isMultiline: true),
    Field(" Command:[", until: "] Args:["),
    Field(" Args:[", until: "] WorkingDir:"),
    Field("ExecAction{Command:[", until: "],},HTTPGet:", isMultiline: true),
    Field("HTTPHeader{Name:", ",Value:", until: ",},HTTPHeader{", ",},},},TCPSocket:"),
    Field("KeyValue{Key:", ",Value:", until: ",},&KeyValue{", ",},},Mounts:"),
    Field("Exec lifecycle hook ([", until: "]) for Container"),
    Field(": command '", until: "' exited with"),
    Field("=\"command '", until: "' exited with"),
    Field(" execCommand=[", until: "] containerName="),
    Field(" cmd=[", until: "]"),
    Field("[]byte{", until: "}"),
    Field("[]uint8{", until: "}"),
    Field(" : [[", until: "]]"),
  ]

  /// The maximum length of an environment variable or a command-line argument on Linux.
  package static let maximumValueLength: Int = 128 * 1024
  /// The minimum number of consecutive numbers to treat as a Go byte slice.
  private static let minimumByteListLength = 8

  /// The prefixes that start a log record, where `0` matches any digit.
  private static let recordPrefixes: [String] = [
    "time=\"0000-", "{\"level\":", "I0000 00:", "W0000 00:", "E0000 00:", "F0000 00:", "panic: ",
    "fatal error: ", "k3s.service: ", "k3s-agent.service: ",
  ]

  private let text: [UInt8]
  /// The positions in the text of each delimiter and of line feeds, in ascending order.
  private var positions: [[UInt8]: [Int]] = [:]

  /// The delimiters to search for, indexed by their first byte.
  private static let markers: [[[UInt8]]] = {
    let all = Set(fields.flatMap { [$0.opening] + $0.closings } + [[0x0A]])
    return (0...UInt8.max).map { byte in all.filter { $0[0] == byte } }
  }()

  private init(text: [UInt8]) {
    self.text = text
    let markers = Self.markers
    for position in text.indices {
      for marker in markers[Int(text[position])] where hasMarker(marker, at: position) {
        positions[marker, default: []].append(position)
      }
    }
  }

  /// Returns the byte ranges of the application data, which may overlap or be empty.
  static func ranges(in text: [UInt8]) -> [Range<Int>] {
    let objects = LoggedObjects(text: text)
    guard !objects.positions.isEmpty else { return objects.byteLists }
    return fields.flatMap { objects.valueRanges(of: $0) } + objects.byteLists
  }

  /// Returns the byte ranges of values whose first or last line is missing from a journal excerpt.
  ///
  /// This can happen anywhere, because journald drops lines above its rate limit (journald.conf(5)).
  package static func truncatedValues(in excerpt: [UInt8]) -> [Range<Int>] {
    let objects = LoggedObjects(text: excerpt)
    let lines = excerpt.split(separator: 0x0A)
    let records = lines.filter { startsRecord($0) }.map(\.startIndex)
    var values = fields.filter(\.isMultiline).flatMap {
      objects.truncatedValues(of: $0, records: records)
    }
    // The lines after journald's notice of a gap may belong to a value whose end is not in this excerpt.
    for notice in lines where starts(notice, withAny: ["Suppressed 0"]) {
      let end = records.first { $0 > notice.endIndex }.map { $0 - 1 } ?? excerpt.count
      if notice.endIndex + 1 < end { values.append(notice.endIndex + 1..<end) }
    }
    return values
  }

  /// Extends each value that lacks a delimiter to the nearest delimiter or start of a record.
  private func truncatedValues(of field: Field, records: [Int]) -> [Range<Int>] {
    enum Boundary: Comparable { case record, opening, closing }
    var boundaries: [(Int, Boundary)] = valueStartPositions(of: field).map { ($0, .opening) }
    boundaries += closings(of: field).map { ($0, .closing) }
    guard !boundaries.isEmpty else { return [] }
    boundaries += (records + [text.count + 1]).map { ($0, .record) }
    var values: [Range<Int>] = []
    var openValue: Int?
    var nextLine = 0
    for (position, boundary) in boundaries.sorted(by: <) {
      if boundary == .closing {
        if openValue == nil, nextLine < position { values.append(nextLine..<position) }
      } else if let openValue, openValue < position - 1 {
        values.append(openValue..<position - 1)
      }
      openValue = boundary == .opening ? position : nil
      nextLine = lineRange(at: position).upperBound + 1
    }
    return values
  }

  /// Returns whether a line starts a k3s, Go or systemd log record, ignoring the journal's time and source prefix.
  package static func startsRecord(_ line: some Collection<UInt8>) -> Bool {
    starts(line, withAny: recordPrefixes)
  }

  private static func starts(_ line: some Collection<UInt8>, withAny prefixes: [String]) -> Bool {
    func matches(_ byte: UInt8, _ pattern: UInt8) -> Bool {
      pattern == 0x30 ? (0x30...0x39).contains(byte) : byte == pattern
    }
    let hasPrefix = line.starts(with: "0000-00-00T".utf8, by: matches)
    let message = line.split(separator: 0x20, maxSplits: hasPrefix ? 2 : 0).last
    return prefixes.contains { message?.starts(with: $0.utf8, by: matches) == true }
  }

  private func valueStartPositions(of field: Field) -> [Int] {
    (positions[field.opening] ?? []).compactMap { valueStart(of: field, at: $0) }
  }

  private func closings(of field: Field) -> [Int] {
    field.closings.flatMap { positions[$0] ?? [] }.sorted()
  }

  private func valueRanges(of field: Field) -> [Range<Int>] {
    let (starts, closings) = (valueStartPositions(of: field), closings(of: field))
    var values: [Range<Int>] = []
    var rest = closings[...]
    var orphans: [Int] = []
    for (start, next) in zip(starts, starts.dropFirst() + [text.count]) {
      while let closing = rest.first, closing < start { orphans.append(rest.removeFirst()) }
      var end = lineRange(at: start).upperBound
      let limit = min(next, field.isMultiline ? max(end, start + Self.maximumValueLength) : end)
      if let first = rest.first, first < limit {
        // Use the last closing delimiter on the line, because the value itself may contain the delimiter.
        let last = min(next, lineRange(at: first).upperBound)
        while let closing = rest.first, closing < last { end = rest.removeFirst() }
      }
      values.append(start..<end)
    }
    guard field.isMultiline else { return values }
    return values + (orphans + rest).map { lineRange(at: $0).lowerBound..<$0 }
  }

  private func valueStart(of field: Field, at opening: Int) -> Int? {
    var position = opening + field.opening.count
    guard !field.separator.isEmpty else { return position }
    while position < text.count, !", {\n".utf8.contains(text[position]) { position += 1 }
    return hasMarker(field.separator, at: position) ? position + field.separator.count : nil
  }

  /// The ranges of decimal byte lists, including the short tail of a list that was split across lines.
  private var byteLists: [Range<Int>] {
    var lists: [Range<Int>] = []
    var position = 0
    while position < text.count {
      let start = position
      var count = 0
      while let end = numberEnd(from: count == 0 ? position : position + 1) {
        position = end
        count += 1
        guard end < text.count, text[end] == 0x20 else { break }
      }
      if count >= Self.minimumByteListLength
        || count > 1 && ["] [", "]]]"].contains(where: { hasMarker(Array($0.utf8), at: position) })
      {
        lists.append(start..<position)
      }
      position += 1
    }
    return lists
  }

  private func numberEnd(from start: Int) -> Int? {
    var end = start
    while end < text.count, end - start < 3, text[end] >= 0x30, text[end] <= 0x39 { end += 1 }
    return end > start ? end : nil
  }

  private func lineRange(at position: Int) -> Range<Int> {
    let feeds = positions[[0x0A]] ?? []
    var (low, high) = (0, feeds.count)
    while low < high {
      let middle = (low + high) / 2
      if feeds[middle] < position { low = middle + 1 } else { high = middle }
    }
    return (low > 0 ? feeds[low - 1] + 1 : 0)..<(low < feeds.count ? feeds[low] : text.count)
  }

  private func hasMarker(_ marker: [UInt8], at position: Int) -> Bool {
    guard position + marker.count <= text.count else { return false }
    var offset = 0
    while offset < marker.count, text[position + offset] == marker[offset] { offset += 1 }
    return offset == marker.count
  }
}
