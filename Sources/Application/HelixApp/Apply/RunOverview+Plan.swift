import HelixModel
import HelixPlan
import HelixRun
import HelixSpec

extension RunOverview {
  /// Summarizes a plan, listing deletions and replacements first, followed by version and setting changes.
  init(_ plan: Plan, arguments: [String], git: Revision?) {
    struct Key: Hashable {
      let action: Action
      let resource: String
      let values: [String]
      let fields: [String]

      var rank: Int {
        // The record of the applied objects changes only because an object does.
        if fields.contains(FieldChange.trackedObject) { return 3 }
        return action == .delete || action == .replace ? 0 : values.isEmpty ? 2 : 1
      }
    }
    let keyed = plan.pendingChanges.map { change -> (key: Key, host: String) in
      let host = change.address.scope.name
      let values = change.fields.flatMap { $0.recordedValues(change.action) }.uniqued()
      let key = Key(
        action: change.action,
        resource: String(change.address.description.dropFirst(host.count + 1)), values: values,
        fields: values.isEmpty && change.action == .update ? change.fields.map(\.name) : [])
      return (key, host)
    }
    let groups = Dictionary(grouping: keyed, by: \.key)
    let redactor = TextRedactor(values: [])
    let items = keyed.map(\.key).uniqued().sorted { $0.rank < $1.rank }.map { key in
      Item(
        key.action, key.resource,
        detail: (key.values.map { redactor.redacted($0) } + key.fields.uniqued())
          .joined(separator: ", "),
        hosts: groups[key, default: []].map(\.host))
    }
    self.init(arguments: arguments.joined(separator: " "), git: git, changes: items)
  }
}

extension FieldChange {
  /// Returns the changed k3s settings, k3s version or container image.
  ///
  /// Other values are not recorded, because files and manifests may contain passwords in plain text.
  fileprivate func recordedValues(_ action: Action) -> [String] {
    if name == K3sPaths.config, action == .update, let diff {
      let lines = diff.split(separator: "\n")
      return [("+", "added"), ("-", "removed")].flatMap { mark, verb in
        lines.filter { $0.hasPrefix(mark) }.map { line -> String in
          let text = line.dropFirst().drop { $0 == " " }
          return "\(verb) \(text.dropFirst(text.hasPrefix("- ") ? 2 : 0))"
        }
        // Omit lines such as `key:`, which only introduce a list.
        .filter { !$0.hasSuffix(":") }
      }
    }
    guard let after, name.hasSuffix(".image") || K3sVersion(after) != nil else { return [] }
    return [before.map { "\($0) -> \(after)" } ?? after]
  }
}

extension Project {
  /// The playbooks and options to record in the run history.
  ///
  /// The values of extra variables are omitted because they may be secret.
  var recordedArguments: [String] {
    let options: [(name: String, values: [String])] = [
      ("--lost", request.lost ?? []), ("--limit", request.limit.map { [$0] } ?? []),
      ("--target", request.targets), ("--tags", request.tags), ("--skip-tags", request.skipTags),
      ("-e", extraVariables.variables.keys.sorted().map { "\($0)=…" }),
    ]
    let selection: [String] =
      inventory.distinguishingDirectory.map { ["--inventory", shellQuoted($0)] } ?? []
    return selection + (operation == nil ? request.playbooks : [])
      + options.flatMap { name, values in values.flatMap { [name, $0] } }
  }
}
