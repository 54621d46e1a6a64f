import HelixModel
import HelixPlan
import HelixSpec

/// A restart with changed files that goes back to the old ones by itself where the node is not healthy with
/// the new: one script on the host, which ends well without us, too.
struct K3sRestart {
  let node: K3sNode
  /// The release that the node must report; nil when any will do.
  let release: K3sVersion?
  /// The files of the change, which lie beside the old ones.
  let files: [NextFile]
  /// Whether the old files would work once k3s has run with the new ones.
  let canGoBack: Bool
  /// Seconds for which the node must stay healthy.
  let watch: Int

  /// Seconds for a release to become healthy, which may have to convert data first.
  private static let longest = 600

  private var unit: String { "\(node.role.service).service" }

  var instruction: Instruction {
    .launch(
      BackgroundScript(
        "restart k3s on \(node.host)", script: script, timeout: 2 * Self.longest + watch + 120,
        failures: failures, diagnosis: JoinDiagnosis.afterRestart.name))
  }
}

// MARK: - How it ends

extension K3sRestart {
  /// The exit statuses of the script; the first is `BackgroundScript.takenBack`.
  private enum End: Int {
    case takenBack = 81
    case unhealthyAsBefore = 82
    case kept = 83
    case nothingToTakeBack = 84
  }

  private var failures: [Int: Diagnostic] {
    let again = "see why with: journalctl -u \(node.role.service); then run apply again"
    return [
      End.takenBack.rawValue: Diagnostic(
        "\(node.host) was not healthy with the change, which was taken back",
        reason: "it is healthy again with its old files", remedy: again),
      End.unhealthyAsBefore.rawValue: Diagnostic(
        "\(node.host) is not healthy, and was not with its old files either",
        reason: "the cause is the host, not the change, which was taken back", remedy: again),
      End.kept.rawValue: Diagnostic(
        "\(node.host) is not healthy with the change, and keeps it",
        reason: "its etcd is healthy, and going back would take its vote away once more",
        remedy: again),
      End.nothingToTakeBack.rawValue: Diagnostic(
        "\(node.host) is not healthy after its restart", remedy: again),
    ]
  }
}

// MARK: - The script

extension K3sRestart {
  private var list: String { files.map(\.path).joined(separator: " ") }

  private var script: String {
    """
    # restart k3s on \(node.host)\(files.isEmpty ? "" : " with its new files")
    umask 077
    trial=\(K3sPaths.trial) since= missing= told= why=
    \(functions)
    \(alone)
    \(limit)
    \(unfinished)
    \(takeUp)
    if restart healthy \(release == nil ? "\"$limit\"" : "\(Self.longest)") && stays; then
      settle
      rm -f \(K3sPaths.takenBack)
      exit 0
    fi
    why=$(evidence | tail -n 15)
    if ! grep -q . "$trial"; then
      rm -f "$trial"
      printf '%s\\n' "$why"
      exit \(End.nothingToTakeBack.rawValue)
    fi
    \(whileEtcdIsHealthy)
    echo back >>"$trial"
    echo 'it is not healthy: taking the old files back'
    end=\(End.unhealthyAsBefore.rawValue)
    if go_back; then
      end=\(End.takenBack.rawValue)
      sign=$(printf '%s\\n' "$why" | grep -oF \(Self.signs) | tail -n 1)
      printf '%s %s\\n' \(RolledBackChange.digest(of: files)) "$sign" >\(K3sPaths.takenBack)
    fi
    settle
    printf '%s\\n' "$why"
    exit "$end"
    """
  }

  /// A way back that was cut short, as by a reboot, is ended before anything new is tried.
  private var unfinished: String {
    """
    if grep -qx back "$trial" 2>/dev/null; then
      go_back || end=\(End.unhealthyAsBefore.rawValue)
      settle
      [ -z "${end:-}" ] || exit "$end"
      for file in \(list); do [ ! -e "\(K3sPaths.next("$file"))" ] || end=new; done
      if [ "${end:-}" != new ]; then
        printf '%s\\n' \(RolledBackChange.digest(of: files)) >\(K3sPaths.takenBack)
        exit \(End.takenBack.rawValue)
      fi
    fi
    """
  }

