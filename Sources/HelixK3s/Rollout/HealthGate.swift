import HelixKubernetes
package import HelixModel
package import HelixPlan
import HelixSpec

/// The health checks that a node must pass before the next one is changed.
///
/// Scripts/restart-k3s.sh repeats the checks of `onNode`, because it decides on a rollback on the host.
package struct HealthGate: Sendable {
  let node: K3sNode
  /// The version that the node must report; nil if any is accepted.
  var release: K3sVersion?

  package init(node: K3sNode, release: K3sVersion? = nil) {
    self.node = node
    self.release = release
  }

  static let timeout = 600

  private var role: K3sNodeRole { node.role }
  private var diagnosis: String { JoinDiagnosis.name }
  private var unit: String { "\(role.service).service" }

  /// Right after a restart was requested, the old process may still be active, so no job may be pending.
  var runs: Wait {
    Wait(
      "\(role.service) runs on \(node.host)",
      script: """
        job=$(systemctl show -p Job \(unit) | cut -d= -f2)
        [ "${job:-0}" = 0 ] && systemctl is-active --quiet \(unit)
        """,
      timeout: Self.timeout, interval: 2, diagnosis: diagnosis)
  }

  /// The checks that run on the node itself, in the order in which they pass.
  package var onNode: [Wait] {
    switch role {
    case .server: [runs, answers, etcdIsHealthy, takesPart]
    case .agent: [runs, kubeletReady]
    }
  }
}

// MARK: - The canary

extension HealthGate {
  /// Returns the check that a healthy node stays healthy for some seconds.
  func canaryWatch(seconds: Int) -> Instruction {
    let arguments = [node.name, unit, "\(seconds)", role == .agent ? K3sPaths.kubeletConfig : ""]
    let script = """
      \(ScriptLibrary.watchCanary)
      helix_watch_canary \(arguments.map(shellQuoted).joined(separator: " "))
      """
    return .launch(BackgroundScript("watch \(node.name)", script: script, timeout: seconds + 60))
  }
}

extension ScriptLibrary {
  /// Defines `helix_watch_canary`.
  static let watchCanary = ScriptLibrary("watch-canary.sh", PackageResources.watch_canary_sh)
}

// MARK: - The other nodes

extension HealthGate {
  /// Returns the check that nodes that were ready before this run still are; otherwise the rollout stops.
  ///
  /// A server checks only the nodes that already have the change. A failure of a node that the rollout has not reached
  /// is no evidence against the change, and the quorum is checked separately.
  func others(_ clusterState: ClusterState) -> Wait {
    let earlier = Set(clusterState.servers(before: node).map { $0.rawValue.lowercased() })
    let watched = clusterState.nodes.filter { name, live in
      live.isReady && !clusterState.silentNodes.contains(name)
        && (role == .agent || earlier.contains(name))
    }.keys.sorted()
    return Wait(
      "no other node has become unhealthy",
      script: """
        nodes=$(timeout 15 \(K3sPaths.binary) kubectl get nodes -o jsonpath=\
        '{range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\\n"}{end}') || exit 1
        printf '%s\\n' "$nodes" | awk -v watched=\(shellQuoted(" \(watched.joined(separator: " ")) ")) '
          NF && $2 != "True" && index(watched, " " $1 " ") { print $1 " is not ready"; bad = 1 } END { exit bad }'
        """, timeout: 120, interval: 2)
  }
}

// MARK: - Servers

extension HealthGate {
  package var answers: Wait {
    Wait(
      "the API on \(node.host) answers",
      script: "timeout 15 \(K3sPaths.binary) kubectl get --raw /readyz >/dev/null",
      timeout: Self.timeout, interval: 2, diagnosis: diagnosis)
  }

  /// A server whose data is in SQLite has no etcd to ask.
  package var etcdIsHealthy: Wait {
    Wait(
      "etcd on \(node.host) is healthy",
      script: """
        \(ScriptLibrary.http)
        [ ! -d \(K3sPaths.etcdMember) ] ||
          helix_http 127.0.0.1 2381 /health | grep -q '"health": *"true"'
        """,
      timeout: Self.timeout, interval: 2, diagnosis: diagnosis)
  }

  var takesPart: Wait {
    Wait(
      "\(node.name) is \(readyWord) and votes\(releaseWord)",
      script: """
        \(ask())
        \(readiness) && { [ "$2" = voter=True ] || [ ! -d \(K3sPaths.etcdMember) ]; }\(agrees)
        """,
      timeout: Self.timeout, interval: 2, diagnosis: diagnosis)
  }
}

// MARK: - Readiness

extension HealthGate {
  var readyWord: String { node.cluster.bringsNetwork ? "ready" : "registered" }

  private var releaseWord: String { release.map { ", with \($0)" } ?? "" }

  private static let conditions =
    #"ready={.status.conditions[?(@.type=="Ready")].status} "#
    + #"voter={.status.conditions[?(@.type=="EtcdIsVoter")].status}"#

  private func ask(through flags: String = "") -> String {
    let version = release == nil ? "" : " version={.status.nodeInfo.kubeletVersion}"
    return """
      \(ScriptLibrary.kubectl)
      set -- $(helix_kubectl_within 15\(flags) get node \(shellQuoted(node.name)) \\
        -o jsonpath=\(shellQuoted(Self.conditions + version)))
      """
  }

  /// Where the user brings the network plugin, a node is not ready before it is installed, and the
  /// plugin is not installed before there are nodes.
  private var readiness: String {
    node.cluster.bringsNetwork
      ? #"[ "$1" = ready=True ]"#
      : #"case $1 in ready=True | ready=False) true ;; *) false ;; esac"#
  }

  private var agrees: String { release.map { #" && [ "$3" = version=\#($0) ]"# } ?? "" }

  /// The check on a server that the node is ready; an agent has no admin kubeconfig.
  var nodeReady: Wait {
    Wait(
      "\(node.name) is \(readyWord)\(releaseWord)",
      script: """
        \(ask())
        \(readiness)\(agrees)
        """,
      timeout: Self.timeout, interval: 2)
  }

  /// The check on an agent that its node is ready, which its kubelet may read.
  private var kubeletReady: Wait {
    Wait(
      "\(node.name) is \(readyWord)\(releaseWord), according to its own kubelet",
      script: """
        [ ! -s \(K3sPaths.kubeletConfig) ] || {
          \(ask(through: " --kubeconfig \(K3sPaths.kubeletConfig)"))
          \(readiness)\(agrees)
        }
        """,
      timeout: Self.timeout, interval: 2, diagnosis: diagnosis)
  }
}
