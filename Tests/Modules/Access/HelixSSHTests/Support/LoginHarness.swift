import HelixModel
import TestSupport

@testable import HelixSSH

/// Logs in to a test server with custom settings and scripted prompt answers.
struct LoginHarness {
  let server: SSHServer
  let keyStore: KeyStore
  private let limiter = ConnectionLimiter()

  init(_ server: SSHServer, prompter: any Prompter = ScriptedPrompter([])) {
    self.server = server
    keyStore = KeyStore(prompter: prompter)
  }

  /// Returns settings without a key, agent or password.
  func settings(
    knownHosts: String? = nil, _ change: (inout SSHSettings) -> Void = { _ in }
  ) throws -> SSHSettings {
    let host = try server.host(knownHosts: knownHosts)
    var settings = try SSHSettings(host, local: server.local, policy: .strict)
    settings.identityFiles = []
    settings.defaultIdentityFiles = []
    change(&settings)
    return settings
  }

  /// Replaces the server's authorized keys with the given key.
  func authorize(_ key: String) throws {
    try server.folder.write(
      server.folder.text(of: "\(key.split(separator: "/").last ?? "").pub"), to: "authorized_keys")
  }

  /// Logs in, runs a command and returns its output.
  @discardableResult
  func logIn(
    _ settings: SSHSettings, report: @escaping @Sendable (SSHEvent) -> Void = { _ in }
  ) async throws -> String {
    let link = HostLink(settings, keyStore: keyStore, limiter: limiter, report: report)
    do {
      let request = RemoteRequest(command: "echo in", limit: .seconds(60))
      let output = try await link.run(request).output.text
      await link.close()
      return output
    } catch {
      await link.close()
      throw error
    }
  }

  /// Logs in using only the given key file.
  func logIn(key: String) async throws -> String {
    try await logIn(settings { $0.identityFiles = [key] })
  }

  /// Logs in, and returns the output and the reason for any fallback to the system's `ssh`.
  func logInWithFallback(_ settings: SSHSettings) async throws -> (output: String?, reason: String?)
  {
    let events = EventLog()
    let output = try? await logIn(settings, report: events.add)
    for case .openSSHFallback(_, let reason) in events.all { return (output, reason) }
    return (output, nil)
  }

  /// Returns the login error, or nil if the login succeeds.
  func loginError(_ settings: SSHSettings) async throws -> SSHError? {
    do {
      _ = try await logIn(settings)
      return nil
    } catch let error as SSHError {
      return error
    }
  }
}

/// Runs blocking work, such as starting a process, outside the cooperative thread pool.
func runBlocking<Value: Sendable>(
  _ work: @escaping @Sendable () throws -> Value
) async throws -> Value {
  try await blocking { Result { try work() } }.get()
}

/// Answers prompts from a list and records the prompts.
final class ScriptedPrompter: Prompter {
  private let answers: Lock<[String]>
  private let recordedPrompts = Lock<[String]>([])
  private let delay: Duration

  init(_ answers: [String], delay: Duration = .zero) {
    self.answers = Lock(answers)
    self.delay = delay
  }

  var questions: [String] { recordedPrompts.withLock { $0 } }

  func ask(_ question: String) async throws(PromptFailure) -> SecretValue {
    recordedPrompts.withLock { $0.append(question) }
    if delay > .zero { try? await Task.sleep(for: delay) }
    if Task.isCancelled { throw .declined }
    let answer = answers.withLock { $0.isEmpty ? nil : $0.removeFirst() }
    guard let answer else { throw .unavailable }
    return SecretValue(answer)
  }
}
