package import HelixModel
import HelixSystem
import Synchronization

extension DiskSourceReader {
  /// The timeout of `ansible-inventory`; listing a cloud with many regions can take minutes.
  private static let timeoutMinutes = 15

  /// The environment for the user's `ansible-inventory`.
  ///
  /// Vars plugins are disabled because helix-infra reads the variable files itself and keeps their secrets hidden. As a
  /// result, Ansible does not need a vault password.
  private static let inventoryEnvironment = [
    "ANSIBLE_FORCE_COLOR": "false", "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED": "true",
    "ANSIBLE_NOCOLOR": "true", "ANSIBLE_VARS_ENABLED": "", "LC_ALL": "C.UTF-8",
  ]

  /// The output of `ansible-inventory`, cached by command line so that each command runs only once.
  private static let outputCache = Mutex<[String: InventoryOutput]>([:])

  static func cachedOutput(of commandLine: String) -> InventoryOutput? {
    outputCache.withLock { $0[commandLine] }
  }

  package func inventory(of files: [String]) throws(Diagnostic) -> InventoryOutput {
    let words =
      [InventoryOutput.program, "--list", "--export"] + files.flatMap { ["-i", $0] }
    let commandLine = words.map(shellQuoted).joined(separator: " ")
    let known = Self.cachedOutput(of: commandLine)
    let answer =
      if let known { known } else { try runInventoryCommand(arguments: words, commandLine, files) }
    Self.outputCache.withLock { $0[commandLine] = answer }
    recordChecksum(answer)
    return answer
  }

  private func runInventoryCommand(
    arguments words: [String], _ commandLine: String, _ files: [String]
  ) throws(Diagnostic) -> InventoryOutput {
    // Without --output, ansible-core 2.22 replaces secrets in the values with $REDACTED$ (cli/inventory.py).
    let result = try run(words + ["--output", "/dev/stdout"], commandLine)
    let lines = plainLines(String(decoding: result.errors, as: UTF8.self))
    guard result.status == 0 else {
      let culprit = files.first { file in lines.contains { $0.contains("/\(file)") } }
      throw Diagnostic(
        "ansible-inventory failed to list the hosts",
        reason: Self.failureCause(in: lines) ?? "it exited with status \(result.status)",
        remedy:
          "fix the inventory until this command succeeds:"
          + " \(.shell("ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=1 \(commandLine)"))"
          + (culprit.map { "; if \($0) is not an inventory source, move it out of the directory" }
            ?? ""),
        at: culprit.map { .source(SourceLocation(file: $0, line: 1, column: 1)) })
    }
    let warnings = lines.filter { $0.hasPrefix("[WARNING]: ") }.map { String($0.dropFirst(11)) }
    return InventoryOutput(
      source: commandLine, text: String(decoding: result.output, as: UTF8.self),
      warnings: warnings.filter { !$0.hasPrefix("Deprecation warnings can be disabled") })
  }

  /// Returns the error from the first inventory plugin that failed.
  ///
  /// Ansible tries the remaining plugins afterwards, and its final error is generic.
  private static func failureCause(in lines: [String]) -> String? {
    guard let first = lines.firstIndex(where: { $0.contains("Failed to parse") }) else {
      return lines.first { $0.contains("ERROR") } ?? lines.last
    }
    // Include continuation lines, because older Ansible versions wrap long messages.
    let rest = lines[(first + 1)...].prefix { !$0.isEmpty && !$0.hasPrefix("[") }
    return ([lines[first]] + rest).joined(separator: " ").replacing("[WARNING]: ", with: "")
  }

  private func run(_ words: [String], _ commandLine: String) throws(Diagnostic) -> Program.Result {
    let vaultEnvironment = try vault?.environment() ?? ExtraEnvironment()
    do {
      let environment = try ProgramEnvironment(adding: vaultEnvironment, Self.inventoryEnvironment)
      defer { withExtendedLifetime(environment) {} }
      return try Program(words, environment: environment.variables)
        .run(until: .now + .seconds(Self.timeoutMinutes * 60))
    } catch Program.Failure.timedOut {
      throw Diagnostic(
        "timed out after \(Self.timeoutMinutes) minutes waiting for ansible-inventory",
        reason: "the dynamic inventory did not return its hosts",
        remedy: "run it manually to see where it hangs: \(.shell(commandLine))")
    } catch {
      throw Diagnostic(
        "cannot run ansible-inventory", reason: "it is required to read a dynamic inventory",
        remedy:
          "install Ansible, for example: pipx install --include-deps ansible; or: apt install ansible"
      )
    }
  }
}
