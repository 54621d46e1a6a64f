import HelixModel
import HelixPlan

/// The order in which a host runs its facts and their setup scripts, as calls of the functions in fact-frames.sh.
struct FactSchedule: Sendable {
  /// A command of the form `prefix 'script'suffix`.
  private struct Call: Sendable {
    let prefix: String
    /// The linked texts of the script.
    let texts: [String]
    var suffix = ""
  }

  /// The size in bytes below which a variable for a repeated text saves nothing.
  private static let minimumSharedSize: Int = 40

  /// The requests in the order in which they run; a request's index is the number of its frame.
  private(set) var requests: [FactRequest] = []
  private var calls: [Call] = []
  private let nonce: String

  /// Inline facts run last, so that their variables cannot reach the other facts.
  init(_ requests: [FactRequest], nonce: String) {
    self.nonce = nonce
    let plain: [FactRequest] = requests.filter { $0.setup == nil }
    add(plain.filter { !$0.isInline }, loaded: [])
    for (setup, group) in Self.groups(of: requests, by: \.setup) { addSubshell(setup, for: group) }
    add(plain.filter(\.isInline), loaded: [])
  }

  /// The calls, after the assignments of the texts that several of them have, so that each text is sent once.
  var lines: [String] {
    var uses: [ExactText: Int] = [:]
    var references: [ExactText: String] = [:]
    var lines: [String] = []
    for text in calls.flatMap(\.texts) where text.utf8.count >= Self.minimumSharedSize {
      uses[ExactText(text), default: 0] += 1
      guard uses[ExactText(text)] == 2 else { continue }
      references[ExactText(text)] = "\"$helix_\(lines.count)\""
      lines.append("helix_\(lines.count)=\(shellQuoted(text))")
    }
    for call in calls {
      var (word, pending) = ("", "")
      for text in call.texts {
        guard let reference = references[ExactText(text)] else {
          pending += text
          continue
        }
        word += (pending.isEmpty ? "" : shellQuoted(pending)) + reference
        pending = ""
      }
      lines.append("\(call.prefix) \(word)\(shellQuoted(pending))\(call.suffix)")
    }
    return lines
  }

  private mutating func addSubshell(_ setup: Script, for group: [FactRequest]) {
    var loaded: [ScriptLibrary] = []
    calls.append(
      Call(prefix: "(\nhelix_setup \(requests.count)", texts: setup.linked(loaded: &loaded)))
    add(group.filter { !$0.isInline }, loaded: loaded)
    add(group.filter(\.isInline), loaded: loaded)
    calls[calls.count - 1].suffix += "\n)"
  }

  /// Adds requests that run in a shell which has already loaded some libraries.
  private mutating func add(_ group: [FactRequest], loaded: [ScriptLibrary]) {
    func texts(of script: Script) -> [String] {
      var loaded: [ScriptLibrary] = loaded
      return script.linked(loaded: &loaded)
    }
    for request in group where request.batchScript == nil {
      let prefix: String = "helix_fact \(requests.count) \(request.runner)"
      calls.append(Call(prefix: prefix, texts: texts(of: request.program)))
      requests.append(request)
    }
    for (script, batch) in Self.groups(of: group, by: \.batchScript) {
      let input = zip(requests.count..., batch).map { "\($0)\t\($1.command)\n" }.joined()
      calls.append(
        Call(
          prefix: "helix_facts \(requests.count) \(batch[0].runner)", texts: texts(of: script),
          suffix: " <<'\(nonce)'\n\(input)\(nonce)"))
      requests += batch
    }
  }

  /// Groups the requests that have a script, in order of appearance.
  private static func groups(
    of requests: [FactRequest], by script: (FactRequest) -> Script?
  ) -> [(script: Script, requests: [FactRequest])] {
    var groups: [(script: Script, requests: [FactRequest])] = []
    for request in requests {
      guard let key = script(request) else { continue }
      if let index = groups.firstIndex(where: { $0.script == key }) {
        groups[index].requests.append(request)
      } else {
        groups.append((key, [request]))
      }
    }
    return groups
  }
}

extension FactRequest {
  fileprivate var isInline: Bool { (batchScript ?? program).firstLine == ": inline" }
  fileprivate var runner: String { isInline ? "inline" : "forked" }
}
