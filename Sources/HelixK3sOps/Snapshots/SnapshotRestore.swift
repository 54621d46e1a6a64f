package import HelixK3s
import HelixKubernetes
package import HelixModel
package import HelixPlan
import HelixSpec

/// Goes back to a snapshot: all servers are stopped, one is reset to it and started.
///
/// The others keep what they had beside, and are left without data: the next apply lets them join. That
/// is also how a cluster comes back on other machines (docs.k3s.io/cli/etcd-snapshot).
package struct SnapshotRestore: Resource {
  let cluster: K3sCluster
  /// As listed, or the path of a file of this machine.
  let name: String
  /// Of that file.
  var sha256: String?
  /// Whether it may be of a newer k3s than is installed.
  var anyRelease = false
  var part = Part.whole
  package let location: SourceLocation?

  package init(
    cluster: K3sCluster, name: String, sha256: String? = nil, anyRelease: Bool = false,
    part: Part = Part.whole, location: SourceLocation?
  ) {
    self.cluster = cluster
    self.name = name
    self.sha256 = sha256
    self.anyRelease = anyRelease
    self.part = part
    self.location = location
  }

  /// A cluster that comes from elsewhere starts only when that is stopped for good.
  package enum Part: Sendable, Hashable {
    case whole
    /// Nothing is started; the snapshot is in this folder of the bucket.
    case data(folder: String)
    /// From what was restored before.
    case start
  }

  private func list(_ server: K3sCluster.Member) -> Fact<SnapshotList> {
    SnapshotList.fact(of: cluster, on: server.host)
  }
  package var address: ResourceAddress { ResourceAddress(.cluster, kind: "restore") }

  package var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.servers.map { FactQuery(list($0), on: $0.host) }
      + cluster.members.map { FactQuery(MachineFacts.fact, on: $0.host) }
      + cluster.lostServerQueries
      + (part == .start ? cluster.servers.map { FactQuery(Self.restored, on: $0.host) } : [])
  }

  /// Where a cluster is installed together with its data.
  package var dependencies: [Dependency] {
    guard cluster.startsFromSnapshot, let first = cluster.servers.first else { return [] }
    return Dependency.on(K3sService(node: node(first)).parts.map(\.address))
  }

  /// The server that is reset, and what to.
  struct Source {
    var server: K3sCluster.Member
    /// Nil for the data that the server has.
    var path: String?
    /// Whether k3s fetches it itself.
    var isRemote = false
    /// Whether keys of the cluster were changed since it was saved.
    var hasOldKeys = false
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    if let layout = clusterState.unsupportedLayout { return .refused(layout) }
    if let silent = clusterState.silent.keys.min() {
      return .refused(unreachable(silent, clusterState.silent[silent]))
    }
    if let alive = try cluster.livingLostServer(&facts) { return .refused(alive) }
    let source: Source
    switch part {
    case .data:
      guard let first = cluster.servers.first else { return .refused(unknown([])) }
      source = Source(server: first, path: name, isRemote: true)
    case .start:
      var restored: K3sCluster.Member?
      for server in cluster.servers where try facts.read(Self.restored, on: server.host) {
        restored = restored ?? server
      }
      guard let restored else { return .unchanged(reason: "it has started from its data") }
      source = Source(server: restored)
    case .whole:
      if let bare = cluster.servers.first(where: { clusterState.versions[$0.host] == nil }) {
        return .refused(notInstalled(bare.host))
      }
      switch try find(&facts) {
      case .success(let found): source = found
      case .failure(let why): return .refused(why)
      }
    }
    if source.isRemote, cluster.serverSettings["etcd-s3-config-secret"] != nil {
      return .refused(settingsInCluster)
    }
    let agents = cluster.agents.filter { facts.isReachable($0.host) }
    var machines: [(name: String, id: String)] = []
    for member in cluster.servers + agents where member.host != source.server.host {
      machines.append(
        (member.nodeName, try facts.read(MachineFacts.fact, on: member.host).machineID))
    }
    return .change(change(source, agents.map(\.host), machines))
  }

  private func find(_ facts: inout FactReader) throws(Diagnostic) -> Result<Source, Diagnostic> {
    guard let first = cluster.servers.first else { return .failure(unknown([])) }
    var all: [(server: K3sCluster.Member, snapshot: EtcdSnapshot)] = []
    var includesS3 = false
    var keysChanged: [Int] = []
    for server in cluster.servers {
      let list = try facts.read(list(server), on: server.host)
      all += list.snapshots.map { (server, $0) }
      if let changed = list.keysChanged { keysChanged.append(changed) }
      includesS3 = includesS3 || list.includesS3
    }
    let changed = keysChanged.min() ?? 0
    if sha256 != nil {
      let file = name.split(separator: "/").last.map(String.init) ?? name
      // k3s ends the name with the time.
      let saved = file.split(separator: "-").last?.split(separator: ".").first.flatMap { Int($0) }
      return .success(
        Source(
          server: first, path: "\(SnapshotList.folder(of: cluster, on: first.host))/\(file)",
          hasOldKeys: saved ?? .max <= changed))
    }
    let found = all.filter { $0.snapshot.name == name }
    let opened = found.filter { $0.snapshot.token != .other }
    // What is on a disk can be checked before anything stops.
    if let (server, snapshot) = opened.first(where: { !$0.snapshot.isRemote }) ?? opened.first {
      return .success(
        Source(
          server: server, path: snapshot.isRemote ? name : snapshot.location,
          isRemote: snapshot.isRemote,
          hasOldKeys: snapshot.saved <= changed))
    }
    if let foreign = found.first { return .failure(anotherToken(foreign.server)) }
    // While no server runs, nobody tells what is in S3.
    guard !includesS3, cluster.serverSettings["etcd-s3"]?.texts == ["true"] else {
      return .failure(unknown(all.map(\.snapshot.name)))
    }
    return .success(Source(server: first, path: name, isRemote: true))
  }
}

