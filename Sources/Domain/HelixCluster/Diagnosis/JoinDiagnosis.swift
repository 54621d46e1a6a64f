package import HelixModel
package import HelixPlan
import HelixSpec

/// Uses the journal to diagnose why k3s fails to start or to join the cluster.
package enum JoinDiagnosis {
  package static let name = "k3s-join"

  package static let diagnosis = TimeoutDiagnosis(
    name: name, script: script,
    knownErrors: knownErrors + crashLoopErrors(CrashLoop.marker, fatal: false),
    urgentPrefix: CrashLoop.marker, logCommand: .logs(of: hostPlaceholder))

  /// The diagnosis to use after a restart, when a crash loop is fatal.
  ///
  /// During a join, k3s may crash until another server is available. A crash loop caused by changed files is permanent.
  package static let afterRestart = TimeoutDiagnosis(
    name: "k3s-upgraded", script: script,
    knownErrors: knownErrors
      + [CrashLoop.marker, legacyMarker].flatMap { crashLoopErrors($0, fatal: true) },
    urgentPrefix: CrashLoop.marker, logCommand: .logs(of: hostPlaceholder))

  private static let script =
    renderScript("\(ScriptLibrary.k3sJournal)\nhelix_k3s_evidence")

  /// The crash loop marker that early builds of version 0.1 wrote to saved plans and to rollback records on hosts.
  private static let legacyMarker = "helix-infra: k3s has ended again and again"

  private static let hostPlaceholder = TimeoutDiagnosis.KnownError.hostPlaceholder

  private static func crashLoopErrors(_ marker: String, fatal: Bool) -> [TimeoutDiagnosis
    .KnownError]
  {
    errors(
      marker, cause: "k3s is in a crash loop",
      remedy: "check the logs: \(.logs(of: hostPlaceholder))", fatal: fatal)
  }

  // List specific patterns first, because a log line often matches a general pattern too.
  // Mark a pattern as fatal only if it always refers to the local node and k3s then exits or retries indefinitely.
  static let knownErrors: [TimeoutDiagnosis.KnownError] = Array(
    [
      identityErrors, datastoreErrors, configErrors, kubeletErrors, rejectedFlagErrors, hostErrors,
      networkErrors, componentExitErrors,
    ].joined()
      .joined())

  /// Returns one known error per pattern, all with the same cause.
  static func errors(
    _ patterns: String..., cause: String, remedy: Remedy, fatal: Bool = false
  ) -> [TimeoutDiagnosis.KnownError] {
    patterns.map { TimeoutDiagnosis.KnownError($0, cause: cause, remedy: remedy, fatal: fatal) }
  }

  // k3s pkg/clientaccess/token.go, pkg/cluster/storage.go, pkg/agent/config/config.go, pkg/etcd/etcd.go.
  private static let identityErrors: [[TimeoutDiagnosis.KnownError]] = [
    errors(
      "token CA hash does not match the Cluster CA certificate hash",
      cause: "the token and the server belong to different clusters",
      remedy:
        "check which cluster responds at the join address; if this cluster was rebuilt, run"
        + " \(.plan)",
      fatal: true),
    errors(
      "bootstrap data already found and encrypted with different token",
      cause: "the cluster's data was encrypted with a different token",
      remedy: "set k3s.token to the token that the other servers use", fatal: true),
    errors(
      "must be in format K10<CA-HASH>", "invalid token format",
      cause: "the token has an invalid format", remedy: tokenFormatRemedy, fatal: true),
    // The rejected node logs this; the server logs "unable to verify password for node".
    errors(
      "Node password rejected",
      cause: "a node with this name is registered with a different node password",
      remedy:
        "if no other machine uses the name, run \(.apply) to remove the old node and its password",
      fatal: true),
    errors(
      "duplicate node name found", cause: "another etcd member has this node's name",
      remedy:
        "give the host a unique name; if the host was reinstalled, run \(.apply) to remove its"
        + " old node",
      fatal: true),
    errors(
      "401 Unauthorized", "not authorized", cause: "the server rejected the token",
      remedy:
        "check that k3s.token matches the cluster's token, then run \(.apply); if the servers"
        + " set agent-token, agents need that token instead"
    ),
  ]

  /// The fix for a malformed token.
  ///
  /// `k3s token generate` is unsuitable because it prints a join token, which cannot initialize a server.
  private static let tokenFormatRemedy: Remedy =
    "set the secret to a single word without \"::\"; generate it with openssl rand -hex 32, not with k3s token generate"

  private static let dataDirectory = "the data-dir (by default \(K3sDataDirectory.standard.path))"

  /// Instructions for rejoining a server with unusable data, without changing the data on other servers.
  private static let rejoinRemedy: Remedy =
    "replace its etcd member and data, which keeps its pods and volumes:"
    + " \(.rejoin(hostPlaceholder))"

  // k3s pkg/cluster/bootstrap.go, pkg/etcd/etcd.go, pkg/daemons/executor; etcd api and server/storage/wal.
  private static let datastoreErrors: [[TimeoutDiagnosis.KnownError]] = [
    errors(
      "newer than datastore and could cause a cluster outage",
      cause: "files on this server's disk are newer than the copies in its datastore",
      remedy:
        "move the files named in the log aside and start k3s, which recreates them; the"
        + " cluster's data is intact, so do not uninstall k3s",
      fatal: true),
    // Match only the end of the message, because its start differs between versions (k3s commit cc1c20fdc).
    errors(
      "not a member of the etcd cluster. Found",
      cause: "this server's current address differs from the one registered in etcd",
      remedy:
        "restore the address shown after \"Found\" in the log; the data is intact, so do not"
        + " uninstall k3s. To keep the new address with fewer than three servers, see"
        + " \(K3sCluster.addressChangeGuide). With three or more, \(rejoinRemedy)",
      fatal: true),
    // Not fatal: up to v1.32, the server rejoins when systemd restarts k3s (k3s issue 13498).
    errors(
      "his node has been removed from the cluster",
      "the member has been permanently removed from the cluster",
      cause: "this server was removed from etcd",
      remedy: "the server rejoins automatically when k3s restarts; if it does not, \(rejoinRemedy)"),
    errors(
      "walpb: crc mismatch", "panic: freepages",
      cause: "the etcd data on this server is corrupt",
      remedy:
        "if this is the only server, restore a snapshot, which loses all later writes; otherwise "
        + rejoinRemedy,
      fatal: true),
    errors(
      "invalid downgrade; server version is lower than determined cluster version",
      cause: "the data was written by a newer k3s version",
      remedy:
        "reinstall the newer version, or restore a snapshot from before the upgrade, which loses all later writes",
      fatal: true),
  ]

  /// The configuration errors that k3s logs (pkg/cluster/bootstrap.go, pkg/configfilearg/parser.go).
  ///
  /// An agent exits on an unknown key, whereas a server skips it.
  private static let configErrors: [[TimeoutDiagnosis.KnownError]] = [
    errors(
      "critical configuration value mismatch",
      cause: "a setting that must match on all servers differs on this server",
      remedy:
        "set k3s.config and k3s.server-config to match the running servers; the preceding log line names the key",
      fatal: true),
    errors(
      "critical configuration mismatch",
      cause: "a setting that must match on all servers differs on this server",
      remedy: "set k3s.config and k3s.server-config to match the running servers", fatal: true),
    errors(
      "too many learner members in cluster",
      cause: "another server is joining at the same time",
      remedy:
        "wait until that server is a voting member, or delete its node if it is permanently"
        + " lost; then run \(.apply)"
    ),
    errors(
      "flag provided but not defined",
      cause: "a key in \(K3sPaths.config) is unknown to this k3s version",
      remedy: "correct the key in k3s.config, k3s.server-config or k3s.agent-config", fatal: true),
    errors(
      "found in config.yaml, skipping",
      cause: "k3s ignored a setting that is unknown to this version",
      remedy: "correct the key in k3s.config, k3s.server-config or \(K3sPaths.configDirectory)"),
  ]

  // Kubelet errors that make k3s exit (kubernetes cmd/kubelet/app/server.go).
  private static let kubeletErrors: [[TimeoutDiagnosis.KnownError]] = [
    errors(
      "arse kubelet flag", cause: "the kubelet rejected a flag in kubelet-arg",
      remedy: "correct kubelet-arg; the log names the flag", fatal: true),
    errors(
      "failed to validate kubelet", cause: "the kubelet rejected a value in kubelet-arg",
      remedy: "correct kubelet-arg; the log shows the validation error", fatal: true),
    errors(
      "kubelet is configured to not run on a host using cgroup v1",
      cause: "the host uses cgroup v1, which Kubernetes 1.35 and later reject by default",
      remedy: "boot the host with systemd.unified_cgroup_hierarchy=1, or add fail-cgroupv1=false to"
        + " kubelet-arg",
      fatal: true),
    errors(
      "failed to get sandbox image", cause: "the node cannot pull a k3s system image",
      remedy:
        "allow the node to reach its registry, or set k3s.artifacts.images in cluster.yaml to preload the images"
    ),
  ]

  // Sources: k3s pkg/cgroups/cgroups_linux.go and cmd/k3s/main.go.
  // Case matters: systemd logs "Exec format error", while a failing container logs the same text in lowercase.
  private static let hostErrors: [[TimeoutDiagnosis.KnownError]] = [
    errors(
      "certificate has expired or is not yet valid",
      cause: "the clocks are out of sync, or a certificate has expired",
      remedy: "synchronize the clock, or restart k3s on the server to renew its certificates"),
    errors(
      "no space left on device", cause: "the disk is full",
      remedy: "free up space; to find the full file system, run:"
        + " \(.asRoot("df -h", on: hostPlaceholder))"),
    errors(
      "address already in use", cause: "another process is using a port that k3s requires",
      remedy:
        "stop that process; to find it, run: \(.asRoot("ss -ltnp", on: hostPlaceholder))"),
    errors(
      "failed to find memory cgroup", cause: "the kernel has no memory cgroup",
      remedy: "add cgroup_memory=1 cgroup_enable=memory to the kernel command line and reboot",
      fatal: true),
    errors(
      "failed to find cpuset cgroup", cause: "the kernel has no cpuset cgroup",
      remedy: "use a kernel with CONFIG_CPUSETS", fatal: true),
    errors(
      "failed to find cpu cgroup", cause: "the kernel or the container has no cpu cgroup",
      remedy: "delegate the cpu controller on the container's host, or use a kernel"
        + " with CONFIG_CGROUP_SCHED", fatal: true),
    errors(
      "running with swap on is not supported", cause: "the kubelet is configured to fail on swap",
      remedy: "disable swap, or remove fail-swap-on from kubelet-arg", fatal: true),
    errors(
      "\(K3sPaths.binary): Exec format error", cause: "the binary is for another architecture",
      remedy: "run \(.apply) to replace the binary", fatal: true),
    errors(
      #"exec: \"k3s-"#, cause: "the binaries that k3s extracts at startup are missing",
      remedy: extractionRemedy, fatal: true),
    // k3s cmd/k3s/main_linux.go, `runExec`.
    errors(
      "/k3s-server failed: exec format error", "/k3s-agent failed: exec format error",
      cause: "the binaries that k3s extracts at startup are damaged, as after a power loss",
      remedy: extractionRemedy, fatal: true),
  ]

  private static let extractionRemedy: Remedy =
    "move the subdirectory data of \(dataDirectory) aside (it contains no cluster data)"
    + " and start k3s, which extracts them again"

  private static let quorumRemedy: Remedy =
    "start the other servers; if most are permanently lost, recover with the --lost command"
    + " that \(.status) prints (writes that this server has not received are lost)"

  private static let noDefaultRoute = "the host has no default route"
  private static let defaultRouteRemedy: Remedy =
    "add a default route on the host, or set flannel-iface in k3s.config"

  private static let networkErrors: [[TimeoutDiagnosis.KnownError]] = [
    // k3s pkg/agent/flannel/flannel.go; apimachinery pkg/util/net/interface.go.
    errors(
      "failed to get default interface", "no default routes found",
      "unable to select an IP from default routes", cause: noDefaultRoute,
      remedy: defaultRouteRemedy, fatal: true),
    // Not fatal: k3s waits up to a minute for the route (k3s pkg/util/net.go).
    errors("Waiting for default network route", cause: noDefaultRoute, remedy: defaultRouteRemedy),
    // Not fatal: k3s recovers when the cloud controller of another server updates the Node.
    errors(
      CrashLoop.nodeAddressError, cause: "the Node has an address that this host does not have",
      remedy: "correct the host's address and node-ip in the inventory, then run \(.apply),"
        + " which updates the Node"),
    errors("etcdserver: no leader", cause: "etcd has lost quorum", remedy: quorumRemedy),
    // Not fatal: an etcd member requests votes whenever it has no leader, including during a normal join.
    errors(
      "sent MsgPreVote request to", cause: "etcd on this server has not found a leader yet",
      remedy: "if this lasts, check that the other servers are running and that 2380/tcp is open"),
    // The controllers exit when they cannot renew their leases (kubernetes cmd/kube-controller-manager/app).
    errors(
      "leaderelection lost", "leader election lost",
      cause: "k3s lost a leader election, because its datastore is slow or etcd has lost quorum",
      remedy: "check disk latency, and that the other servers are running"),
    errors(
      "prober detected unhealthy status", cause: "another etcd member is unreachable",
      remedy: "check that k3s is running on the server named in the log, and that 2380/tcp is open"),
    errors(
      "etcdserver: request timed out", cause: "etcd is slow or has lost quorum",
      remedy: "check that the other servers are running, and check disk latency"),
    errors(
      "etcdserver: re-configuration failed due to not enough started members",
      cause: "an etcd member is down, and no new member can join until it recovers",
      remedy: "start that server, or delete its node if it is permanently lost"),
    errors(
      "etcdserver: unhealthy cluster", cause: "an etcd member is down or slow",
      remedy: "recover that member before adding another server"),
    errors(
      "failed to get CA certs", cause: "no server responds at the join address",
      remedy: "check that k3s is running on the server and that no firewall blocks 6443/tcp"),
    errors(
      "no route to host", cause: "a server is unreachable from this node",
      remedy: "check that 6443/tcp, 2379-2380/tcp and 10250/tcp are open between the nodes"),
    // k3s also logs this Unix socket error during a normal start, while waiting for containerd (pkg/agent/cri/cri.go).
    errors(
      ".sock: connect: connection refused",
      cause: "a service on this node, such as containerd, has not started yet",
      remedy:
        "if this lasts, check the load of the host and the log of the service that owns the socket"),
    errors(
      "connection refused", cause: "a server that this node needs is not responding",
      remedy: "check that k3s is running on that server and that 6443/tcp is open"),
    errors(
      "i/o timeout", cause: "a server that this node needs is not responding",
      remedy: "check that 6443/tcp and 2379-2380/tcp are open between the nodes"),
    // Not fatal: this message also wraps the network errors above (k3s pkg/clientaccess/token.go, `getCACerts`).
    errors(
      "CA cert validation failed",
      cause: "the server's certificate does not include the join address",
      remedy:
        "add the address shown in the log to tls-san in k3s.server-config, then run \(.apply)"
    ),
    // Not fatal: this message also wraps temporary errors (k3s pkg/agent/run.go, `configureNode`).
    errors(
      "Failed to set annotations and labels",
      cause: "k3s cannot label its node, and starts no pod network until it can",
      remedy: "if the log shows an invalid label, write one label per item of node-label in the"
        + " config files and the unit on \(hostPlaceholder), then restart k3s; if it shows a failed"
        + " webhook call, set that webhook's failurePolicy to Ignore until the node is ready"),
    errors(
      "cni plugin not initialized", cause: "no network plugin is installed",
      remedy: "install a CNI plugin, or remove flannel-backend: none from k3s.server-config"),
  ]
}

extension ScriptLibrary {
  /// Defines `helix_k3s_evidence` and `helix_keep_waiting`.
  package static let k3sJournal = ScriptLibrary(
    .k3sJournal(loopMarker: CrashLoop.marker, notePrefix: Command.notePrefix))
}