  /// A run that was cut off may have left such a script at work.
  private var alone: String {
    """
    before=$(cat \(K3sPaths.takenBack) 2>/dev/null || :)
    exec 9>>"$trial.lock"
    if ! flock -n 9; then
      echo 'an earlier run is restarting it'
      flock 9
      now=$(cat \(K3sPaths.takenBack) 2>/dev/null || :)
      [ -z "$now" ] || [ "$now" = "$before" ] || exit \(End.takenBack.rawValue)
      \(files.isEmpty ? #"if [ ! -e "$trial" ] && healthy; then exit 0; fi"# : ":")
    fi
    """
  }

  /// Notes every file that is replaced, and then keeps a second name of it.
  ///
  /// So a host that is switched off in between goes on where it was. Older releases noted the name of the
  /// k3s release that they had installed.
  private var takeUp: String {
    """
    keep() { ln -f "$1" "$2" 2>/dev/null || cp -p "$1" "$2"; }
    if grep -q '^v' "$trial" 2>/dev/null && [ -x \(K3sPaths.previousBinary) ]; then
      keep \(K3sPaths.previousBinary) \(K3sPaths.binary).old
      echo old \(K3sPaths.binary) >"$trial"
    fi
    grep -e '^old ' -e '^none ' "$trial" >"$trial.new" 2>/dev/null || :
    for file in \(canGoBack ? list : ""); do
      grep -q " $file\\$" "$trial.new" || if [ -e "$file" ]; then echo "old $file"; else echo "none $file"; fi
    done >>"$trial.new"
    sync "$trial.new" 2>/dev/null || :
    mv "$trial.new" "$trial"
    while read -r had file; do
      case " \(list) " in
      *" $file "*)
        [ "$had" = none ] || [ -e "$file.old" ] || keep "$file" "$file.old"
        case $file in /etc/rancher/*) [ ! -e "$file.old" ] || chmod 600 "$file.old" ;; esac ;;
      *) rm -f "\(K3sPaths.next("$file"))" ;;
      esac
    done <"$trial"
    for file in \(list); do
      [ ! -e "\(K3sPaths.next("$file"))" ] || mv -f "\(K3sPaths.next("$file"))" "$file"
    done
    """
  }

  /// A server that still votes, and does not end again and again, costs a vote once more when it goes back.
  private var whileEtcdIsHealthy: String {
    guard node.role == .server else { return "" }
    return """
      if systemctl is-active --quiet \(unit) && [ "$(systemctl show -p NRestarts \(unit))" = NRestarts=0 ] &&
        helix_http 127.0.0.1 2381 /health | grep -q '"health": *"true"'
      then
        printf '%s\\n' "$why"
        exit \(End.kept.rawValue)
      fi
      """
  }

  private var functions: String {
    """
    \(ScriptLibrary.http)
    uptime() { read -r up _ </proc/uptime; echo "${up%%.*}"; }
    evidence() (
    \(JoinDiagnosis.afterRestart.script)
    )
    healthy() {
    \(conditions(release))
    }
    healthy_before() {
    \(release == nil ? "healthy" : conditions(nil))
    }
    # Whether it says itself, twice in a row, why it never will be.
    hopeless() {
      sign=$(evidence | grep -F \(Self.signs) | tail -n 1)
      if printf '%s\\n' "$sign" | grep -qF \(Self.fatalSigns); then hits=$((hits + 1)); else hits=0; fi
      [ "$hits" -ge 2 ]
    }
    # restart CHECK SECONDS
    restart() {
      rm -f \(K3sPaths.noRestart)
      systemctl daemon-reload && systemctl enable --quiet \(unit) || return 1
      systemctl reset-failed \(unit) 2>/dev/null || :
      begun=$(uptime) since= hits=0
      \(node.beforeStart.map { "\($0)\n  " } ?? "")systemctl --no-block restart \(unit) || return 1
      until "$1"; do
        [ "$missing" = "$told" ] || echo "waiting until $missing"
        told=$missing
        ! hopeless || return 1
        [ "$(($(uptime) - begun))" -lt "$2" ] || return 1
        sleep 2
      done
    }
    go_back() {
      while read -r had file; do
        case $had in
        old)
          if [ "$file.old" -ef "$file" ]; then rm -f "$file.old"
          elif [ -e "$file.old" ]; then mv -f "$file.old" "$file"; fi ;;
        none) rm -f "$file" ;;
        esac
      done <"$trial"
      restart healthy_before "$limit"
    }
    stays() (
    \(watch > 0 ? HealthGate(node: node).watch(watch) : ":")
    )
    settle() {
    \(Self.settle)
    }
    """
  }

