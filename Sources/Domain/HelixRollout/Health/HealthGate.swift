package import HelixCluster
import HelixKubernetes
package import HelixModel
package import HelixPlan
import HelixSpec

/// The health checks that a node must pass before the next one is changed.
///
/// The checks are in Scripts/node-health.sh. restart-k3s.sh also runs them, to decide on a rollback.
package struct HealthGate: Sendable {
  let node: K3sNode
  /// The version that the node must report; nil if any is accepted.
  var release: K3sVersion?
  private let service: String
  /// Whether the node is a server with SQLite, to which no check of etcd applies.
  private let usesSQLite: Bool

  /// Creates the checks; `service` is the name of the unit, which for an agent may not be the default.
  package init(
    node: K3sNode, release: K3sVersion? = nil, service: String? = nil, usesSQLite: Bool = false
  ) {
    self.service = service ?? node.role.service
    self.node = node
    self.release = release
    self.usesSQLite = usesSQLite
  }

  static let timeout = 600

  private var role: K3sNodeRole { node.role }
  private var unit: String { "\(service).service" }

  package var serviceRunning: Wait {
    wait("\(service) is running on \(node.host)", calling: ["helix_service_is_active", unit])
  }

  /// The checks that run on the node itself, in the order in which they pass.
  package var localChecks: [Wait] {
    switch role {
    case .server: [serviceRunning, apiReady] + (usesSQLite ? [] : [etcdIsHealthy]) + [serverReady]
    case .agent: [serviceRunning, kubeletReady]
    }
  }

  /// Returns a wait whose script ends with a call to a function of node-health.sh.
  private func wait(
    _ condition: String, calling call: [String], using libraries: [ScriptLibrary] = []
  ) -> Wait {
    let definitions = (libraries + [.nodeHealth]).map(\.description)
    let command = call.map(shellQuoted).joined(separator: " ")
    var wait = Wait(
      condition, script: (definitions + [command]).joined(separator: "\n"), timeout: Self.timeout,
      interval: 2, diagnosis: JoinDiagnosis.name)
    wait.backsOff = true
    return wait
  }
}

extension ScriptLibrary {
  /// Defines the health checks of a node.
  package static let nodeHealth = ScriptLibrary("node-health.sh", PackageResources.node_health_sh)
}

// MARK: - The other nodes

extension HealthGate {
  /// Returns the check that previously ready nodes are still ready; a failure stops the rollout.
  ///
  /// A server checks only the nodes that already have the change. A failure of a node that the rollout has not reached
  /// is no evidence against the change, and the quorum is checked separately.
  package func otherNodesReady(_ clusterState: ClusterState) -> Wait {
    let earlier = Set(clusterState.servers(before: node).map(node.cluster.nodeName(of:)))
    let watched = clusterState.nodes.filter { name, live in
      live.isReady && !clusterState.unreachableNodes.contains(name)
        && (role == .agent || earlier.contains(name))
    }.keys.sorted()
    return Wait(
      "the other nodes are still ready",
      script: """
        nodes=$(NO_PROXY='*' timeout 15 \(K3sPaths.binary) kubectl get nodes -o jsonpath=\
        '{range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\\n"}{end}') || exit 1
        printf '%s\\n' "$nodes" | awk -v watched=\(shellQuoted(" \(watched.joined(separator: " ")) ")) '
          NF && $2 != "True" && index(watched, " " $1 " ") { print $1 " is not ready"; bad = 1 } END { exit bad }'
        """, timeout: 120, interval: 2)
  }
}

// MARK: - Servers

extension HealthGate {
  package var apiReady: Wait {
    wait("the API on \(node.host) is ready", calling: ["helix_api_is_ready"])
  }

  /// The check that etcd is healthy, which a server with SQLite always passes.
  package var etcdIsHealthy: Wait {
    wait(
      "etcd on \(node.host) is healthy", calling: ["helix_datastore_is_healthy"],
      using: [.dataDir, .http])
  }

  var serverReady: Wait {
    wait(
      "\(node.name) is \(readyDescription)\(versionSuffix)"
        + (usesSQLite ? "" : " and is a voting etcd member"),
      calling: ["helix_server_is_ready"] + readinessArguments, using: [.dataDir, .kubectl])
  }
}

// MARK: - Readiness

extension HealthGate {
  package var readyDescription: String { node.cluster.providesNetwork ? "ready" : "registered" }

  private var versionSuffix: String { release.map { " at version \($0)" } ?? "" }

  private var readinessArguments: [String] {
    [node.name, node.cluster.providesNetwork.scriptText, release?.description ?? ""]
  }

  /// The check on a server that the node is ready; an agent has no admin kubeconfig.
  package var nodeReady: Wait {
    var ready = wait(
      "\(node.name) is \(readyDescription)\(versionSuffix)",
      calling: ["helix_node_is_ready"] + readinessArguments, using: [.kubectl])
    // The diagnosis would read the journal of the server, not that of the node.
    ready.diagnosis = nil
    return ready
  }

  /// The readiness check that runs on an agent, using the kubelet's credentials.
  private var kubeletReady: Wait {
    wait(
      "\(node.name) is \(readyDescription)\(versionSuffix), according to its own kubelet",
      calling: ["helix_agent_is_ready"] + readinessArguments + [node.dataDirectory.kubeletConfig],
      using: [.kubectl])
  }
}

extension CrashLoop {
  /// Returns the wait for the end of a crash loop, in which health checks may pass between two exits.
  package static func recovery(of service: String, on host: HostName) -> Wait {
    Wait(
      "\(service) on \(host) has recovered from its crash loop",
      script: """
        \(ScriptLibrary.crashLoop)
        systemctl is-active --quiet \(shellQuoted("\(service).service")) &&
          ! helix_is_crash_looping \(shellQuoted(service))
        """, timeout: HealthGate.timeout, interval: 2, diagnosis: JoinDiagnosis.name)
  }
}
