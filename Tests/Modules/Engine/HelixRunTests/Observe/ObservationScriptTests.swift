import Glibc
import HelixModel
import HelixPlan
import Testing

@testable import HelixRun

/// The shells commonly found on hosts, limited to those installed on this machine.
private let shells = ["dash", "bash", "bash --posix", "busybox sh"].filter { line in
  let name = line.split(separator: " ")[0]
  return ["/bin", "/usr/bin"].contains { access("\($0)/\(name)", X_OK) == 0 }
}

@Suite("the fact-gathering script")
struct ObservationScriptTests {
  private let key = SecretValue("it's the key")

  private func gatherFacts(
    _ commands: [String], in shell: String, limit: Int = 1024 * 1024, noise: String = ""
  ) async throws -> [FactAnswer?] {
    let requests = commands.enumerated().map { number, command in
      FactRequest(id: FactID("fact-\(number)"), command: Script(command))
    }
    let script = ObservationScript(requests, nonce: "n0nce", limit: limit)
    let output = try await LocalHost.shell.run(
      Command(
        "printf '\(noise)'; \(shell) -s", input: .secret(script.text(key: key, now: 1_700_000_000)))
    )
    let answers = try script.answers(in: output.output, key: SecretValue("key"))
    return requests.map { answers[$0.id] }
  }

  @Test(
    "shared setup code runs once, and only the facts that request it see its variables",
    arguments: shells)
  func setup(shell: String) async throws {
    let counts: Script = "runs=$((runs + 1)); echo noise; cat"
    let setups: [Script?] = [counts, nil, counts, "runs=other; false", nil]
    let requests = setups.enumerated().map {
      FactRequest(id: FactID("fact-\($0)"), command: "echo $runs; runs=changed", setup: $1)
    }
    let script = ObservationScript(requests, nonce: "n0nce")
    let output = try await LocalHost.shell.run(
      Command("\(shell) -s", input: .secret(script.text(key: key, now: 0))))
    let answers = try script.answers(in: output.output, key: SecretValue("key"))
    #expect(requests.map { answers[$0.id]?.output } == ["1\n", "\n", "1\n", "other\n", "\n"])
  }

