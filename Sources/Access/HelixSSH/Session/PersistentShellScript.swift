import Glibc
import HelixModel

/// A script and its input, to run in a persistent shell.
struct ShellQuery: Sendable {
  let script: [UInt8]
  let input: [UInt8]
  /// Whether the script was passed on stdin.
  ///
  /// Such a script may contain secrets, so it must not appear in process arguments.
  let isSensitive: Bool

  /// Creates a query.
  ///
  /// If the command is `sh -s`, its input runs directly in the persistent shell. This avoids starting two processes.
  init(_ command: String, input: [UInt8] = []) {
    isSensitive = command == "sh -s" && !input.isEmpty
    script = isSensitive ? input : Array(command.utf8)
    self.input = isSensitive ? [] : input
  }
}

/// The remote script that runs queries sequentially over one channel.
///
/// A channel per command costs a server process and two round trips; a persistent shell needs one round trip. Each
/// query runs in a subshell, which isolates `exit`, `cd` and syntax errors. A query must not leave background
/// processes, because their output would corrupt later results.
enum PersistentShellScript {
  static let loop = renderScript(.queryLoop)

  /// The size limit for scripts that the shell reads line by line.
  ///
  /// Longer scripts are read by a separate process, which is faster.
  private static let shortScriptLimit = 512

  /// Returns the arguments that embed the first query in the shell's command line.
  ///
  /// sshd accepts no input until the command has started, so using stdin would cost another round trip.
  static func arguments(for query: ShellQuery, mark: String) -> [String] {
    let script = query.isSensitive ? "" : String(decoding: query.script, as: UTF8.self)
    let hidden = query.isSensitive ? query.script.count : 0
    return [mark, script, String(hidden), String(query.input.count)]
  }

  /// Returns the stdin data of the first query.
  ///
  /// A marker line precedes the script. If the marker is missing, the remote shell loop reports that the login shell
  /// has consumed stdin.
  static func initialInput(of query: ShellQuery, mark: String) -> [UInt8] {
    query.isSensitive ? Array("\(mark)\n".utf8) + query.script : query.input
  }

  /// Encodes a query for the shell loop; `mark` is a random delimiter.
  static func bytes(of query: ShellQuery, mark: String) -> [UInt8] {
    let script = query.script
    let isShort = script.count <= shortScriptLimit || !query.input.isEmpty
    let lines = isShort ? script.count { $0 == UInt8(ascii: "\n") } + 1 : 0
    var bytes = Array("\(mark) \(lines) \(script.count) \(query.input.count)\n".utf8)
    bytes += script
    if isShort { bytes.append(UInt8(ascii: "\n")) }
    return bytes + query.input
  }
}

/// Reads one output stream of a persistent shell up to a query's end marker.
struct QueryOutputReader: Sendable {
  private(set) var collector: OutputCollector
  /// The text after the end marker on the same line; nil until the marker is received.
  private(set) var trailer: String?
  private let endMarkerBytes: [UInt8]
  /// Buffered bytes that may be the start of the end marker.
  private(set) var bufferedBytes: [UInt8] = []

  /// The output of a query that is still running.
  var textSoFar: String { collector.text + String(decoding: bufferedBytes, as: UTF8.self) }

  /// Creates a reader that keeps at most `limit` bytes of output.
  init(mark: String, limit: Int) {
    endMarkerBytes = Array("\n\(mark)".utf8)
    collector = OutputCollector(announced: "", limit: limit)
  }

  /// Processes the next bytes of the stream, and discards data after the marker line.
  mutating func take(_ bytes: UnsafeRawBufferPointer) {
    guard trailer == nil else { return }
    bufferedBytes.append(contentsOf: bytes)
    guard let start = markerIndex() else {
      return flushToCollector(bufferedBytes.count - endMarkerBytes.count + 1)
    }
    flushToCollector(start)
    guard let end = bufferedBytes.dropFirst(endMarkerBytes.count).firstIndex(of: UInt8(ascii: "\n"))
    else {
      // Give up if the marker line is too long. Only a malicious host would send such a line.
      if bufferedBytes.count > endMarkerBytes.count + Self.trailerLimit { finishWithoutStatus() }
      return
    }
    trailer = printable(bufferedBytes[endMarkerBytes.count..<end].drop { $0 == UInt8(ascii: " ") })
    bufferedBytes = []
  }

  /// The maximum number of bytes after the marker, enough for an exit status and a newline.
  private static let trailerLimit = 64

  private mutating func finishWithoutStatus() {
    trailer = ""
    bufferedBytes = []
  }

  private func markerIndex() -> Int? {
    bufferedBytes.withUnsafeBytes { held in
      guard let base = held.baseAddress else { return nil }
      var start = 0
      while start + endMarkerBytes.count <= held.count,
        let found = memchr(base + start, Int32(UInt8(ascii: "\n")), held.count - start)
      {
        let place = UnsafeRawPointer(found) - base
        guard place + endMarkerBytes.count <= held.count else { return nil }
        if memcmp(found, endMarkerBytes, endMarkerBytes.count) == 0 { return place }
        start = place + 1
      }
      return nil
    }
  }

  /// Moves the first `count` buffered bytes to the collector.
  ///
  /// The caller has checked that these bytes are not part of the end marker.
  private mutating func flushToCollector(_ count: Int) {
    guard count > 0 else { return }
    bufferedBytes.withUnsafeBytes { collector.take(UnsafeRawBufferPointer(rebasing: $0[..<count])) }
    bufferedBytes.removeFirst(count)
  }
}
