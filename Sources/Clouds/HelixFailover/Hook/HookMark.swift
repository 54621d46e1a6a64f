import HelixCluster
import HelixModel
import HelixPlan
import HelixVolumes

/// A marker file that indicates restored etcd data whose hooks have not succeeded yet.
///
/// The file is in the first server's etcd directory, so it is replaced together with that data. Unlike
/// `ClusterRecord.isHookPending`, it outlasts a record repair and a move to another site.
enum HookMark {
  private static func script(_ action: String) -> Script { .hookMark(action: action) }

  static let fact = Fact<Bool>(
    "failover-hook-mark", command: script("read"),
    parse: { (answer) throws(Diagnostic) in
      guard answer.status == 0 else {
        throw Diagnostic("cannot determine whether the hook has run")
      }
      return FactLines(answer.output).has("pending")
    }, summary: { "\($0)" })

  /// Returns the phase that sets the mark, unless k3s has already started from the server's data.
  static func setPhase(on server: HostName) -> PhaseChange {
    phase("set", "mark newly restored data for the hook", on: server)
  }

  static func removalPhase(on server: HostName) -> PhaseChange {
    phase("remove", "mark the hook as complete", on: server)
  }

  private static func phase(_ action: String, _ title: String, on server: HostName) -> PhaseChange {
    PhaseChange(
      type: "hook", title: title, host: server,
      reason: "pods must not be scheduled before the hook has succeeded",
      instructions: [.run(titled: title, renderScript(script(action)))], timeout: 120)
  }
}
