import HelixPlan
import HelixRun
import TestSupport

extension RealAPI {
  /// Applies a plan with the real executor and the default parallelism.
  ///
  /// `beforePoll` can wait for the controllers, so that the number of polls does not depend on the machine's load.
  func execute(_ plan: Plan, beforePoll: @escaping @Sendable () throws -> Void = {}) async
    -> RunSummary
  {
    let shell = ServerShell(
      root: server.host.root.path, directory: "/usr/local/bin/", beforePoll: beforePoll)
    return await LocalTaskRunner(name: shell.host, remote: shell).execute(plan, parallelism: 10)
  }
}
