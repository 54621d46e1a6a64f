import HelixModel
package import HelixPlan
package import HelixSpec

/// What k3s left on a host's disk and what of it runs.
package struct K3sHostState: Sendable, Hashable {
  package enum Datastore: String, Sendable { case etcd, sqlite }

  package struct Unit: Sendable, Hashable {
    /// systemd's word: `active`, `activating`, `inactive`, `failed`.
    package var activity: String
    package var isEnabled: Bool

    package var isActive: Bool { activity == "active" }
    package var isStarting: Bool { activity == "activating" || activity == "reloading" }
    var isRunning: Bool { isActive || isStarting }
  }

  package var units: [K3sNodeRole: Unit]
  package var datastore: Datastore?
  /// The cluster the server part belongs to, by its CA's hash.
  package var serverCA: String?
  /// The cluster the agent part belongs to.
  package var agentCA: String?
  /// What the cluster's CA was, in order, where it has been replaced.
  var authorities: [String] = []
  /// The keyed fingerprint of the password the server lives with.
  var tokenPassword: String?
  /// Whether etcd has proved that it is the cluster's; asked where the token has been changed before.
  var tokenIsProved = false
  var hasNodePassword: Bool
  /// What the server says of etcd, without the nodes that its API lists.
  var votes: EtcdStatus
  /// Whether the API of the running server says that it is ready; true where none runs.
  package var apiIsReady: Bool
  /// Whether the running k3s says that the cluster knows its node with another password.
  var passwordIsRejected: Bool
  /// When the running process started, in seconds since 1970.
  package var started: Int?
  /// Files that changed after the running process started.
  var newerFiles: [String]
  /// Whether k3s was restarted with other files, and has not been seen healthy with them.
  var hasUnverifiedFiles = false
  /// The latest change that was rolled back.
  var rolledBack: RolledBackChange?
  /// The site that took the cluster over, where a failover has stopped k3s here.
  package var movedTo: String?
  var settings = HostSettings()
  /// The keyed fingerprint of the password that a server requires of agents, if it has one for them.
  var agentPassword: String?
  /// The checks that fail in the API's `/readyz`; empty if it is ready or does not answer.
  package var failingChecks: [String] = []

  /// Whether etcd says on its local listener that it is healthy; nil where there is none.
  package var etcdIsHealthy: Bool? { datastore == .etcd ? votes.etcd == .healthy : nil }
  package var etcdIsLearner: Bool { votes.isLearner }
  /// Nodes that a job of system-upgrade-controller works on, as this server tells.
  var upgrading: [String] { votes.upgrading.sorted() }

  package func unit(_ role: K3sNodeRole) -> Unit {
    units[role] ?? Unit(activity: "inactive", isEnabled: false)
  }
}

extension K3sHostState {
  package static let fact = Fact<K3sHostState>(
    "k3s-state", command: command(before: "\(K3sQuorum.upgradeJobs)\nhelix_upgrades &&"),
    parse: parse, summary: \.summary)

  /// The same fact without `upgrading`, which saves a kubectl call; not for plans, which restart servers.
  package static let requestWithoutUpgrades = FactRequest(
    id: fact.request.id, command: command(before: ""))