  @Test("sends a shared setup library only once", arguments: shells)
  func sharedLibrary(shell: String) async throws {
    let inner = ScriptLibrary("inner() { echo shared-text; }")
    let outer = ScriptLibrary("\(inner)\nouter() { inner; }")
    let requests = [
      FactRequest(id: "a", command: "\(inner)\ninner", setup: "\(outer)"),
      FactRequest(id: "b", command: "\(outer)\nouter", setup: "\(outer)"),
    ]
    let script = ObservationScript(requests, nonce: "n0nce")
    let text = script.text(key: key, now: 0)
    #expect(String(decoding: text.reveal(), as: UTF8.self).ranges(of: "shared-text").count == 1)
    let output = try await LocalHost.shell.run(Command("\(shell) -s", input: .secret(text)))
    #expect(
      try script.answers(in: output.output, key: SecretValue("key")).values.map(\.output) == [
        "shared-text\n", "shared-text\n",
      ])
  }

  @Test("a common setup runs once, also for batches", arguments: shells)
  func commonSetup(shell: String) async throws {
    let first: Script = "token=$(cat /proc/sys/kernel/random/uuid)"
    let show = #"echo "$token""#
    let batch = "while read -r n _; do helix_begin $n; \(show); helix_end $n 0; done"
    let requests = [
      FactRequest(id: "a", command: Script(show), setup: first),
      FactRequest(id: "b", command: Script(show), setup: first),
      FactRequest(id: "c", command: "", batchScript: Script(batch), setup: first),
    ]
    let script = ObservationScript(requests, nonce: "n0nce")
    let output = try await LocalHost.shell.run(
      Command("\(shell) -s", input: .secret(script.text(key: key, now: 0))))
    let answers = try script.answers(in: output.output, key: SecretValue("key"))
    let token = try #require(answers["a"]?.output.split(separator: "\n").first)
    #expect(answers["b"]?.output == "\(token)\n")
    #expect(answers["c"]?.output == "\(token)\n")
  }

  @Test("inline facts share one process, and do not affect other facts", arguments: shells)
  func inlineFacts(shell: String) async throws {
    let process = ": inline\nset -- x; read -r pid _ </proc/self/stat; echo $pid; false"
    let answers = try await gatherFacts(
      [process, ": inline\nif then fi", "echo \"<$pid>\"", process], in: shell)
    #expect(answers[0]?.status == 1 && answers[0]?.output != "\n")
    #expect(answers[0] == answers[3])
    #expect(answers[1]?.status != 0)
    #expect(answers[2]?.output == "<>\n")
  }

  @Test("sends a library once, and restores every script exactly", arguments: shells)
  func repeatedLibraries(shell: String) async throws {
    let padding = String(repeating: " it's $HOME \\ \"*\"", count: 6) + "\r\n\n"
    func printing(_ text: String) -> Script { Script("printf %s \(shellQuoted(text + padding))") }
    let inner = ScriptLibrary(printing("inner"))
    let outer = ScriptLibrary("\(inner)\n\(printing("outer"))")
    let cases: [(script: Script, words: [String])] = [
      ("\(inner)\n\(outer)", ["inner", "outer"]), ("\(inner)", ["inner"]), ("", []),
      ("\(outer)\n\(inner)", ["inner", "outer"]), (printing("\u{e9}"), ["\u{e9}"]),
      (printing("e\u{301}"), ["e\u{301}"]),
    ]
    let requests = cases.enumerated().map { FactRequest(id: FactID("\($0)"), command: $1.script) }
    let script = ObservationScript(requests, nonce: "n0nce")
    let text = script.text(key: key, now: 0)
    let sent = String(decoding: text.reveal(), as: UTF8.self)
    #expect(sent.ranges(of: "inner it").count == 1 && sent.ranges(of: "outer it").count == 1)
    let output = try await LocalHost.shell.run(Command("\(shell) -s", input: .secret(text)))
    let answers = try script.answers(in: output.output, key: key)
    #expect(
      requests.map { ExactText(answers[$0.id]?.output ?? "?") }
        == cases.map { ExactText($0.words.map { $0 + padding }.joined()) })
  }

  @Test("a timeout names the fact that took longest, not the interrupted one")
  func slowestFact() {
    let script = ObservationScript(
      ["a", "b", "c"].map { FactRequest(id: FactID($0), command: Script($0)) }, nonce: "n0nce")
    let errors = "noise\nhelix-fact 0 500.00\nhelix-fact 1 501.50\nhelix-fact 2 550.00\n"
    #expect(
      script.timeoutError(after: .seconds(60), errors: errors)?.summary
        == "timed out after 60 s reading the fact b")
    #expect(script.timeoutError(after: .seconds(60), errors: "helix-fact 3 1\n") == nil)
  }

  @Test("preserves each fact's output byte for byte", arguments: shells)
  func exactOutput(shell: String) async throws {
    let answers = try await gatherFacts(
      [
        "printf 'no newline'", "printf 'two\\n\\n'", "true", "printf '\\nfirst is empty'", "exit 3",
      ],
      in: shell)
    #expect(
      answers == [
        FactAnswer(status: 0, output: "no newline"), FactAnswer(status: 0, output: "two\n\n"),
        FactAnswer(status: 0, output: ""), FactAnswer(status: 0, output: "\nfirst is empty"),
        FactAnswer(status: 3, output: ""),
      ])
  }

  @Test("reports that sha256sum is missing on the host")
  func noChecksums() async throws {
    let script = ObservationScript(
      [FactRequest(id: FactID("a"), command: "\(ScriptLibrary.checksums)")], nonce: "n0nce")
    let text = String(decoding: script.text(key: key, now: 0).reveal(), as: UTF8.self)
      .replacing(
        ShellScript.environmentSetup, with: "PATH=/nonexistent; head() { /usr/bin/head \"$@\"; }")
    let output = try await LocalHost.shell.run(Command("sh -s", input: .text(text)))
    let error = #expect(throws: Diagnostic.self) {
      try script.answers(in: output.output, key: SecretValue("key"))
    }
    #expect(error?.summary == "sha256sum is not installed on the host")
  }

  @Test("output of the login shell is ignored, with or without a newline", arguments: shells)
  func loginBanner(shell: String) async throws {
    let motd = "Welcome\\nn0nce of anything\\n\\nlast login: yesterday"
    #expect(try await gatherFacts(["echo so"], in: shell, noise: motd).first??.output == "so\n")
  }

  @Test("preserves fact output that resembles the delimiter between facts", arguments: shells)
  func fakeFrameMarker(shell: String) async throws {
    let text = "guess end 0 0\nguess begin 1\nguess done\n"
    let answers = try await gatherFacts(["printf '\(text)'", "echo two"], in: shell)
    #expect(answers.map { $0?.output } == [text, "two\n"])
  }

  @Test(
    "a command that fails to gather one fact does not affect the other facts", arguments: shells)
  func failingFact(shell: String) async throws {
    let commands = [
      "echo 'unclosed", "if then fi", "cat; echo read nothing", "echo hidden >&2; kill -9 0x",
      "no-such-program-here", "set -e; false; echo not reached", "echo well",
    ]
    let answers = try await gatherFacts(commands, in: shell)
    #expect(answers.allSatisfy { $0 != nil })
    #expect(answers[0]?.status != 0)
    #expect(answers[1]?.status != 0)
    #expect(answers[2] == FactAnswer(status: 0, output: "read nothing\n"))
    #expect(answers[3]?.output == "")
    #expect(answers[4]?.status == 127)
    #expect(answers[5] == FactAnswer(status: 1, output: ""))
    #expect(answers[6] == FactAnswer(status: 0, output: "well\n"))
  }

  @Test(
    "a fact whose command prints endless output is stopped and named in the error",
    arguments: shells)
  func endlessOutput(shell: String) async throws {
    for endless in ["while :; do echo more; done", "yes"] {
      let error = await #expect(throws: Diagnostic.self) {
        try await gatherFacts([endless, "echo late"], in: shell, limit: 64 * 1024)
      }
      #expect(error?.summary == "a fact from the host exceeds the limit of 64 KiB")
      #expect(error?.reason == "the limit was reached while reading the fact fact-0")
    }
  }

  @Test("a host computes the same secret fingerprint as the local machine", arguments: shells)
  func fingerprint(shell: String) async throws {
    let answers = try await gatherFacts(
      [
        "printf value | helix_fingerprint", "helix_fingerprint_of value; echo $helix_fingerprinted",
        "sha256sum() { read -r text; [ -z \"$text\" ] && command sha256sum; }; helix_fingerprint",
      ], in: shell)
    // printf "%s:%s" "$key" "$(printf "%s:value" "$key" | sha256sum | cut -c1-64)" | sha256sum
    let expected = "828a68fb1dc65c22c554868d75b1a8c61c39bd39ee6343355802ed906ef9dd1e"
    #expect(answers[0] == FactAnswer(status: 0, output: expected + "\n"))
    #expect(answers[1] == answers[0])
    #expect(answers[2] == FactAnswer(status: 1, output: ""))
  }

  @Test("keeps the fingerprint key out of the environment and argv", arguments: shells)
  func hiddenKey(shell: String) async throws {
    let dumpEnvironment =
      "env; cat /proc/self/environ /proc/$$/environ /proc/$$/cmdline | tr '\\0' '\\n'"
    let answers = try await gatherFacts(
      [dumpEnvironment, "echo ${#HELIX_KEY}"], in: "HELIX_KEY=old \(shell)")
    #expect(answers[0]?.output.contains("LC_ALL=C") == true)
    #expect(answers[0]?.output.contains("the key") == false)
    #expect(answers[1]?.output == "12\n")
  }

  @Test("rejects truncated output from the fact-gathering script", arguments: [0.2, 0.6, 0.99])
  func truncatedOutput(share: Double) throws {
    let script = ObservationScript(
      ["a", "b"].map { FactRequest(id: FactID($0), command: Script($0)) }, nonce: "n0nce")
    let whole = "\nn0nce begin 0\nA\nn0nce end 0 0\n\nn0nce begin 1\nB\nn0nce end 1 0\n"
    #expect(try script.answers(in: whole, key: SecretValue("key")).count == 2)
    let part = String(whole.prefix(Int(Double(whole.count) * share)))
    let error = #expect(throws: Diagnostic.self) {
      try script.answers(in: part, key: SecretValue("key"))
    }
    #expect(error?.summary.hasPrefix("the host returned only") == true)
  }
}