// MARK: - The change

extension SnapshotRestore {
  /// Names the snapshot that a run has restored and not yet started from; the next one goes on there.
  ///
  /// It stands in the data that the reset has made, so that it goes with that.
  static let mark = "\(K3sPaths.etcd)/helix-restored"

  static let restored = Fact<Bool>(
    "k3s-restored", command: "[ ! -e \(mark) ] || echo yes",
    parse: { (answer) throws(Diagnostic) in answer.output.hasPrefix("yes") },
    summary: { $0 ? "restored" : "" })

  var content: String { shellQuoted("\(name) \(sha256 ?? "")") }

  func change(
    _ source: Source, _ agents: [HostName], _ machines: [(name: String, id: String)]
  ) -> ResourceChange {
    let host = source.server.host
    if part == .start {
      return ResourceChange(
        .update, fields: [FieldChange("data", after: "of the snapshot that was restored")],
        reason: "\(cluster.name) has not started from it yet",
        steps: starting(source, agents, machines, after: []))
    }
    var steps: [Step] = []
    if let path = source.path, !source.isRemote {
      steps.append(
        step(
          "check", "check the snapshot, its release and its token on \(host)", on: host,
          upload(path) + [.feed(check(path))], timeout: 3600))
    }
    let checked = steps.map(\.id)
    // Before the reset: were a run cut after it, the others could begin the old cluster anew.
    let stops = cluster.servers.map { server in
      step(
        "stop-\(server.host)",
        server.host == host
          ? "stop k3s on \(host)" : "stop k3s on \(server.host) and set its data aside",
        on: server.host, after: checked,
        [.run(script: stop)] + (server.host == host ? [] : [aside]), timeout: 300)
    }
    steps += stops
    let reset = step(
      "reset", "restore \(name) on \(host)", on: host, after: stops.map(\.id),
      [
        .write(
          FileWrite(
            path: K3sPaths.token, content: "\(secret: cluster.token.coded(.trimmed))\n",
            mode: "0600")),
        .launch(BackgroundScript("restore \(name)", script: reset(source), timeout: 3600)),
      ])
    steps.append(reset)
    if part == .whole { steps += starting(source, agents, machines, after: [reset.id]) }
    let others = part == .whole ? cluster.servers.count - 1 : 0
    return ResourceChange(
      .replace,
      fields: [FieldChange("data", before: "of now", after: "of \(name)")],
      reason: "as asked",
      disruption: "stops all servers; what was written since the snapshot is lost to the cluster",
      warnings: (source.isRemote && part == .whole ? [unchecked] : [])
        + (source.hasOldKeys ? [bringsOldKeys] : []) + (others == 0 ? [] : [joinLater(others)])
        + notInTurns,
      steps: steps)
  }

