import HelixModel
import HelixSpec
import HelixTemplates

/// Formats plays as text, with one line per play, item and argument.
func dump(_ plays: [PlayCall]) -> String {
  plays.map { play in
    let hosts = play.hosts.map(\.rawValue).joined(separator: " ")
    return "play \"\(play.name)\" at \(play.location) on: \(hosts)\n"
      + play.items.map(dump).joined()
  }.joined()
}

private func dump(_ item: PlayItem) -> String {
  switch item {
  case .ansible(let play):
    let place = play.reason.location.map { " at \($0)" } ?? ""
    return
      "  ansible-playbook, play \(play.source.number)\(play.source.includesLaterPlays ? "+" : ""): \(play.reason.summary)\(place)\n"
  case .role(let role):
    let hosts = role.hosts.map(\.rawValue).joined(separator: " ")
    return "  role \(role.role) at \(role.location) on: \(hosts)\n"
  case .tasks(let tasks): return tasks.map(dump).joined()
  }
}

private func dump(_ task: TaskCall) -> String {
  "  \(task.host) \(task.module) \"\(task.title)\" as \(task.become == .root ? "root" : "itself")"
    + " at \(task.location)\n"
    + task.arguments.entries.map { "    \($0.key): \(formatted($0.value.value))\n" }.joined()
}

/// Formats a value in Python syntax, so that its type is visible.
private func formatted(_ value: Value) -> String {
  Value.list([YAMLNode(value, at: SourceLocation(file: "", line: 1, column: 1))]).templateText
}
