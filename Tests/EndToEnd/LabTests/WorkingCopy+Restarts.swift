import TestSupport
import Testing

extension WorkingCopy {
  /// Prints the log before each exit of k3s since the boot, unless a component missed a deadline.
  private static let unexpectedExits = """
    journalctl -b -o cat -u k3s | awk '
      { recent[NR % 40] = $0 }
      /[Ll]eaderelection lost|PostStartHook .* failed/ { missed = 1 }
      /Main process exited/ { for (i = 1; !missed && i <= 40; i++) print recent[(NR + i) % 40]; missed = 0 }'
    """

  /// Waits until k3s is active on every server, and resets systemd's restart counters.
  ///
  /// Clusters that start together can stall a small machine. A controller that cannot renew its lease for 10 seconds
  /// then exits, as does an API server whose post-start hook times out, and systemd restarts k3s. Any other exit
  /// fails the test.
  func waitForActiveServers(except stopped: String? = nil) throws {
    for server in hosts.prefix(size.servers) where server != stopped {
      let isActive = try pollBlocking {
        try lab.shell(server, "systemctl is-active k3s && systemctl reset-failed k3s").status == 0
      }
      let exits = try lab.shell(server, Self.unexpectedExits)
      try #require(exits.status == 0 && exits.output.isEmpty, "\(server): \(exits.all)")
      try #require(isActive, "k3s is not active on \(server)")
    }
  }
}
