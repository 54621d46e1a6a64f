import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Tests `logs` on two bare hosts, where a fake k3s writes to the real journal.
  @Suite("logs", .long)
  struct LogsTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    /// A script that installs a fake k3s.
    ///
    /// The fake crashes once. After restarting, it logs 300 lines, and then logs each line appended to /run/say.
    private static let installFakeK3sScript = #"""
      cat >/usr/local/bin/k3s <<'END'
      #!/bin/sh
      if [ -e /run/say ]; then seq 300; exec tail -f /run/say; fi
      touch /run/say
      echo 'level=fatal msg="the cause"'; sleep 0.2; exit 1
      END
      chmod +x /usr/local/bin/k3s
      printf '[Service]\nExecStart=/usr/local/bin/k3s %s\nRestart=always\n' "$role" \
        >"/etc/systemd/system/$unit.service"
      systemctl daemon-reload && systemctl start "$unit" &&
        timeout 60 sh -c "until journalctl -u $unit -o cat | grep -qx 300; do sleep 0.2; done"
      """#

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try lab.install(["master-1", "worker-1"])
    }

    @Test("shows, merges and follows the journals of a server and an agent")
    func showsAndFollowsJournals() throws {
      let bare = try workingCopy.helix("logs", "master-1")
      #expect(bare.status == 0 && bare.errors.contains("| k3s is not installed"), "\(bare.all)")
      try shell("master-1", "unit=k3s role=server\n\(Self.installFakeK3sScript)")
      try shell("worker-1", "unit=k3s-node role=agent\n\(Self.installFakeK3sScript)")
      try shell("worker-1", "ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime")

      try expectCrashInLogs()
      try expectMergedAndRedactedLogs()
      try expectInvalidSinceRejected()
      for options in [[], ["--keep-connections", "10s"]] { try expectFollowStreamsLines(options) }
      try shell("master-1", "! journalctl -t sudo --all | grep -q -e --output=json")
      try expectExitWhenPipeCloses()

      try lab.control("kill", "worker-1")
      let partial = try workingCopy.helix("logs", "k3s_cluster", "-n", "1")
      #expect(partial.status == 255 && partial.errors.contains("worker-1"), "\(partial.all)")
      #expect(partial.output.hasPrefix("master-1 | "), "\(partial.all)")
    }

    private func expectCrashInLogs() throws {
      for (host, unit) in [("master-1", "k3s"), ("worker-1", "k3s-node")] {
        let result = try workingCopy.helix("logs", host)
        #expect(result.status == 0 && result.output.contains(#"msg="the cause""#), "\(result.all)")
        #expect(result.output.contains("systemd[1]: \(unit).service: Failed with"), "\(result.all)")
      }
    }

    private func expectMergedAndRedactedLogs() throws {
      let since = ISO8601DateFormatter().string(from: Date() - 1)
      try emitLogLine("one", on: "worker-1")
      try emitLogLine("two \(Lab.token)", on: "master-1")
      try emitLogLine("three", on: "worker-1")
      try emitLogLine("four", on: "master-1")
      let result = try workingCopy.helix("logs", "k3s_cluster", "--since", since, "-n", "2")
      let words = result.output.matches(of: /\]: (\w+)/).map { String($0.1) }
      #expect(words == ["one", "two", "three", "four"], "\(result.all)")
      #expect(!result.all.contains(Lab.token), "\(result.all)")
      // If this timestamp were parsed in the host's time zone, it would be eight hours in the past.
      let later = ISO8601DateFormatter().string(from: Date() + 3600)
      let none = try workingCopy.helix("logs", "worker-1", "--since", later)
      #expect(none.output.isEmpty && none.errors.contains("| no entries"), "\(none.all)")
    }

    private func expectInvalidSinceRejected() throws {
      let result = try workingCopy.helix("logs", "k3s_cluster", "--since", "$(echo today)")
      #expect(result.status == 64 && result.errors.ranges(of: "error:").count == 1, "\(result.all)")
    }

    private func expectFollowStreamsLines(_ options: [String]) throws {
      let file = workingCopy.folder.appendingPathComponent("followed-\(options.count)")
      let running = try workingCopy.start(
        "/bin/sh",
        ["-c", #"exec "$@" >"$0""#, file.path, helixInfra, "logs", "k3s_cluster", "-f", "-n", "1"]
          + options)
      let output = { (try? String(contentsOf: file, encoding: .utf8)) ?? "" }
      #expect(pollBlocking { output().contains("worker-1 | ") }, "\(output())")
      let word = "new-\(options.count)"
      for host in ["master-1", "worker-1"] { try emitLogLine(word, on: host) }
      #expect(pollBlocking { output().ranges(of: word).count == 2 }, "\(output())")
      running.signal(SIGINT)
      let result = running.finish()
      #expect(result.status == 130, "\(result.all)")
      #expect(try pollBlocking { try lab.shell("master-1", "pgrep -x journalctl").status == 1 })
    }

    private func expectExitWhenPipeCloses() throws {
      let result = try workingCopy.runInLab(
        "/bin/bash",
        ["-o", "pipefail", "-c", #"timeout 60 "$0" logs master-1 -f | head -n 1"#, helixInfra])
      #expect(result.status == 0 && result.output.hasPrefix("master-1 | "), "\(result.all)")
    }

    /// Makes the service log a line, and waits until the journal has it.
    private func emitLogLine(_ line: String, on host: String) throws {
      try shell(
        host,
        """
        echo '\(line)' >>/run/say
        echo '\(line)' >/run/expected
        timeout 60 sh -c "until journalctl -t k3s -o cat | grep -qxFf /run/expected; do sleep 0.1; done"
        """)
    }

    private func shell(_ host: String, _ script: String) throws {
      let result = try lab.shell(host, script)
      try #require(result.status == 0, "\(result.all)")
    }
  }
}
