import FoundationEssentials
import HelixApp
import HelixInventory
import HelixModel

/// Renders the commands of remedies so that, when pasted, they act on the same cluster as a run.
struct RunCommands: CommandRenderer, Equatable {
  /// The options that select a project or give access to it; a command gets those that it accepts.
  private static let sharedOptions: Set<String> = [
    "--inventory", "--extra-vars", "--secrets", "--vault-id", "--vault-password-file",
    "--ask-vault-pass", "--ask-pass", "--ask-become-pass",
  ]
  /// The options that select part of the playbooks, and are passed on with them.
  private static let filters: Set<String> = [
    "--limit", "--target", "--tags", "--skip-tags", "--lost",
  ]
  /// A person reviews the plan of a resumed run, and a cluster record must be repaired only once.
  private static let unrepeatedOptions: Set<String> = [
    "--auto-approve", "--json", "--place", "--take-over",
  ]

  /// The run's words after the program's name, which are parsed only if a remedy has a command.
  private let words: [String]
  /// The inventory of a run without `--inventory`, if a pasted command would select another one.
  private var implicitInventory: String?

  init(_ words: [String] = []) { self.words = words }

  /// The commands for this process, whose `ANSIBLE_INVENTORY` may not be exported in the user's shell.
  static var current: RunCommands {
    var commands = RunCommands(Array(CommandLine.arguments.dropFirst()))
    guard ProcessInfo.processInfo.environment["ANSIBLE_INVENTORY"] != nil else { return commands }
    let source = InventorySelection(nil).source
    commands.implicitInventory = source == InventorySelection.defaultDirectory ? nil : source
    return commands
  }

  /// Returns the commands for the `apply` that a saved plan stands for, with this run's access options.
  func applying(_ saved: SavedPlan) -> RunCommands {
    let access = (Invocation(words)?.options ?? []).filter {
      $0.name == "--parallelism" || Self.sharedOptions.contains($0.name) && $0.name != "--inventory"
    }
    var commands = RunCommands(["apply"] + saved.request.arguments + access.flatMap(Self.words))
    let isDefault = saved.request.inventory == InventorySelection(nil).source
    commands.implicitInventory = isDefault ? implicitInventory : saved.request.inventory
    return commands
  }

  /// Returns the commands for a recorded run, or `self` if its arguments name no inventory.
  func forRecord(arguments: String?) -> RunCommands {
    let recorded = ["apply"] + (ShellWords.split(arguments ?? "") ?? [])
    return Invocation(recorded)?.inventory == nil ? self : RunCommands(recorded)
  }

  func render(_ remedy: Remedy) -> Remedy {
    Remedy(
      parts: remedy.parts.map { part in
        switch part {
        case .text: part
        case .command(let command): .command(render(command))
        case .stored(let text): .stored(addingInventory(to: text))
        }
      })
  }

  func line(of command: FixCommand) -> String { render(command).line }

  private var run: Invocation? {
    guard !words.isEmpty, var run = Invocation(words) else { return nil }
    if run.inventory == nil, let implicitInventory {
      run.options.insert(.init(name: "--inventory", value: implicitInventory), at: 0)
    }
    return run
  }

  private func render(_ command: FixCommand) -> FixCommand {
    switch command {
    case .shell: return command
    case .all(let commands): return .all(commands.map { render($0) })
    case .resume: return resumption(adding: []) ?? command
    case .resumeWith(let flags): return resumption(adding: flags) ?? command
    case .applyDefault: return complete("apply", "", withPlaybooks: false) ?? command
    case .helix(let name, let arguments):
      return complete(name, arguments, withPlaybooks: true) ?? command
    }
  }

  private func complete(_ name: String, _ arguments: String, withPlaybooks: Bool) -> FixCommand? {
    guard let run, let target = Invocation(ShellWords.split("\(name) \(arguments)") ?? [])
    else { return nil }
    let passesPlaybooks = withPlaybooks && run.syntax.takesPlaybooks && target.syntax.takesPlaybooks
    let names = passesPlaybooks ? Self.sharedOptions.union(Self.filters) : Self.sharedOptions
    let added = options(names, for: target, from: run).flatMap(Self.pasteableWords)
    let playbooks = passesPlaybooks ? run.operands.filter(ProjectOptions.isPlaybook) : []
    return Self.shell([name] + (playbooks + added).map(shellQuoted) + [arguments])
  }

  /// The run's own command line; nil for a command without a plan, whose operands may be secret.
  private func resumption(adding flags: [String]) -> FixCommand? {
    guard let run, run.syntax.takesPlaybooks || run.syntax.option("--auto-approve") != nil
    else { return nil }
    let options = run.options.filter { !Self.unrepeatedOptions.contains($0.name) }
    return Self.shell(
      (run.command + run.operands + options.flatMap(Self.pasteableWords) + flags).map(shellQuoted))
  }

  private func options(_ names: Set<String>, for target: Invocation, from run: Invocation)
    -> [Invocation.Option]
  {
    run.options.compactMap { option in
      guard names.contains(option.name), target.syntax.option(option.name) != nil,
        !target.options.contains(where: { $0.name == option.name })
      else { return nil }
      // Failover commands need the primary site's inventory, not the hosts-SITE.yaml of a target.
      guard option.name == "--inventory", let path = option.value,
        target.command.first == "failover", run.command.first != "failover",
        path.baseName.hasPrefix("hosts-")
      else { return option }
      let standard = InventorySelection(nil).source
      guard ![standard, standard.parentPath].contains(path.parentPath) else { return nil }
      return .init(name: option.name, value: path.parentPath.isEmpty ? "." : path.parentPath)
    }
  }

  /// Adds the inventory to the commands in a stored text, in which they are not typed.
  private func addingInventory(to text: String) -> String {
    guard let run else { return text }
    let pieces = text.split(separator: "helix-infra ", omittingEmptySubsequences: false)
    let commands = pieces.dropFirst().map { piece -> String in
      let words = piece.split(separator: " ").map { String($0.prefix { !",;)".contains($0) }) }
      guard let target = Invocation(words) else { return String(piece) }
      let added = options(["--inventory"], for: target, from: run).flatMap(Self.words).map(
        shellQuoted)
      let name = target.command.joined(separator: " ")
      return ([name] + added).joined(separator: " ") + piece.dropFirst(name.count)
    }
    return ([String(pieces[0])] + commands).joined(separator: "helix-infra ")
  }

  private static func shell(_ words: [String]) -> FixCommand {
    .shell((["helix-infra"] + words.filter { !$0.isEmpty }).joined(separator: " "))
  }

  private static func words(of option: Invocation.Option) -> [String] {
    guard let value = option.value else { return [option.name] }
    return value.hasPrefix("-") ? ["\(option.name)=\(value)"] : [option.name, value]
  }

  /// Replaces inline variables, which may be secret, with the name of a missing file, so that a pasted command fails.
  private static func pasteableWords(of option: Invocation.Option) -> [String] {
    let isInline = option.name == "--extra-vars" && option.value?.hasPrefix("@") != true
    return isInline ? [option.name, "@<variables>"] : words(of: option)
  }
}
