import ArgumentParser
import Foundation
import HelixModel
import Testing

@testable import HelixCLI
@testable import HelixInventory

@Suite("commands suggested in messages")
struct FixCommandTests {
  private static let subcommands = HelixInfra.configuration.subcommands.map { $0._commandName }

  /// Returns the suggested commands in a message.
  ///
  /// Each command extends from ": helix-infra" to the end of the line.
  private static func commands(in message: String) -> [String] {
    message.components(separatedBy: "\n").flatMap { line -> [String] in
      guard let start = line.range(of: ": helix-infra ") else { return [] }
      return line[start.upperBound...].components(separatedBy: " && helix-infra ")
    }
    // Require a known subcommand, to skip ordinary sentences that start with "helix-infra".
    .filter { command in subcommands.contains { "\(command) ".hasPrefix("\($0) ") } }
  }

  private static func parse(_ command: String) throws -> any ParsableCommand {
    guard let words = ShellWords.split(command) else { throw Diagnostic("unbalanced quotes") }
    return try HelixInfra.parseAsRoot(words)
  }

  @Test("every suggested command is valid and can be pasted as is")
  func suggestedCommandsAreValid() {
    let all = StringLiterals.all.flatMap { literal in
      Self.commands(in: literal.text).map { (file: literal.file, command: $0) }
    }
    #expect(all.count > 50)
    for (file, command) in all {
      let own = command.components(separatedBy: " -- ")[0]
      #expect(!own.contains(/[,;()]|\.$/), "\(file): prose follows the command: \(command)")
      do {
        // Remove a placeholder attached to the last word, because it stands for optional arguments. Replace the
        // remaining placeholders with 1, because some arguments must be numbers.
        let filled = command.replacing("secrets set VALUE VALUE", with: "secrets set VALUE '[0]'")
          .replacing(/([a-z])VALUE$/) { $0.output.1 }.replacing("VALUE", with: "1")
        guard let exec = try Self.parse(filled) as? ExecCommand else { continue }
        let needsRoot = exec.command.joined().contains(/journalctl|systemctl|k3s/)
        #expect(exec.become || !needsRoot, "\(file): --become is missing: \(command)")
      } catch {
        #expect(
          HelixInfra.exitCode(for: error).isSuccess,
          "\(file): \(command): \(HelixInfra.message(for: error))")
      }
    }
  }

  @Test("a suggested systemctl, journalctl or kubectl command always names the node to run on")
  func bareCommands() {
    let bare =
      /(: |run |with |check )(sudo )?(journalctl|systemctl|k3s kubectl|kubectl) (?!--context)/
    let found = StringLiterals.all.filter {
      $0.text.contains("ctl ") && $0.text.contains(bare)
    }
    #expect(found.map { "\($0.file): \($0.text)" } == [])
  }

  @Test(
    "a suggested exec command runs its script unchanged as root",
    arguments: ["systemctl stop k3s", "du -xh '/a b' | sort -h; echo \"$HOME\""])
  func asRoot(script: String) throws {
    let command = try #require(
      Self.commands(in: "fix: " + FixCommand.asRoot(script, on: "a")).first)
    let exec = try #require(try Self.parse(command) as? ExecCommand)
    #expect(exec.become && exec.pattern == "a" && exec.command.joined(separator: " ") == script)
  }

  @Test("adds the inventory to the next step after a run, but not to file content")
  func nextStep() {
    let line = "To continue, run: helix-infra apply"
    #expect(
      InventoryOptionInserter(path: "b").adding(to: "  + \(line)\n\(line)\n")
        == "  + \(line)\n\(line) --inventory b\n")
  }

  @Test("the suggested logs command is valid")
  func logs() throws {
    _ = try Self.parse(try #require(Self.commands(in: "fix: " + FixCommand.logs(of: "a")).first))
  }

  @Test(
    "adds the current --inventory option to suggested commands",
    arguments: [
      ("status -i b", "apply --lost m", "apply --inventory b --lost m"),
      ("plan --inventory=b", "etcd list", "etcd list --inventory b"),
      ("plan --inventory 'b c'", "exec m -- ls -i", "exec --inventory 'b c' m -- ls -i"),
      ("apply -i b", "secrets encrypt -i f", "secrets encrypt --inventory b -i f"),
      ("apply -i b", "report", "report"),
      ("apply -i b", "history --cluster", "history --inventory b --cluster"),
      ("apply -i b", "status -i c", "status -i c"),
      ("status -i b/hosts-aws.yaml", "failover back aws", "failover back --inventory b aws"),
      ("status -i inventory/hosts-aws.yaml", "failover back aws", "failover back aws"),
      ("secrets encrypt -i f", "status", "status"),
      ("exec m -- ls -i f", "status", "status"),
    ])
  func inventory(run: String, suggested: String, expected: String) throws {
    let inventory = InventoryOptionInserter(arguments: try #require(ShellWords.split(run)))
    let problem = Diagnostic("a: helix-infra status", remedy: "run: helix-infra \(suggested)")
    for style in [Style.plain, .coloured] {
      let rendered = DiagnosticText(style: style).render(problem)
      let text = inventory?.adding(to: rendered) ?? rendered
      #expect(Self.commands(in: text).last == expected)
      #expect(text.contains("a: helix-infra status\n"))
    }
    _ = try Self.parse(expected)
  }
}