  /// `before` is put in front of the API's readiness check.
  private static func command(before: String) -> String {
    """
    \(EtcdMember.script)
    \(ScriptLibrary.caHash)
    \(ScriptLibrary.token)
    \(ScriptLibrary.tokenKey)
    \(HostSettings.script)
    helix_start= helix_serves=
    helix_units=$(systemctl show -p Id -p ActiveState -p UnitFileState -p MainPID -p InvocationID \\
      k3s.service k3s-agent.service 2>/dev/null)
    for helix_unit in k3s k3s-agent; do
      helix_settings "$helix_unit"
      helix_activity= helix_enabled= helix_pid= helix_run= helix_id=
      # systemctl writes the properties in an order of its own, a blank line between two units.
      while IFS= read -r helix_line; do
        case $helix_line in
        Id=*) helix_id=${helix_line#*=} ;;
        ActiveState=*) helix_activity=${helix_line#*=} ;;
        UnitFileState=*) helix_enabled=${helix_line#*=} ;;
        MainPID=*) helix_pid=${helix_line#*=} ;;
        InvocationID=*) helix_run=${helix_line#*=} ;;
        '')
          [ "$helix_id" != "$helix_unit.service" ] || break
          helix_activity= helix_enabled= helix_pid= helix_run= helix_id= ;;
        esac
      done <<END
    $helix_units

    END
      # systemd remembers it from before a link was changed by hand.
      [ -z "$helix_enabled" ] ||
        helix_enabled=$(systemctl is-enabled "$helix_unit.service" 2>/dev/null)
      case $helix_activity in active | activating)
        [ -z "$helix_run" ] || journalctl -o cat -n 200 _SYSTEMD_INVOCATION_ID="$helix_run" |
          grep -q 'Node password rejected' && echo password-rejected ;;
      esac
      printf 'unit %s %s %s\\n' "$helix_unit" "${helix_activity:-unknown}" "$helix_enabled"
      [ "$helix_activity" = active ] || continue
      [ "$helix_unit" != k3s ] || helix_serves=yes
      # The start of the process in seconds since 1970: boot time plus its ticks since then.
      helix_start=$({ cat "/proc/$helix_pid/stat"; cat /proc/stat; } 2>/dev/null |
        awk -v ticks="$(getconf CLK_TCK)" 'NR == 1 { sub(/^.*\\) /, ""); start = $20 / ticks; next }
          $1 == "btime" { printf "%.0f", $2 + start; exit }')
    done
    [ -z "$helix_start" ] || { helix_now=$(date +%s); echo "started $helix_start"; }
    for helix_file in \(K3sPaths.binary) \(K3sPaths.config) \(K3sPaths.token) \\
      \(K3sPaths.registries) \(K3sPaths.unit(.server)) \(K3sPaths.unit(.agent)); do
      [ -n "$helix_start" ] && [ -f "$helix_file" ] || continue
      helix_changed=$(stat -c %Y "$helix_file")
      # A time to come is a clock that was set back, not a change.
      if [ "$helix_changed" -gt "$helix_start" ] && [ "$helix_changed" -le "$helix_now" ]; then
        printf 'newer %s\\n' "$helix_file"
      fi
    done
    [ ! -s \(K3sPaths.trial) ] || echo on-trial
    [ ! -s \(K3sPaths.takenBack) ] || printf 'taken-back %s\\n' "$(head -n 1 \(K3sPaths.takenBack))"
    [ ! -s \(K3sPaths.moved) ] || printf 'moved %s\\n' "$(head -n 1 \(K3sPaths.moved))"
    if [ -d \(K3sPaths.etcdMember) ]; then echo datastore etcd
    elif [ -f \(K3sPaths.sqlite) ]; then echo datastore sqlite; fi
    [ ! -s \(K3sPaths.serverCA) ] ||
      printf 'server-ca %s\\n' "$(helix_ca_hash <\(K3sPaths.serverCA))"
    [ ! -s \(K3sPaths.agentCA) ] ||
      printf 'agent-ca %s\\n' "$(helix_ca_hash <\(K3sPaths.agentCA))"
    [ ! -s \(K3sPaths.authorities) ] || sed 's/^/authority /' \(K3sPaths.authorities)
    helix_key=
    if [ -s \(K3sPaths.keptTokens) ]; then
      helix_key=$(helix_token_in_etcd)
      [ -n "$helix_key" ] || helix_key=$(cat \(K3sPaths.keptTokens).key)
    fi
    helix_found=$([ -z "$helix_key" ] || while IFS= read -r helix_kept; do
      [ "$(printf '%s' "$helix_kept" | helix_snapshot_key)" != "$helix_key" ] || printf '%s' "$helix_kept"
    done <\(K3sPaths.keptTokens))
    if [ -n "$helix_found" ]; then
      printf 'token-proved\ntoken-password %s\n' "$(printf '%s' "$helix_found" | helix_fingerprint)"
    elif [ -s \(K3sPaths.serverToken) ]; then helix_token \(K3sPaths.serverToken); fi
    [ -L \(K3sPaths.agentToken) ] || [ ! -s \(K3sPaths.agentToken) ] ||
      helix_token \(K3sPaths.agentToken) | sed -n 's/^token-password/agent-password/p'
    [ ! -s \(K3sPaths.nodePassword) ] || echo node-password
    if [ -n "$helix_serves" ] && [ -x \(K3sPaths.binary) ]; then
      helix_ready=
      \(before) helix_ready=$(timeout 10 \(K3sPaths.binary) kubectl get --raw /readyz 2>&1) || {
        echo api-not-ready
        printf '%s\\n' "$helix_ready" | tr ' ' '\\n' | sed -n 's/.*\\[-\\]/api-failing /p' | head -n 20
      }
    fi
    helix_etcd
    \(EtcdPeers.script)
    """
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> K3sHostState {
    let lines = FactLines(answer.output)
    var units: [K3sNodeRole: Unit] = [:]
    for line in lines.all("unit") {
      let parts = words(of: line)
      guard parts.count >= 2, let role = K3sNodeRole(service: parts[0]) else { continue }
      units[role] = Unit(
        activity: parts[1], isEnabled: parts.count > 2 && parts[2].hasPrefix("enabled"))
    }
    guard !units.isEmpty else {
      throw Diagnostic(
        "the host did not report whether k3s runs", reason: "incomplete or empty answer")
    }
    var votes =
      EtcdStatus(answer.output + "\nwhole")
      ?? EtcdStatus(etcd: .absent, isLearner: false, isReady: false, voters: nil)
    votes.isReady = !lines.has("api-not-ready") && units[.server]?.isActive == true
    return K3sHostState(
      units: units, datastore: lines["datastore"].flatMap(Datastore.init(rawValue:)),
      serverCA: lines["server-ca"],
      agentCA: lines["agent-ca"], authorities: lines.all("authority"),
      tokenPassword: lines["token-password"],
      tokenIsProved: lines.has("token-proved"),
      hasNodePassword: lines.has("node-password"),
      votes: votes, apiIsReady: !lines.has("api-not-ready"),
      passwordIsRejected: lines.has("password-rejected"),
      started: lines["started"].flatMap { Int($0) },
      newerFiles: lines.all("newer"), hasUnverifiedFiles: lines.has("on-trial"),
      rolledBack: lines["taken-back"].flatMap(RolledBackChange.init), movedTo: lines["moved"],
      settings: HostSettings(lines), agentPassword: lines["agent-password"],
      failingChecks: lines.all("api-failing"))
  }

  private var summary: String {
    var parts: [String] = []
    for role in [K3sNodeRole.server, .agent] {
      guard let unit = units[role], unit.isEnabled || unit.activity != "inactive" else { continue }
      parts.append("\(role.service) \(unit.activity)\(unit.isEnabled ? "" : " not enabled")")
    }
    if let datastore { parts.append("\(datastore.rawValue) data") }
    if let serverCA { parts.append("server of \(short(serverCA))") }
    if let agentCA, serverCA == nil { parts.append("agent of \(short(agentCA))") }
    if let etcdIsHealthy { parts.append(etcdIsHealthy ? "etcd healthy" : "etcd not healthy") }
    if etcdIsLearner { parts.append("learner") }
    if !apiIsReady { parts.append("API not ready") }
    parts += upgrading.map { "an upgrade job on \($0)" }
    if passwordIsRejected { parts.append("node password rejected") }
    if let tokenPassword { parts.append("token \(short(tokenPassword))") }
    if hasUnverifiedFiles { parts.append("not seen healthy with its files") }
    if let rolledBack { parts.append("took \(rolledBack.digest) back") }
    if let movedTo { parts.append("moved to \(movedTo)") }
    parts += newerFiles.map { "\($0) changed since the start" }
    return parts.isEmpty ? "no k3s" : parts.joined(separator: ", ")
  }
}
