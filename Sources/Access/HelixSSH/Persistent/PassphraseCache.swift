import HelixModel

/// Prompts for the passphrase of each key once in a run, although every `ssh` process asks for it.
actor PassphraseCache: Prompter {
  private static let prefix = "Enter passphrase for key '"

  private let prompter: any Prompter
  private var answers: [String: SecretValue] = [:]
  private var prompts: [String: SharedTask<SecretValue>] = [:]

  init(_ prompter: any Prompter) { self.prompter = prompter }

  func ask(_ question: String) async throws(PromptFailure) -> SecretValue {
    // PINs are not cached, because repeating a wrong PIN would lock the hardware key.
    guard question.hasPrefix(Self.prefix) else {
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

  /// Prompts again after a wrong passphrase, which would otherwise fail the login to every host.
  ///
  /// The first answer is returned unverified if only ssh can read the key.
  private func verifiedPassphrase(_ question: String) async throws(PromptFailure) -> SecretValue {
    let path = String(question.dropFirst(Self.prefix.count).prefix { $0 != "'" })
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
