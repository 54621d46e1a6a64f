import HelixKubernetes
package import HelixModel
package import HelixPlan
import HelixSpec

/// The health checks that a node must pass before the next one is changed.
package struct HealthGate: Sendable {
  let node: K3sNode
  /// The release that the node must report; nil when any will do.
  var release: K3sVersion?

  package init(node: K3sNode, release: K3sVersion? = nil) {
    self.node = node
    self.release = release
  }

  static let timeout = 600

  private var role: K3sNodeRole { node.role }
  private var diagnosis: String { JoinDiagnosis.name }
  private var unit: String { "\(role.service).service" }

  /// Active, and no order to systemd pending: right after a restart was ordered, the old process
  /// may still stand.
  var runs: Wait {
    Wait(
      "\(role.service) runs on \(node.host)",
      script: """
        job=$(systemctl show -p Job \(unit) | cut -d= -f2)
        [ "${job:-0}" = 0 ] && systemctl is-active --quiet \(unit)
        """,
      timeout: Self.timeout, interval: 2, diagnosis: diagnosis)
  }

  /// Everything that can be asked on the node itself, in the order in which it comes true.
  package var onNode: [Wait] {
    switch role {
    case .server: [runs, answers, etcdIsHealthy, takesPart]
    case .agent: [runs, isReadyByItsOwnWord]
    }
  }
}

// MARK: - The first node with a change

extension HealthGate {
  /// Sees whether a healthy node stays so for some seconds: k3s does not start again, and the kubelet is
  /// heard.
  func watch(_ seconds: Int) -> String {
    """
    echo 'watching \(node.name) for \(seconds) s, as the first with this change'
    now() { cut -d . -f 1 /proc/uptime; }
    restarts=$(systemctl show -p NRestarts \(unit))
    end=$(($(now) + \(seconds)))
    while [ "$(now)" -lt "$end" ]; do
      sleep 2
      if [ "$(systemctl show -p NRestarts \(unit))" != "$restarts" ] || ! systemctl is-active --quiet \(unit)
      then
        echo 'k3s has ended meanwhile'
        exit 1
      fi
    done
    recently=$(($(date +%s) - 40))
    until (
    \(isHeard(since: "$recently").script)
    ); do
      if [ "$(now)" -ge "$((end + 20))" ]; then
        echo 'its kubelet is not heard any more'
        exit 1
      fi
      sleep 2
    done
    """
  }
}

// MARK: - The other nodes

extension HealthGate {
  /// Whether nodes that were ready before this run still are: else nobody else gets the change.
  ///
  /// A server looks at those that have the change already. One that dies before its turn tells nothing against it, and
  /// the votes are counted anyway.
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
      set -- $(timeout 15 \(Kubectl.command)\(flags) get node \(shellQuoted(node.name)) \\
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

  /// An agent has no admin's kubeconfig, so a server tells whether its node is ready.
  var isReady: Wait {
    Wait(
      "\(node.name) is \(readyWord)\(releaseWord)",
      script: """
        \(ask())
        \(readiness)\(agrees)
        """,
      timeout: Self.timeout, interval: 2)
  }

  /// Whether the kubelet has renewed its lease since a time, in seconds since 1970.
  ///
  /// It may read its own (kubernetes plugin/pkg/auth/authorizer/node/node_authorizer.go).
  func isHeard(since time: String) -> Wait {
    let flags = role == .agent ? " --kubeconfig \(K3sPaths.kubeletConfig)" : ""
    return Wait(
      "\(node.name) sends heartbeats",
      script: """
        renewed=$(timeout 15 \(K3sPaths.binary) kubectl\(flags) -n kube-node-lease get lease \
          \(shellQuoted(node.name)) -o jsonpath={.spec.renewTime}) && [ "$(date -d "$renewed" +%s)" -ge "\(time)" ]
        """,
      timeout: Self.timeout, interval: 2)
  }

  /// What an agent's kubelet may ask about its own node; a rollback has to be decided where it is
  /// done.
  private var isReadyByItsOwnWord: Wait {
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
