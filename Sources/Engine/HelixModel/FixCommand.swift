/// Builds the commands suggested in `fix:` lines, ready to paste into a local shell.
///
/// Put the command at the end of the remedy, after a colon, so that users can copy it without any prose.
package enum FixCommand {
  /// Returns the command that prints the k3s journal of a host.
  package static func logs(of host: HostName) -> String {
    "helix-infra logs \(shellQuoted(host.rawValue))"
  }

  /// Returns the command that runs a shell script as root on a host.
  package static func asRoot(_ script: String, on host: HostName) -> String {
    // Use sudo directly for the local machine, because `helix-infra exec` cannot target it.
    guard ![.controller, .ansible, .thisMachine].contains(host) else {
      return "sudo sh -c \(shellQuoted(script))"
    }
    // Leave plain words unquoted, because `exec` joins its arguments with spaces. NO_PROXY='*' is safe too, because a
    // shell does not expand `*` in an assignment.
    let isPlain = script.split(separator: " ").allSatisfy {
      shellQuoted(String($0)) == $0 || $0 == "NO_PROXY='*'"
    }
    return "helix-infra exec --become \(shellQuoted(host.rawValue)) -- "
      + (isPlain ? script : shellQuoted(script))
  }

  /// Returns the command that runs kubectl on a server.
  ///
  /// The user's local kubectl may be missing or point to another cluster.
  package static func kubectl(_ arguments: String, on server: HostName) -> String {
    // Use the full path, because sudo's secure_path on RHEL lacks /usr/local/bin.
    asRoot("NO_PROXY='*' /usr/local/bin/k3s kubectl \(arguments)", on: server)
  }
}
