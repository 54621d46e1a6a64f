/// The instructions of a step that one command can perform for many steps.
///
/// This is only an optimization: the step runs every instruction that its batch does not complete. The step must run
/// as root, and have neither a rollback nor an effect on quorum.
package struct BatchableWork: Sendable {
  /// One line of input for a shared script, and the instructions that it replaces.
  package struct Part: Sendable {
    package let script: String
    package let input: String
    package let replaces: [Instruction]

    package init(script: String, input: String, replaces: [Instruction]) {
      self.script = script
      self.input = input
      self.replaces = replaces
    }
  }

  /// The step's instructions that precede `change`; a batch runs identical ones once.
  package let setup: [Instruction]
  /// The change, whose script succeeds only if it has completed every line.
  ///
  /// Steps form a batch if they are ready at the same time, and have the same host and change script.
  package let change: Part?
  /// The conditions to poll after the change.
  ///
  /// The read-only script receives a number and a tab before each line, and prints `NUMBER ready` or `NUMBER pending`.
  /// If it prints neither, the step leaves the batch.
  package let checks: [Part]
  /// The step's last instructions, whose script runs for the steps that have completed all others in the same poll.
  ///
  /// It must be the same script for all steps with the same change script.
  package let completion: Part?

  package init(
    setup: [Instruction] = [], change: Part? = nil, checks: [Part], completion: Part? = nil
  ) {
    self.setup = setup
    self.change = change
    self.checks = checks
    self.completion = completion
  }
}
