package import HelixCluster
import HelixKubernetes
package import HelixModel
package import HelixPlan
import HelixSpec

/// The health checks that a node must pass before the rollout moves to the next node.
///
/// The checks are defined in Scripts/*-health.sh. The restart script also uses them to decide whether to roll back.
package struct HealthGate: Sendable {
  let node: K3sNode
  /// The version that the node must report, or nil to accept any version.
  var release: K3sVersion?
  private let service: String
  /// Whether the node is a SQLite server, in which case the etcd checks are skipped.
  private let usesSQLite: Bool
  /// Whether the node must be Ready; otherwise it only has to register, because it may have no network plugin yet.
  package var requiresReady: Bool
  /// Whether the kubelet that starts now creates the Node, whose conditions then cannot be from an earlier process.
  ///
  /// Such a kubelet creates its Lease only at the second attempt, after ten seconds (kubernetes component-helpers
  /// apimachinery/lease/controller.go, `ensureLease`), and every joining server would wait for that in turn.
  package var registersNode = false

  /// Creates the health checks for a node.
  ///
  /// Pass `service` if an agent's systemd unit has a custom name.
  package init(
    node: K3sNode, release: K3sVersion? = nil, service: String? = nil, usesSQLite: Bool = false
  ) {
    self.service = service ?? node.role.service
    self.node = node
    self.release = release
    self.usesSQLite = usesSQLite
    requiresReady = node.cluster.providesNetwork
  }

  static let timeout = 600

  private var role: K3sNodeRole { node.role }
  private var unit: String { "\(service).service" }
  /// The last argument of a check that an agent runs with the credentials of its kubelet.
  private var kubeconfig: [String] { role == .agent ? [node.dataDirectory.kubeletConfig] : [] }

  package var serviceRunning: Wait {
    let condition = "\(service) is running on \(node.host)"
    let taints = node.cluster.startupTaints.joined(separator: " ")
    guard role == .agent, !taints.isEmpty else {
      return wait(condition, calling: ["helix_service_is_active", unit], of: .serviceHealth)
    }
    return wait(
      condition, calling: ["helix_agent_is_running", unit, node.name, taints] + kubeconfig,
      of: .nodeHealth)
  }

  private var leaseRenewed: Wait {
    wait(
      "the kubelet on \(node.name) has renewed its lease",
      calling: ["helix_kubelet_is_running", node.name, unit] + kubeconfig,
      of: .nodeLease)
  }

  /// The checks that run on the node itself, in startup order.
  package var localChecks: [Wait] {
    let lease: [Wait] = registersNode ? [] : [leaseRenewed]
    let etcd: [Wait] = usesSQLite ? [] : [etcdIsHealthy]
    return switch role {
    case .server: [serviceRunning, apiReady] + etcd + lease + [serverReady]
    case .agent: [serviceRunning] + lease + [kubeletReady]
    }
  }

  /// The local checks after a reboot, which do not accept a node status from before the reboot.
  package var checksAfterReboot: [Wait] {
    let reported = wait(
      "the kubelet on \(node.host) has reported since the reboot",
      calling: ["helix_node_reports_boot", node.name] + kubeconfig, of: .nodeBoot)
    var checks = localChecks
    checks.insert(reported, at: checks.count - 1)
    return checks
  }

  /// Returns a `Wait` that polls a function of a library.
  private func wait(_ condition: String, calling call: [String], of library: ScriptLibrary) -> Wait
  {
    let command = call.map(shellQuoted).joined(separator: " ")
    return Wait(
      condition, script: renderScript("\(library)\n\(command)"), timeout: Self.timeout,
      interval: 2, diagnosis: JoinDiagnosis.name
    ).backingOff()
  }
}

// MARK: - The other nodes

extension HealthGate {
  /// Returns the check that previously ready nodes are still ready; a failure stops the rollout.
  ///
  /// After a server changes, only the servers earlier in the rollout are checked. Failures on unchanged nodes do not
  /// indicate a bad change, and quorum is checked separately.
  package static func otherNodesReady(
    after node: K3sNode, _ clusterState: ClusterState, _ facts: inout FactReader
  ) throws(Diagnostic) -> Wait {
    guard node.role == .agent else {
      let earlier = clusterState.servers(before: node).map(node.cluster.nodeName(of:))
      return stillReady(earlier, clusterState)
    }
    return try facts.sharedView(AllNodesCheck.self) { (_) throws(Diagnostic) in
      AllNodesCheck(wait: stillReady(Array(clusterState.nodes.keys), clusterState))
    }.wait
  }

  /// The check that all agents share, because its script lists every node.
  private struct AllNodesCheck: Sendable {
    let wait: Wait
  }

  private static func stillReady(_ names: [String], _ clusterState: ClusterState) -> Wait {
    let watched = names.filter {
      clusterState.nodes[$0]?.isReady == true && !clusterState.unreachableNodes.contains($0)
    }.sorted()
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
    wait("the API on \(node.host) is ready", calling: ["helix_api_is_ready"], of: .nodeHealth)
  }

  /// The etcd health check, which always passes on a SQLite server.
  package var etcdIsHealthy: Wait {
    wait(
      "etcd on \(node.host) is healthy", calling: ["helix_datastore_is_healthy"],
      of: .serverHealth)
  }

  var serverReady: Wait {
    wait(
      "\(node.name) is \(readyDescription)\(versionSuffix)"
        + (usesSQLite ? "" : " and is a voting etcd member"),
      calling: ["helix_server_is_ready"] + readinessArguments, of: .serverHealth)
  }
}

// MARK: - Readiness

extension HealthGate {
  package var readyDescription: String { requiresReady ? "ready" : "registered" }

  private var versionSuffix: String { release.map { " at version \($0)" } ?? "" }

  private var readinessArguments: [String] {
    [node.name, requiresReady.scriptText, release?.description ?? ""]
  }

  /// The node readiness check, which must run on a server because agents have no admin kubeconfig.
  package var nodeReady: Wait {
    var ready = wait(
      "\(node.name) is \(readyDescription)\(versionSuffix)",
      calling: ["helix_node_is_ready"] + readinessArguments, of: .nodeHealth)
    // Disable the diagnosis, because it would read the server's journal instead of the node's journal.
    ready.diagnosis = nil
    return ready
  }

  /// The readiness check that runs on an agent, using the kubelet's credentials.
  private var kubeletReady: Wait {
    wait(
      "\(node.name) is \(readyDescription)\(versionSuffix), according to its own kubelet",
      calling: ["helix_node_is_ready"] + readinessArguments + kubeconfig, of: .nodeHealth)
  }
}

extension CrashLoop {
  /// Returns a `Wait` that succeeds once the service has stopped crash-looping.
  ///
  /// The regular health checks are not enough, because they may pass between two crashes.
  package static func recovery(of service: String, on host: HostName) -> Wait {
    Wait(
      "\(service) on \(host) has recovered from its crash loop",
      script: renderScript(
        """
        \(ScriptLibrary.crashLoop)
        systemctl is-active --quiet \(shellQuoted("\(service).service")) &&
          ! helix_is_crash_looping \(shellQuoted(service))
        """), timeout: HealthGate.timeout, interval: 2, diagnosis: JoinDiagnosis.name)
  }
}