  private func starting(
    _ source: Source, _ agents: [HostName], _ machines: [(name: String, id: String)],
    after: [StepID]
  ) -> [Step] {
    let host = source.server.host
    let start = start(source.server, after: after)
    let others = cluster.servers.filter { $0.host != host }
    return [start, forget(host, machines, after: start.id)]
      + others.map { detach($0.host, .server, after: start.id) }
      + agents.map { detach($0, .agent, after: start.id) }
  }

  /// Where k3s runs, it has started from what an earlier run restored.
  private var stop: String {
    """
    if systemctl is-active --quiet k3s.service; then rm -f \(Self.mark); fi
    ! systemctl cat k3s.service >/dev/null 2>&1 || systemctl stop k3s.service
    """
  }

  private var aside: Instruction {
    .run(
      script: """
        [ ! -d \(K3sPaths.etcd) ] ||
          mv \(K3sPaths.etcd) "\(K3sPaths.etcd)-before-restore-$(date +%s)"
        """)
  }

  private func upload(_ path: String) -> [Instruction] {
    guard let sha256 else { return [] }
    return [
      .run(script: "umask 077; mkdir -p \"$(dirname \(shellQuoted(path)))\""),
      .upload(FileUpload(localPath: name, path: path, sha256: sha256)),
    ]
  }

  /// A release cannot read what a newer one has written.
  ///
  /// A node's release stands in etcd twice, as fields 7 and 8 of its NodeSystemInfo
  /// (k8s.io/api/core/v1/generated.proto).
  private func check(_ path: String) -> StdinScript {
    StdinScript(
      "check that \(name) can be restored",
      script: """
        \(SnapshotCheck.reading(path))
        own=$(\(K3sPaths.binary) --version | sed -n 's/^k3s version \\([^ ]*\\).*/\\1/p')
        newest=$(
          {
            echo "$own"
            content | LC_ALL=C grep -aoE ':.v[0-9]+\\.[0-9]+\\.[0-9]+[-.a-z0-9]*\\+k3s[0-9]+B' |
              LC_ALL=C sed 's/^:.//; s/B$//'
          } | sort -uV | tail -n 1
        )
        if \(anyRelease ? "false" : "[ \"$newest\" != \"$own\" ]"); then
          echo "k3s $newest has written to the snapshot, and $own is installed: bring the servers to that" \\
            "release first, or if it was only tried and rolled back, use --any-release" >&2
          exit 1
        fi
        \(SnapshotCheck.verifyToken(of: cluster))
        """, input: "\(secret: cluster.token.coded(.trimmed))\n")
  }

  private func node(_ server: K3sCluster.Member) -> K3sNode {
    cluster.node(
      server, .server, at: location ?? SourceLocation(file: name, line: 1, column: 1))
  }

  /// The snapshot may know the node with the password of an earlier machine.
  private func start(_ server: K3sCluster.Member, after: [StepID]) -> Step {
    let gate = HealthGate(node: node(server))
    return step(
      "start", "start \(cluster.name) on \(server.host)", on: server.host, after: after,
      [
        .run(
          script: """
            systemctl enable --quiet k3s.service
            systemctl reset-failed k3s.service 2>/dev/null || true
            systemctl --no-block start k3s.service
            """),
        .wait(gate.answers),
        .run(script: NodeDeletion(name: server.nodeName).deletePassword),
      ] + gate.onNode.map { .wait($0) } + [
        .learn(
          JoinPoint.Identity.name,
          script: "set -e\n\(ScriptLibrary.caHash)\nhelix_ca_hash <\(K3sPaths.serverCA)"),
        .feed(
          StdinScript(
            "record the CA in force", script: Self.record,
            input: "\(learned: JoinPoint.Identity.name)\n")),
      ])
  }

