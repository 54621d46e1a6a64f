package import HelixModel
package import HelixPlan

/// A POSIX shell script that gathers all facts of one host, and the parser of its output.
///
/// Each fact's output is framed by lines that start with a nonce, so login banners and lookalike output cannot be
/// mistaken for a frame. Each fact is quoted as one word, so even a syntax error does not affect other facts.
package struct ObservationScript: Sendable {
  /// The requests, in the order of their output.
  package var requests: [FactRequest] { schedule.requests }
  private let schedule: FactSchedule
  let nonce: String
  let limit: Int

  /// Creates the script; `nonce` is an unpredictable alphanumeric string that frames the output.
  ///
  /// `limit` caps the output in bytes, which stops a fact with endless output. The default fits the node list of
  /// a cluster with several hundred hosts, and is below the limit of a command's output.
  package init(_ requests: [FactRequest], nonce: String, limit: Int = 4000 * 1024) {
    schedule = FactSchedule(requests, nonce: nonce)
    self.nonce = nonce
    self.limit = limit
  }

  /// Returns the script, which must be sent only on stdin because its first line contains the fingerprint key.
  ///
  /// `now` is the controller's time in seconds since 1970. Hosts measure their clock offset against `now`, so their
  /// clocks can be compared even if they are queried at different times.
  package func text(key: SecretValue, now: Int64) -> SecretValue {
    let keyWord = shellQuoted(String(decoding: key.reveal(), as: UTF8.self))
    let script =
      [
        // Unset the key variable first. If the login shell exported it, the key would be exported too.
        "set +a; unset \(FactPrelude.keyVariable); \(FactPrelude.keyVariable)=\(keyWord)",
        "\(FactPrelude.nowVariable)=\(now)",
        ShellScript.environmentSetup, FactPrelude.script, renderScript(.factFrames(nonce: nonce)),
        "{ :",
      ] + schedule.lines + ["} | head -c \(limit)", ""]
    return SecretValue(script.joined(separator: "\n"))
  }
}

extension ObservationScript {
  /// Parses the facts from the script's output, and redacts them with the fingerprint key.
  ///
  /// If the output has reached the limit, the result has only some of the facts, and another script must read the rest.
  ///
  /// - Throws: A `Diagnostic` without a location if a frame is missing for another reason, or if no fact fits.
  package func answers(in output: String, key: SecretValue) throws(Diagnostic) -> [FactID:
    FactAnswer]
  {
    let parsedOutput = ParsedFactOutput(output, nonce: nonce)
    if parsedOutput.markers.contains("has no sha256sum") { throw missingSHA256SumError }
    let isFull: Bool = output.utf8.count >= limit
    var answers: [FactID: FactAnswer] = [:]
    for (index, request) in requests.enumerated() {
      if var answer = parsedOutput.answers[index] {
        answer.output = RawText.redacting(answer.output, by: request.redaction) {
          keyedFingerprint(of: $0, key: key)
        }
        answers[request.id] = answer
      } else if !isFull {
        throw incompleteOutput(after: index)
      }
    }
    if answers.isEmpty, let first = requests.first { throw outputLimitError(first) }
    return answers
  }

  private func outputLimitError(_ request: FactRequest) -> Diagnostic {
    Diagnostic(
      "a fact from the host exceeds the limit of \(limit >> 10) KiB",
      reason: "the limit was reached while reading the fact \(request.id)",
      remedy: "check on the host why that fact is so large, then run plan again")
  }

  private var missingSHA256SumError: Diagnostic {
    Diagnostic(
      "sha256sum is not installed on the host",
      reason: "helix-infra compares files and secrets by their SHA-256 checksums",
      remedy: "install coreutils on the host, then run \(.resume)")
  }

  func incompleteOutput(after count: Int) -> Diagnostic {
    Diagnostic(
      "the host returned only \(count) of \(requests.count) facts",
      reason: "the connection closed or the remote shell exited early",
      remedy: "check that sh runs on the host without errors, then run plan again")
  }
}

/// The output of each fact, parsed from between the nonce lines and keyed by request index.
private struct ParsedFactOutput {
  private(set) var answers: [Int: FactAnswer] = [:]
  /// The nonce lines that do not end a fact, such as `has no sha256sum`.
  private(set) var markers: Set<String> = []

  init(_ output: String, nonce: String) {
    let mark = Array("\n\(nonce) ".utf8)
    var rest = Substring(output).utf8
    while let found = Self.firstIndex(of: mark, in: rest) {
      let lineStart = rest.index(found, offsetBy: mark.count)
      guard let lineEnd = rest[lineStart...].firstIndex(of: UInt8(ascii: "\n")) else { return }
      let line = String(Substring(rest[lineStart..<lineEnd]))
      let cells = line.split(separator: " ")
      if cells.count == 3, cells[0] == "end", let number = Int(cells[1]), let status = Int(cells[2])
      {
        let text = String(Substring(rest[..<found]))
        answers[number] = FactAnswer(status: status, output: text)
      } else {
        markers.insert(line)
      }
      rest = rest[rest.index(after: lineEnd)...]
    }
  }

  private static func firstIndex(
    of mark: [UInt8], in text: Substring.UTF8View
  ) -> Substring.UTF8View.Index? {
    var from = text.startIndex
    while let found = text[from...].firstIndex(of: mark[0]) {
      if text[found...].starts(with: mark) { return found }
      from = text.index(after: found)
    }
    return nil
  }
}
