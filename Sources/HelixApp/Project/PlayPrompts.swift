import Foundation
import HelixModel
import HelixSSH
import HelixSpec

extension Project {
  /// What `ansible-playbook` is told: the passwords of ansible-vault, and what plays ask for.
  func ansibleEnvironment() async throws(Diagnostic) -> ExtraEnvironment {
    guard desired.requiredFacts[.ansible] != nil else { return ExtraEnvironment() }
    var environment = try vault?.environment() ?? ExtraEnvironment()
    environment.files.merge(try await answers()) { $1 }
    return environment
  }

  /// Asks once for the variables that plays want to be asked for and `-e` does not set, before anything is
  /// planned; for Ansible, which reads the answers in the file of `HELIX_ANSWERS`.
  ///
  /// - Throws: a `Diagnostic` when nobody can be asked for one that has no default.
  private func answers() async throws(Diagnostic) -> [String: SecretValue] {
    let prompts = plays.flatMap(\.items).flatMap { item -> [VariablePrompt] in
      if case .ansible(let play) = item { play.prompts } else { [] }
    }
    let prompter = TerminalPrompter()
    var answers: [String: String] = [:]
    for prompt in prompts where !given.contains(prompt.name) && answers[prompt.name] == nil {
      guard prompter.canAsk || prompt.defaultValue == nil else { continue }
      answers[prompt.name] = try await prompt.answer(from: prompter)
    }
    guard !answers.isEmpty, let bytes = try? JSONEncoder().encode(answers) else { return [:] }
    return ["HELIX_ANSWERS": SecretValue(Array(bytes))]
  }
}

extension VariablePrompt {
  /// What was typed, or the default for nothing.
  fileprivate func answer(from prompter: TerminalPrompter) async throws(Diagnostic) -> String {
    let question = question + (defaultValue.map { " [\($0)]" } ?? "")
    do throws(PromptFailure) {
      while true {
        let answer = try await prompter.ask("\(question): ", isHidden: isPrivate)
        if isConfirmed {
          let again = try await prompter.ask("\(question), once more: ", isHidden: isPrivate)
          guard answer == again else { continue }
        }
        let text = String(decoding: answer.reveal(), as: UTF8.self)
        return text.isEmpty ? defaultValue ?? "" : text
      }
    } catch {
      throw Diagnostic(
        "a play asks for \"\(name)\"",
        reason: error == .nobody ? "there is no terminal" : "no answer was given",
        remedy: "give it on the command line: -e \(name)=…")
    }
  }
}
