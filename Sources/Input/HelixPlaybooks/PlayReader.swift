internal import HelixInventory
internal import HelixModel
import HelixSpec
import HelixTemplates

/// Reads a play and selects the engine that runs it.
///
/// A play runs natively only if all of it is supported. Otherwise it is delegated to `ansible-playbook`. The
/// variable `helix_engine` overrides this choice.
struct PlayReader {
  private enum Engine: String, CaseIterable {
    case native, ansible
  }

  private static let engineName = "helix_engine"

  private let entry: PlayEntry
  private let source: PlaySource
  private let problems: ProblemCollector
  /// The problems that prevent the play from running natively.
  private let nativeProblems = ProblemCollector()
  private let play: PlaySyntax?
  private let renderer: PlayRenderer
  private let call: PlayCall?
  private let requestedEngine: YAMLNode?
  private let vaultedValues: VaultedValues?

  init(
    _ entry: PlayEntry, source: PlaySource, _ selection: PlaySelection, _ scope: InventoryScope,
    _ context: PlaybookContext
  ) {
    self.entry = entry
    self.source = source
    problems = context.problems
    var context = context
    context.problems = nativeProblems
    play = PlayParser(entry, context: context).parse()
    renderer = PlayRenderer(context: context, inventoryScope: scope, selection: selection)
    call = play.flatMap(renderer.playCall)
    vaultedValues = selection.inventory.vaultedValues as? VaultedValues
    let name = Self.engineName
    requestedEngine =
      scope.extraVariables[name] ?? entry.variables[name] ?? entry.mapping["vars"]?.mapping?[name]
  }

  /// Returns the play, or records errors and returns nil if neither engine can run it.
  ///
  /// `afterOthers` is true if an earlier play was delegated. An undefined variable then delegates this play too,
  /// because the earlier play may define the variable.
  func playCall(afterOthers: Bool) -> PlayCall? {
    let engine = requestedEngine.flatMap { $0.text.flatMap(Engine.init) }
    if let requestedEngine, engine == nil { problems.add(invalidEngineError(requestedEngine)) }
    let isNative = play?.roles.isEmpty == false
    let first =
      Diagnostics(nativeProblems.all).all.reasonForAnsible(afterOthers: afterOthers)
      ?? encryptedTemplateProblem
    let reason =
      switch engine {
      case .native: nil as Diagnostic?
      case .ansible:
        Diagnostic(
          "\(Self.engineName) is set to ansible",
          at: .source(requestedEngine?.location ?? entry.location))
      case nil: first
      }
    guard let reason else {
      for problem in nativeProblems.all { problems.add(problem) }
      var call = call
      if engine == nil, !isNative { call?.source = source }
      return call
    }
    guard !isNative else {
      problems.add(builtInRoleConflictError(reason))
      return nil
    }
    let name =
      ["name", "hosts", "import_playbook"].lazy.compactMap { entry.mapping[$0]?.text }.first
      ?? "play"
    return PlayCall(
      name: name, hosts: play.flatMap(renderer.hosts) ?? renderer.allHosts, items: [],
      location: entry.location, source: source
    ).delegated(because: reason, prompts: prompts)
  }

  /// The play's `vars_prompt` entries.
  ///
  /// Invalid entries are skipped, because Ansible reports them.
  private var prompts: [VariablePrompt] {
    (entry.mapping["vars_prompt"]?.list ?? []).compactMap(\.mapping).compactMap { prompt in
      guard let name = prompt["name"]?.scalarText else { return nil }
      return VariablePrompt(
        name: name, question: prompt["prompt"]?.scalarText ?? name,
        isPrivate: prompt["private"]?.value != .bool(false),
        isConfirmed: prompt["confirm"]?.value == .bool(true),
        defaultValue: prompt["default"]?.scalarText)
    }
  }

  /// A diagnostic for the first task that uses a template stored in a vault-encrypted file.
  private var encryptedTemplateProblem: Diagnostic? {
    for case .tasks(let calls) in call?.items ?? [] {
      for entry in calls.flatMap(\.arguments.entries) {
        let secrets = entry.value.value.secrets.filter(\.isVaulted)
        guard let name = secrets.first(where: { vaultedValues?.hasTemplate($0) == true }) else {
          continue
        }
        return Diagnostic(
          "the secret \(name.rawValue) contains a template", at: entry.value.location)
      }
    }
    return nil
  }

  private func builtInRoleConflictError(_ reason: Diagnostic) -> Diagnostic {
    var diagnostic = reason
    diagnostic.reason = "this requires ansible-playbook, which cannot run the play's built-in role"
    diagnostic.remedy =
      entry.followsUnresolvedImport
      ? "move the import after the play on line \(entry.location.line) of \(entry.file)"
      : "move it to a separate play, without \(play?.roles.first?.role.name ?? "the role")"
    return diagnostic
  }

  private func invalidEngineError(_ requestedEngine: YAMLNode) -> Diagnostic {
    let known = Engine.allCases.map(\.rawValue)
    return Diagnostic(
      "\"\(Self.engineName)\" must be \(known.joined(separator: " or "))",
      reason: "it selects the engine that runs the play",
      remedy: suggestion(for: requestedEngine.text ?? "", among: known)
        ?? "use one of these values, or remove it",
      at: requestedEngine.location)
  }
}

extension PlayCall {
  /// Whether `ansible-playbook` runs the play.
  var isDelegated: Bool {
    items.contains { if case .ansible = $0 { true } else { false } }
  }
}
