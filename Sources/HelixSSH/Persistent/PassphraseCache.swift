import HelixModel

/// Prompts for the passphrase of each key once in a run, although every `ssh` process asks for it.
actor PassphraseCache: Prompter {
  private let prompter: any Prompter
  private var answers: [String: SecretValue] = [:]
  private var prompts: [String: SharedTask<SecretValue>] = [:]

  init(_ prompter: any Prompter) { self.prompter = prompter }

  func ask(_ question: String) async throws(PromptFailure) -> SecretValue {
    // A PIN is not repeated: a wrong one would lock the hardware key.
    guard question.hasPrefix("Enter passphrase for key ") else {
      return try await prompter.ask(question)
    }
    if let answer = answers[question] { return answer }
    let prompt = prompts[question] ?? SharedTask()
    prompts[question] = prompt
    do {
      return try await prompt.value {
        let answer = try await self.prompter.ask(question)
        self.answers[question] = answer
        return answer
      }
    } catch {
      throw error as? PromptFailure ?? .declined
    }
  }

  /// Cancels open prompts, and forgets the answers.
  func close() async {
    for prompt in prompts.values { await prompt.cancel() }
    answers = [:]
  }
}
