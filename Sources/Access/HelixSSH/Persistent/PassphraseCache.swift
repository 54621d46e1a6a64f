import HelixModel

/// Caches key passphrases, so that the user is prompted once per key in a run.
///
/// Without the cache, every `ssh` process would prompt again.
actor PassphraseCache: Prompter {
  private static let passphrasePromptPrefix = "Enter passphrase for key '"

  private let prompter: any Prompter
  private var answers: [String: SecretValue] = [:]
  private var prompts: [String: SharedTask<SecretValue>] = [:]

  init(_ prompter: any Prompter) { self.prompter = prompter }

  func ask(_ question: String) async throws(PromptFailure) -> SecretValue {
    // PINs are not cached, because repeating a wrong PIN would lock the hardware key.
    guard question.hasPrefix(Self.passphrasePromptPrefix) else {
      return try await prompter.ask(question)
    }
    if let answer = answers[question] { return answer }
    let prompt = prompts[question] ?? SharedTask()
    prompts[question] = prompt
    do {
      return try await prompt.value {
        let answer = try await self.verifiedPassphrase(question)
        self.answers[question] = answer
        return answer
      }
    } catch {
      throw error as? PromptFailure ?? .declined
    }
  }

  /// Prompts for a passphrase, verifies it, and prompts again if it is wrong.
  ///
  /// A wrong passphrase in the cache would fail the login to every host. If only ssh can read the key, the answer is
  /// returned without verification.
  private func verifiedPassphrase(_ question: String) async throws(PromptFailure) -> SecretValue {
    let path = String(question.dropFirst(Self.passphrasePromptPrefix.count).prefix { $0 != "'" })
    guard case .success(let file?) = await blocking({ KeyFile.load(path) }),
      case .locked(let text) = file.secret
    else { return try await prompter.ask(question) }
    switch await text.unlock(asking: prompter) {
    case .success(let unlocked): return unlocked.passphrase
    case .failure(.encrypted(_, let failure)): throw failure
    case .failure(.wrongPassphrase): throw .declined
    case .failure: return try await prompter.ask(question)
    }
  }

  /// Cancels open prompts and clears the cache.
  func close() async {
    for prompt in prompts.values { await prompt.cancel() }
    answers = [:]
  }
}
