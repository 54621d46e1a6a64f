/// The commands that remedies suggest, ready to paste on the machine that runs helix-infra.
///
/// A command is the last thing in its remedy and follows a colon, so that no prose is pasted with it.
package enum FixCommand {
  /// Returns the command that prints the k3s journal of a host.
  package static func logs(of host: HostName) -> String {
    "helix-infra logs \(shellQuoted(host.rawValue))"
  }

  /// Returns the command that runs a shell script as root on a host.
  package static func asRoot(_ script: String, on host: HostName) -> String {
    // No host pattern selects the machine that runs helix-infra.
    guard ![.controller, .ansible, .thisMachine].contains(host) else {
      return "sudo sh -c \(shellQuoted(script))"
    }
    // exec joins its arguments with spaces, so plain words need no quotes. A shell expands no `*` in an assignment.
    let isPlain = script.split(separator: " ").allSatisfy {
      shellQuoted(String($0)) == $0 || $0 == "NO_PROXY='*'"
    }
    return "helix-infra exec --become \(shellQuoted(host.rawValue)) -- "
      + (isPlain ? script : shellQuoted(script))
  }

  /// Returns the command that runs kubectl on a server; the user's own kubectl may be missing or use another cluster.
  package static func kubectl(_ arguments: String, on server: HostName) -> String {
    // The secure_path of sudo on RHEL lacks /usr/local/bin.
    asRoot("NO_PROXY='*' /usr/local/bin/k3s kubectl \(arguments)", on: server)
  }
}
