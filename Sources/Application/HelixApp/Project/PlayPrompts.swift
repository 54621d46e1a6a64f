import FoundationEssentials
import HelixModel
import HelixSSH
import HelixSpec

extension Project {
  /// The hosts of the plays that `ansible-playbook` runs.
  var ansibleHosts: Set<HostName> {
    guard requiredFacts[.ansible] != nil else { return [] }
    return Set(plays.filter { $0.ansiblePlay != nil }.flatMap(\.hosts))
  }

  /// Returns the environment for `ansible-playbook`, with the vault passwords and the answers to prompts.
  func ansibleEnvironment() async throws(Diagnostic) -> ExtraEnvironment {
    guard requiredFacts[.ansible] != nil else { return ExtraEnvironment() }
    var environment = try vault?.environment() ?? ExtraEnvironment()
    environment.files.merge(try await promptForVariables()) { $1 }
    if !extraVariables.credentials.entries.isEmpty {
      environment.files["HELIX_CREDENTIALS"] = SecretValue(
        JSONText.write(.mapping(extraVariables.credentials)))
    }
    return environment
  }

  /// Prompts for each `vars_prompt` variable that was not set with `-e`.
  ///
  /// Prompting happens once, before planning. Ansible reads the answers from the file at `HELIX_ANSWERS`.
  ///
  /// - Throws: a `Diagnostic` when a variable has no default and there is no terminal.
  private func promptForVariables() async throws(Diagnostic) -> [String: SecretValue] {
    let prompts = plays.flatMap(\.items).flatMap { item -> [VariablePrompt] in
      if case .ansible(let play) = item { play.prompts } else { [] }
    }
    let prompter = TerminalPrompter()
    var answers: [String: String] = [:]
    for prompt in prompts
    where extraVariables.variables[prompt.name] == nil && answers[prompt.name] == nil {
      guard prompter.canAsk || prompt.defaultValue == nil else { continue }
      answers[prompt.name] = try await prompt.answer(from: prompter)
    }
    guard !answers.isEmpty, let bytes = try? JSONEncoder().encode(answers) else { return [:] }
    return ["HELIX_ANSWERS": SecretValue(Array(bytes))]
  }
}

extension VariablePrompt {
  /// Prompts for the value; empty input selects the default.
  fileprivate func answer(from prompter: TerminalPrompter) async throws(Diagnostic) -> String {
    let question = question + (defaultValue.map { " [\($0)]" } ?? "")
    do throws(PromptFailure) {
      while true {
        let answer = try await prompter.ask("\(question): ", isHidden: isPrivate)
        if isConfirmed {
          let again = try await prompter.ask("confirm \(question): ", isHidden: isPrivate)
          guard answer == again else { continue }
        }
        let text = String(decoding: answer.reveal(), as: UTF8.self)
        return text.isEmpty ? defaultValue ?? "" : text
      }
    } catch {
      throw Diagnostic(
        "no value for the vars_prompt variable \"\(name)\"",
        reason: error == .unavailable ? "no terminal is available" : "no value was entered",
        remedy: "set it on the command line: -e \(name)=…")
    }
  }
}