  /// Where the CA was replaced, that of the snapshot is the latest again.
  private static let record = """
    read -r wanted
    \(AuthorityRotation.record)
    [ ! -s \(K3sPaths.authorities) ] || record "$wanted"
    """

  /// Nodes of the snapshot whose names other machines have by now, which could not join under them; and
  /// those in no inventory that the cluster stops hearing of.
  private func forget(_ host: HostName, _ machines: [(name: String, id: String)], after: StepID)
    -> Step
  {
    let names = cluster.members.map(\.nodeName)
    return step(
      "forget", "delete the nodes of machines that are gone, on \(host)", on: host, after: [after],
      [
        .run(
          script: """
            \(ScriptLibrary.kubectl)
            while read -r name id <&3; do
              [ -n "$name" ] || continue
              found=$(helix_kubectl get node "$name" --ignore-not-found \\
                -o jsonpath='{.status.nodeInfo.machineID}')
              if [ -n "$found" ] && [ "$found" != "$id" ]; then
                # Until it is gone: a server's node stays until etcd has forgotten its member.
                helix_kubectl delete node "$name" --timeout=50s
                helix_kubectl -n kube-system delete secret "$name.node-password.k3s" --ignore-not-found \\
                  --wait=false
              fi
            done 3<<'END'
            \(machines.map { "\($0.name) \($0.id)" }.joined(separator: "\n"))
            END
            declared=\(shellQuoted(" \(names.joined(separator: " ")) "))
            others() {
              helix_kubectl get nodes -o jsonpath='{range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\\n"}{end}' |
                while read -r name ready; do
                  case $declared in *" $name "*) ;; *) echo "$name $ready" ;; esac
                done
            }
            # The cluster notices after 40 s whom it does not hear any more; others are alive.
            tries=0
            while [ "$tries" -lt 15 ] && others | grep -qv ' Unknown$'; do
              tries=$((tries + 1))
              sleep 5
            done
            others | while read -r name ready; do
              [ "$ready" != Unknown ] || helix_kubectl delete node "$name" --ignore-not-found --wait=false
            done
            rm -f \(Self.mark)
            """)
      ], timeout: 300)
  }

  /// Prepares a node to join: where the snapshot is of another cluster than the one that it belonged to,
  /// it keeps what it had of that one under another name, and joins like a new machine.
  ///
  /// Other agents register again, since the snapshot may not know them.
  private func detach(_ host: HostName, _ role: K3sNodeRole, after: StepID) -> Step {
    let own = role == .server ? K3sPaths.serverCA : K3sPaths.agentCA
    // k3s does not start with credentials that are newer than the snapshot's (pkg/cluster/bootstrap.go): the keys
    // of Secrets, and passwd after a token rotation. It recreates missing files from the datastore.
    let stays =
      role == .agent
      ? "systemctl --no-block restart k3s-agent.service"
      : """
      for file in \(K3sPaths.secretsKey) \(K3sPaths.secretsState) \(K3sPaths.server)/cred/passwd; do
        [ ! -f "$file" ] || mv "$file" "$file-$aside"
      done
      """
    return step(
      "detach-\(host)",
      role == .server ? "prepare \(host) to join again" : "let \(host) register again", on: host,
      after: [after],
      [
        .feed(
          StdinScript(
            "compare the cluster of \(host)",
            script: """
              \(ScriptLibrary.caHash)
              \(Self.record)
              [ -s \(own) ] || exit 0
              aside=before-restore-$(date +%s)
              if [ "$(helix_ca_hash <\(own))" = "$wanted" ]; then
                \(stays)
                exit 0
              fi
              systemctl stop \(role.service).service
              [ ! -d \(K3sPaths.server) ] || mv \(K3sPaths.server) "\(K3sPaths.server)-$aside"
              mkdir -m 700 "\(K3sPaths.data)/agent/$aside"
              for file in \(K3sPaths.data)/agent/*.crt \(K3sPaths.data)/agent/*.key \\
                \(K3sPaths.data)/agent/*.kubeconfig
              do [ ! -f "$file" ] || mv "$file" "\(K3sPaths.data)/agent/$aside/"; done
              """, input: "\(learned: JoinPoint.Identity.name)\n"))
      ], timeout: 300)
  }
}
