package import HelixModel

/// Reads a server's copy of the cluster lock.
package enum LockQuery {
  /// The prefix of the output line that contains a lock script's result.
  static let verdictPrefix = "helix-lock"

  /// The path of the fence file, which stores the highest fencing token (run number) that a host has seen.
  package static let fencePath = "\(HostPaths.state)/fence"

  /// Returns a read-only script that prints the lock and its holder.
  package static func script(fence: String = fencePath) -> String {
    renderScript("\(library(fence: fence))\nhelix_print_lock seen")
  }

  /// The fact that reads a server's copy of the lock.
  package static let fact = Fact<ServerLock>(
    "cluster-lock", command: Script(script()),
    parse: { (answer) throws(Diagnostic) in
      guard answer.status == 0 else {
        throw Diagnostic("cannot read the cluster lock")
      }
      return try ServerLock(answer.output)
    },
    summary: { lock in lock.holder.map { "\(lock.state.rawValue), \($0.run.userAndHost)" } ?? "free"
    })

  /// Returns the shell functions that read and print the lock.
  package static func library(fence: String = fencePath) -> ScriptLibrary {
    ScriptLibrary(.lockState(fenceFile: fence))
  }
}