  /// Ends the trial of a node that is healthy, once no restart is under way.
  static let settleHealthy = """
    exec 9>>\(K3sPaths.trial).lock
    flock 9
    [ -e \(K3sPaths.trial) ] || exit 0
    \(settle)
    """

  /// Ends the trial, whichever files won; the k3s that ran before stays as `k3s.prev`.
  private static let settle = """
    while read -r had file; do
      [ -e "$file.old" ] || continue
      [ "$file" != \(K3sPaths.binary) ] || [ "$file.old" -ef \(K3sPaths.previousBinary) ] ||
        mv -f "$file.old" \(K3sPaths.previousBinary)
      rm -f "$file.old"
    done <\(K3sPaths.trial)
    rm -f \(K3sPaths.trial)
    """

  /// What took long before may take three times as long.
  ///
  /// The last start is no measure for a unit that does not wait for k3s to be ready (systemd.service(5),
  /// `Type=`), or when k3s has new archives to import first (k3s pkg/agent/containerd, `PreloadImages`).
  var limit: String {
    """
    limit=$(systemctl show -p ActiveEnterTimestampMonotonic -p ExecMainStartTimestampMonotonic \(unit) |
      awk -F= '/^Active/ { end = $2 } /^Exec/ { start = $2 }
        END { took = (end - start) / 1000000; if (took < 0) took = 0; limit = 90 + 3 * took
          printf "%d", limit < \(Self.longest) ? limit : \(Self.longest) }')
    case $(systemctl show -p Type \(unit)) in Type=exec | Type=simple) limit=\(Self.longest) ;; esac
    started=$(TZ=UTC systemctl show -p ExecMainStartTimestamp \(unit) | cut -d= -f2)
    if [ -n "$started" ] && find \(K3sPaths.images)/ -type f -newerct "$started" 2>/dev/null | grep -q .; then
      limit=\(Self.longest)
    fi
    """
  }

  /// The API calls a dead kubelet ready for 50 s, so it has to be heard from since k3s runs again.
  private func conditions(_ release: K3sVersion?) -> String {
    let gate = HealthGate(node: node, release: release)
    let checks = (gate.onNode + [gate.isHeard(since: "$since")]).map { wait in
      """
      (
      \(wait.script)
      ) >/dev/null 2>&1 || { missing=\(shellQuoted(wait.condition)); return 1; }
      """
    }
    return ([checks[0], "since=${since:-$(date +%s)}"] + checks.dropFirst())
      .joined(separator: "\n")
  }

  /// Worked out once: a plan may have hundreds of restarts.
  private static let signs = patterns { _ in true }
  private static let fatalSigns = patterns(where: \.isFatal)

  private static func patterns(where isMeant: (TimeoutDiagnosis.KnownError) -> Bool) -> String {
    JoinDiagnosis.afterRestart.knownErrors.filter(isMeant)
      .map { "-e \(shellQuoted($0.pattern))" }.joined(separator: " ")
  }
}

/// A change that was taken back on a host, as the script notes it there.
struct RolledBackChange: Sendable, Hashable {
  let digest: String
  /// What k3s said that tells the cause; empty where nothing did.
  let sign: String

  init?(_ line: String) {
    let halves = line.split(separator: " ", maxSplits: 1).map(String.init)
    guard let digest = halves.first else { return nil }
    self.digest = digest
    sign = halves.count > 1 ? halves[1] : ""
  }

  static func digest(of files: [NextFile]) -> String {
    shortDigest(files.map { "\($0.path)\n\($0.content)\n" }.joined())
  }

  /// Why the same change should not be made again without a thought; nil for another one.
  func doubt(of files: [NextFile], on node: K3sNode) -> Diagnostic? {
    guard !files.isEmpty, digest == Self.digest(of: files) else { return nil }
    let known = JoinDiagnosis.afterRestart.knownErrors.first { $0.pattern == sign }
    return Diagnostic(
      "this change of k3s was taken back on \(node.host) before",
      reason: known?.cause ?? "\(node.host) was not healthy with it",
      remedy: (known.map { "\($0.remedy); " } ?? "")
        + "to try it again as it is, apply without --auto-approve, or apply a saved plan",
      at: node.place, severity: .warning)
  }
}
