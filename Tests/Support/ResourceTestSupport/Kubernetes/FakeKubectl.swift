import HelixModel
import HelixPlan
import HelixRun
import TestSupport
import Testing

/// A fake `k3s kubectl` that records its calls and prints a canned response for each verb.
struct FakeKubectl {
  let host: ShellHost

  /// Installs a `k3s` stub; `program` receives the host's root path and returns the stub's source.
  init(program: (String) -> String = Self.program) throws {
    // Do not relocate /etc. Manifests in the scripts contain /etc mount paths that must reach the API unchanged.
    host = try ShellHost(relocating: ShellHost.systemDirectories.filter { $0 != "/etc/" })
    try host.root.program(program(host.root.path), ShellHost.path(ofProgram: "k3s"))
  }

  /// Returns a program that reads its responses from files named after the verb.
  ///
  /// Server-side dry runs use the verb `dry-run`, and rollout queries use `states`. With `--force-conflicts`, the verb
  /// gets the prefix `forced-`.
  private static func program(_ root: String) -> String {
    """
    #!/bin/sh
    shift 2
    verb=$1
    [ "$1" != -n ] || verb=$3
    case "$*" in *--dry-run=server*) verb=dry-run ;; esac
    case "$*" in *"-f - -o jsonpath={range"*) verb=states ;; esac
    case "$*" in *--force-conflicts*) verb=forced-$verb ;; esac
    printf '%s\\n' "$*" >>\(root)/calls
    case "$*" in *"-f -"*) cat >\(root)/stdin-$verb ;; esac
    [ ! -f \(root)/answer-$verb ] || cat \(root)/answer-$verb
    [ ! -f \(root)/errors-$verb ] || { cat \(root)/errors-$verb >&2; exit 1; }
    """
  }

  /// Sets the stdout for a kubectl verb.
  ///
  /// If `errors` is set, the stub also prints that text to stderr and exits with status 1.
  func answer(_ verb: String, _ text: String, failing errors: String? = nil) throws {
    try host.write(text, to: "answer-\(verb)")
    if let errors { try host.write(errors, to: "errors-\(verb)") }
  }

  /// The arguments of each call.
  ///
  /// The default stub does not record the request timeout flag.
  var calls: [String] { host.root.text(of: "calls").split(separator: "\n").map(String.init) }

  /// Returns the stdin of the most recent call with the given verb.
  func input(of verb: String) throws -> String {
    try host.read("stdin-\(verb)")
  }

  func ask<Value>(_ fact: Fact<Value>, in shell: String = "sh", served: Bool = true) throws -> Value
  {
    try #require(try ask([fact], in: shell, served: served).first)
  }

  /// Reads facts using the real observation script.
  ///
  /// If `served` is false, k3s.service is reported as inactive.
  func ask<Value>(
    _ facts: [Fact<Value>], in shell: String = "sh", served: Bool = true
  ) throws -> [Value] {
    let observation = ObservationScript(facts.map(\.request), nonce: randomNonce())
    let script = observation.text(key: SecretValue("key"), now: 0).reveal()
    let result = try run(String(decoding: script, as: UTF8.self), in: shell, served: served)
    let answers = try observation.answers(in: result.output, key: SecretValue("key"))
    return try facts.map { try $0.parse(try #require(answers[$0.request.id])) }
  }

  /// Runs a script, with `set -eu` if `stopping` is true.
  func perform(_ script: String, in shell: String = "sh", stopping: Bool = true) throws
    -> ProcessResult
  {
    try run((stopping ? "set -eu\n" : "") + script, in: shell)
  }

  private func run(_ script: String, in shell: String, served: Bool = true) throws -> ProcessResult
  {
    try host.run(
      script: "systemctl() { return \(served ? 0 : 3); }\n\(script)", in: shell)
  }
}
