import HelixModel
package import HelixPlan
import HelixSpec

/// Diagnoses from the journal why k3s on a node fails to start or join.
package enum JoinDiagnosis {
  static let name = "k3s-join"

  package static let diagnosis = TimeoutDiagnosis(
    name: name, script: "\(ScriptLibrary.k3sJournal)\nhelix_k3s_journal", knownErrors: knownErrors)

  /// A k3s in a crash loop recovers if it only waits for another server, but not after a restart in
  /// which only its files changed.
  package static let afterRestart = TimeoutDiagnosis(
    name: "k3s-upgraded",
    script: "\(ScriptLibrary.k3sJournal)\nhelix_report_crash_loop\nhelix_k3s_journal",
    knownErrors: knownErrors + [
      TimeoutDiagnosis.KnownError(
        crashLoop, cause: "k3s keeps exiting on this node",
        remedy: "see its last messages: journalctl -u k3s -u k3s-agent", fatal: true)
    ])

  fileprivate static let crashLoop = "helix-infra: k3s has ended again and again"

  // Specific patterns precede general ones, because a line with a specific cause often quotes a general one too. A
  // pattern is fatal only if k3s exits or retries indefinitely, and logs that text only about its own node.
  private static let knownErrors: [TimeoutDiagnosis.KnownError] = Array(
    [identity, data, agreement, kubelet, machine, network].joined().joined())

  /// Returns one known error per pattern, all with the same cause.
  private static func known(
    _ patterns: String..., cause: String, remedy: String, fatal: Bool = false
  ) -> [TimeoutDiagnosis.KnownError] {
    patterns.map { TimeoutDiagnosis.KnownError($0, cause: cause, remedy: remedy, fatal: fatal) }
  }

  // k3s pkg/clientaccess/token.go, pkg/cluster/storage.go, pkg/agent/config/config.go, pkg/etcd/etcd.go.
  private static let identity: [[TimeoutDiagnosis.KnownError]] = [
    known(
      "token CA hash does not match the Cluster CA certificate hash",
      cause: "the server belongs to another cluster than the token",
      remedy:
        "see which cluster answers at the join address; plan again if this cluster was rebuilt",
      fatal: true),
    known(
      "bootstrap data already found and encrypted with different token",
      cause: "the cluster's data was encrypted with another token",
      remedy: "give k3s.token the value that the cluster's other servers have", fatal: true),
    known(
      "must be in format K10<CA-HASH>", "invalid token format",
      cause: "the token has an invalid format", remedy: tokenFormatRemedy, fatal: true),
    // The rejected node logs this; the server logs "unable to verify password for node".
    known(
      "Node password rejected",
      cause: "the cluster knows a node of this name with another password",
      remedy:
        "if no other machine has the name, plan again: the old node and its password are then removed",
      fatal: true),
    known(
      "duplicate node name found", cause: "another member of etcd has this node's name",
      remedy: "give the host a name of its own; if it is the same host, reinstalled, plan again:"
        + " its old node is then removed",
      fatal: true),
    known(
      "401 Unauthorized", "not authorized", cause: "the server does not accept the token",
      remedy:
        "compare k3s.token with the token of the cluster, and apply again; if the servers have"
        + " agent-token, an agent needs that token instead"),
  ]

  /// The fix for a malformed token; `k3s token generate` prints a join token, which cannot initialize a server.
  private static let tokenFormatRemedy =
    "write the secret as one word without \"::\", such as openssl rand -hex 32 prints, and not k3s token"
    + " generate"

  /// The fix for a server with unusable data: it rejoins, and the other servers' data is not touched.
  private static let rejoinRemedy =
    "stop k3s there, move \(K3sPaths.etcd) to another place and apply again; only where"
    + " other servers hold the majority, otherwise it is the cluster's only data"

  // k3s pkg/cluster/bootstrap.go, pkg/etcd/etcd.go, pkg/daemons/executor; etcd api and server/storage/wal.
  private static let data: [[TimeoutDiagnosis.KnownError]] = [
    known(
      "newer than datastore and could cause a cluster outage",
      cause: "files on this server's disk are newer than the copies in its datastore",
      remedy: "move the files that the line names to another place, and start k3s: it writes them"
        + " anew; the cluster's data is good, so uninstall nothing",
      fatal: true),
    // The words before these differ between versions (k3s commit cc1c20fdc).
    known(
      "not a member of the etcd cluster. Found",
      cause: "etcd does not know this server by the address that it has now",
      remedy: "give it back the address that the line names after \"Found\"; its data is good, so"
        + " uninstall nothing. If that address is gone: k3s server --cluster-reset keeps the data of the"
        + " only server; never run it while other servers run: it splits this one from them",
      fatal: true),
    // Up to v1.32 a restart is enough, and systemd performs it (k3s issue 13498).
    known(
      "his node has been removed from the cluster",
      "the member has been permanently removed from the cluster",
      cause: "this server was removed from etcd",
      remedy: "it rejoins by itself when k3s restarts; if it does not, \(rejoinRemedy)"),
    known(
      "walpb: crc mismatch", "panic: freepages",
      cause: "etcd's data on this server is damaged",
      remedy: "\(rejoinRemedy). A single server needs a snapshot, and loses what came after it",
      fatal: true),
    known(
      "invalid downgrade; server version is lower than determined cluster version",
      cause: "the data was written by a newer release",
      remedy:
        "install that release again; a snapshot of before the upgrade works too, and loses what"
        + " came after it",
      fatal: true),
  ]

  // k3s pkg/cluster/bootstrap.go, pkg/configfilearg/parser.go: only an agent exits on an unknown key.
  private static let agreement: [[TimeoutDiagnosis.KnownError]] = [
    known(
      "critical configuration value mismatch",
      cause: "this server's config differs from the others' where all must agree",
      remedy:
        "make config and server-config what the running servers have; the line before names the"
        + " key", fatal: true),
    known(
      "critical configuration mismatch",
      cause: "this server's config differs from the others' where all must agree",
      remedy: "make config and server-config what the running servers have", fatal: true),
    known(
      "too many learner members in cluster",
      cause: "another server is joining at the same time",
      remedy: "wait until it votes; if it is gone for good, delete its node, then apply again"),
    known(
      "flag provided but not defined",
      cause: "a key in \(K3sPaths.config) is unknown to this release",
      remedy: "correct it in config, server-config or agent-config", fatal: true),
    known(
      "found in config.yaml, skipping",
      cause: "k3s left out a setting that this release does not know, so it is not in force",
      remedy: "correct it in config or server-config, or in \(K3sPaths.configDirectory)"),
  ]

  private static let wrongArgument =
    "correct kube-apiserver-arg, kube-controller-manager-arg, kube-scheduler-arg or kube-proxy-arg; the line"
    + " names the part and the argument"

  // What the kubelet logs before k3s exits with it (kubernetes cmd/kubelet/app/server.go), and what k3s logs for any
  // component that exits (pkg/daemons/executor/embed.go).
  private static let kubelet: [[TimeoutDiagnosis.KnownError]] = [
    known(
      "arse kubelet flag", cause: "the kubelet does not take an argument of kubelet-arg",
      remedy: "correct kubelet-arg; the line names the flag", fatal: true),
    known(
      "failed to validate kubelet", cause: "the kubelet does not take a value of kubelet-arg",
      remedy: "correct kubelet-arg; the line says what is wrong", fatal: true),
    known(
      " exited: unknown flag", cause: "a part of k3s does not know an argument that it is given",
      remedy: wrongArgument, fatal: true),
    known(
      " exited: invalid argument", cause: "a part of k3s does not take the value of an argument",
      remedy: wrongArgument, fatal: true),
    known(
      "kubelet is configured to not run on a host using cgroup v1",
      cause: "the host uses cgroup v1, which Kubernetes 1.35 and later refuse",
      remedy: "boot it with systemd.unified_cgroup_hierarchy=1, or add fail-cgroupv1=false to"
        + " kubelet-arg",
      fatal: true),
    known(
      "failed to get sandbox image", cause: "the node cannot pull an image of k3s itself",
      remedy: "let it reach its registry, or bring k3s's images with it: k3s.artifacts.images"),
  ]

  // k3s pkg/cgroups/cgroups_linux.go and cmd/k3s/main.go. systemd capitalizes "Exec format error"; the error for a
  // container that cannot run is lowercase.
  private static let machine: [[TimeoutDiagnosis.KnownError]] = [
    known(
      "certificate has expired or is not yet valid",
      cause: "the clocks differ, or the certificate is out of date",
      remedy: "set the clock; certificates of a server are renewed when it restarts"),
    known(
      "no space left on device", cause: "the disk is full",
      remedy: "free space in /var/lib and apply again"),
    known(
      "address already in use", cause: "another process has one of k3s's ports",
      remedy: "see with ss -ltnp which one, and stop it"),
    known(
      "failed to find memory cgroup", cause: "the kernel has no memory cgroup",
      remedy: "add cgroup_memory=1 cgroup_enable=memory to its command line and reboot",
      fatal: true),
    known(
      "failed to find cpuset cgroup", cause: "the kernel has no cpuset cgroup",
      remedy: "use a kernel with CONFIG_CPUSETS", fatal: true),
    known(
      "failed to find cpu cgroup", cause: "the kernel or the container offers no cpu cgroup",
      remedy: "let the machine that runs the container delegate the cpu controller, or use a kernel"
        + " with CONFIG_CGROUP_SCHED", fatal: true),
    known(
      "running with swap on is not supported", cause: "the kubelet is configured to fail on swap",
      remedy: "turn swap off, or take fail-swap-on out of kubelet-arg", fatal: true),
    known(
      "\(K3sPaths.binary): Exec format error", cause: "the binary is for another architecture",
      remedy: "plan again, so that it is replaced", fatal: true),
    known(
      #"exec: \"k3s-"#, cause: "the programs that k3s has unpacked are missing",
      remedy:
        "move \(K3sPaths.data)/data to another place and start k3s: it unpacks them again, and no"
        + " data of the cluster is in it", fatal: true),
  ]

  private static let network: [[TimeoutDiagnosis.KnownError]] = [
    // A member without a leader requests votes from the others with MsgPreVote.
    known(
      "etcdserver: no leader", "sent MsgPreVote request to", cause: "etcd has no majority",
      remedy: "start the other servers; if most are gone for good, recover etcd with helix-infra"
        + " apply --lost HOST for each, which loses the writes that this server has not received"),
    known(
      "prober detected unhealthy status", cause: "another member of etcd does not answer",
      remedy: "see that k3s runs on the server that the line names, and that 2380/tcp is open"),
    known(
      "etcdserver: request timed out", cause: "etcd is slow or has no majority",
      remedy: "see that the other servers run and that the disks are fast"),
    known(
      "etcdserver: re-configuration failed due to not enough started members",
      cause: "a member of etcd is down, and another may not join before it is back",
      remedy: "start it, or delete its node if it is gone for good"),
    known(
      "etcdserver: unhealthy cluster", cause: "a member of etcd is down or slow",
      remedy: "bring it back before another one joins"),
    known(
      "failed to get CA certs", cause: "no server answers at the join address",
      remedy: "see that 6443/tcp is open between the nodes"),
    known(
      "no route to host", cause: "a server cannot be reached from here",
      remedy: "see that 6443/tcp, 2379-2380/tcp and 10250/tcp are open between the nodes"),
    known(
      "connection refused", cause: "a server it needs does not answer",
      remedy: "see that k3s runs there and that 6443/tcp is open"),
    known(
      "i/o timeout", cause: "a server it needs does not answer",
      remedy: "see that 6443/tcp and 2379-2380/tcp are open between the nodes"),
    // k3s pkg/clientaccess/token.go, `getCACerts`. It also wraps the errors above, and is not fatal.
    known(
      "CA cert validation failed",
      cause: "the server's certificate does not include the join address",
      remedy: "add the address in the line to tls-san in k3s.server-config, then apply again"),
    known(
      "cni plugin not initialized", cause: "no network plugin is installed",
      remedy: "install one, or take flannel-backend: none out of server-config"),
  ]
}

extension ScriptLibrary {
  /// Defines `helix_k3s_journal` and `helix_report_crash_loop`.
  static let k3sJournal = ScriptLibrary(
    "k3s-journal.sh", PackageResources.k3s_journal_sh,
    ["helix_crash_loop": JoinDiagnosis.crashLoop])
}
