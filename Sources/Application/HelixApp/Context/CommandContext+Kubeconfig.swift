import FoundationEssentials
package import HelixModel
package import HelixPlan
package import HelixRun

// These functions expect an `AdminKubeconfig` plan. That plan does not change any host, so no lock is needed.
extension CommandContext {
  /// Reads the admin kubeconfig from a server without writing any file.
  package func readKubeconfig(_ plan: Plan) async throws -> SecretValue {
    for step in plan.graph.steps {
      guard case .fetch(let fetch)? = step.instructions.first, let host = step.host else {
        continue
      }
      let shells = connections.shells
      let output = try await shells.shell(to: host).run(
        Command(
          "sh -s", input: .text(ShellScript(fetch.script, .stopsOnFailure).text),
          become: shells.become(on: host), effect: .query))
      guard output.status == 0, !output.output.isEmpty, !output.isTruncated else {
        throw Diagnostic(
          "cannot read the kubeconfig on \(host)", reason: plainLines(output.errors).last,
          remedy: "check the state of the server: \(.status)")
      }
      return SecretValue(output.output)
    }
    throw Diagnostic(
      "no server has a kubeconfig", remedy: "check the state of the servers: \(.status)")
  }

  /// Merges the kubeconfig into the local file.
  package func mergeKubeconfig(_ plan: Plan, events: any EventSink) async throws {
    let summary = await apply(
      plan, nil, as: .current("kubeconfig"), fence: nil, parallelism: 1, stop: StopRequest(),
      events: events, commands: nil, ask: { _ in nil })
    guard summary.verdict == .done else {
      throw Failure(.failed, summary.failures.map(\.diagnostic))
    }
  }
}

/// The kubeconfig files of kubectl on this machine.
package enum KubectlConfig {
  /// The file that kubectl reads unless `KUBECONFIG` is set.
  package static let defaultPath = "~/.kube/config"

  /// The file to which kubectl adds entries.
  ///
  /// This is the first existing file in `KUBECONFIG`. If none exists, it is the last file listed (`kubectl config
  /// --help`).
  package static var path: String {
    let paths = (ProcessInfo.processInfo.environment["KUBECONFIG"] ?? "").split(separator: ":")
      .map(String.init)
    return paths.first { FileManager.default.fileExists(atPath: $0) } ?? paths.last ?? defaultPath
  }
}
