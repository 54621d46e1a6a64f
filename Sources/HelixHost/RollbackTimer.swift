import HelixModel
import HelixPlan

/// A systemd timer that rolls a change back unless a new connection to the host succeeds.
struct RollbackTimer {
  /// The directory of its script and state.
  let folder: String
  private let unit: String
  /// Seconds that somebody has to log in.
  private let patience = 90

  /// Timers with different suffixes can run at the same time.
  init(suffix: String = "") {
    folder = "/var/lib/helix-infra/way-back\(suffix)"
    unit = "helix-way-back\(suffix)"
  }

  func starting(rollback: [String]) -> String {
    let back = """
      #!/bin/sh
      # Takes back what has cut this host off; \(GeneratedFile.mark)
      if [ "$(cat \(LockQuery.fence)* 2>/dev/null)" = "$(cat \(folder)/runs)" ]; then
        : >\(folder)/taken-back
      \(rollback.joined(separator: "\n"))
      fi
      \(ending)
      """
    return """
      rm -f \(folder)/taken-back
      cat \(LockQuery.fence)* >\(folder)/runs 2>/dev/null || :
      printf '%s\\n' \(shellQuoted(back)) >\(folder)/script
      printf '%s\\n' '[Service]' 'Type=oneshot' 'ExecStart=/bin/sh \(folder)/script' \\
        >/etc/systemd/system/\(unit).service
      printf '%s\\n' '[Timer]' 'OnActiveSec=\(patience)' 'AccuracySec=1' \\
        '[Install]' 'WantedBy=timers.target' >/etc/systemd/system/\(unit).timer
      systemctl daemon-reload
      systemctl enable --quiet \(unit).timer
      systemctl restart \(unit).timer
      """
  }

  /// Logs in over a new connection and stops the timer; fails if the timer has rolled the change back.
  func confirming(
    on host: HostName, first: String = ""
  ) -> [Instruction] {
    [
      .wait(
        Wait(
          "\(host) takes a new connection", script: "true", timeout: patience + 210,
          isOnNewConnection: true)),
      .launch(
        BackgroundScript(
          "keep the change, since \(host) takes new connections",
          script: """
            \(first)systemctl stop \(unit).timer 2>/dev/null || :
            # Of a way back that has begun the end counts.
            while systemctl show -p ActiveState \(unit).service | grep -q activating; do sleep 1; done
            if [ -e \(folder)/taken-back ]; then
              rm -rf \(folder)
              exit \(BackgroundScript.takenBack)
            fi
            \(ending)
            rm -rf \(folder)
            """, timeout: 120,
          failures: [
            BackgroundScript.takenBack: Diagnostic(
              "nobody could log in to \(host) any more, so it took the change back",
              reason: "no new connection came through within \(patience) s",
              remedy:
                "see what the change does to port 22 and to the host's address, then run apply again"
            )
          ])),
    ]
  }

  private var ending: String {
    """
    systemctl disable --quiet --now \(unit).timer 2>/dev/null || :
    rm -f /etc/systemd/system/\(unit).timer /etc/systemd/system/\(unit).service
    systemctl daemon-reload
    """
  }
}
