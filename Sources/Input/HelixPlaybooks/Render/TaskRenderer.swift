internal import HelixInventory
internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Renders one task for each of its hosts.
struct TaskRenderer {
  /// The number of failed hosts after which rendering stops, to avoid repeating the same error for every host.
  private static let maxFailedHosts = 10

  let task: TaskSyntax
  let playBecome: BecomeKeywords
  let play: PlayScope
  let renderer: Renderer
  let context: PlaybookContext

  /// Returns one call per host and loop item, grouped by host.
  func taskCalls(on hosts: [HostScope]) -> [TaskCall] {
    var taskCalls: [TaskCall] = []
    taskCalls.reserveCapacity(hosts.count)
    var failedHosts = 0
    for host in hosts where failedHosts < Self.maxFailedHosts {
      do {
        try append(host, to: &taskCalls)
      } catch {
        context.problems.add(error, on: host.host.name)
        failedHosts += 1
      }
    }
    return taskCalls
  }

  private func append(_ host: HostScope, to taskCalls: inout [TaskCall]) throws(Diagnostic) {
    var scope = TaskScope(host: host, play: play, variables: task.variables)
    guard let loop = task.loop else {
      taskCalls += try self.taskCalls(on: host, in: scope, label: nil)
      return
    }
    for element in try elements(of: loop, in: scope) {
      scope.loopVariable = (loop.variable, element.value)
      var label = element.value
      if let template = loop.label { label = try renderer.render(template, in: scope).value }
      taskCalls += try self.taskCalls(on: host, in: scope, label: label.templateText)
    }
  }

  private func taskCalls(
    on host: HostScope, in scope: TaskScope, label: String?
  ) throws(Diagnostic) -> [TaskCall] {
    var title = task.call.writtenName
    if let name = task.name { title = try renderer.render(name, in: scope).value.templateText }
    if let label { title += " (item=\(label))" }
    let become = try task.become.inheriting(playBecome).user(in: scope, renderer)
    var call = TaskCall(
      module: task.call.fullName, arguments: Mapping(), host: host.host.name, title: title,
      become: become, location: task.location)
    call.isLoginSecret = host.host.connection.secrets[.user] != nil
    return try task.call.calls(call, in: scope, renderer, context.sources)
  }

  private func elements(
    of loop: LoopSyntax, in scope: TaskScope
  ) throws(Diagnostic) -> [YAMLNode] {
    let node = try renderer.render(loop.elements, in: scope)
    guard loop.flattens else {
      guard let list = node.list else {
        throw KeywordReader.wrongTypeError(of: "loop", node, wanted: "a list")
      }
      return list
    }
    return (node.list ?? [node]).flatMap { $0.list ?? [$0] }
  }
}
