import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Replaces the cluster's certificate authorities.
///
/// The old ones sign the new ones, so nodes with either trust each other and can be restarted one by one. k3s keeps the new
/// ones in its datastore at first: a server takes them at its restart, and so does an agent whose token names them. Before
/// that, the old and the new CA are recorded on every server, so that nobody takes the cluster for two.
struct AuthorityRotation: Resource {
  static let address = ResourceAddress(.cluster, kind: "certificate-authorities")
  let cluster: K3sCluster

  /// Where one server makes them: their keys are below the data of k3s, like those in force.
  fileprivate static let folder = "\(K3sPaths.server)/rotate-ca"
  private static let isRecent = Fact.isRecent(K3sPaths.serverCA, id: "k3s-ca-replaced")

  var address: ResourceAddress { Self.address }
  var requiredFacts: [FactQuery] {
    cluster.facts.clusterState + cluster.agents.map { FactQuery(K3sHostState.fact, on: $0.host) }
      + cluster.servers.map { FactQuery(Self.isRecent, on: $0.host) }
  }

  /// Whether this run makes another CA, and does not go on with that of an earlier run.
  static func begins(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> Bool {
    let clusterState = try ClusterState.read(cluster, &facts)
    guard clusterState.serversWithFormerCA.isEmpty else {
      // Where nobody has it, it was made and perhaps not stored.
      return !clusterState.states.values.contains { $0.serverCA == clusterState.authorities.last }
    }
    return clusterState.agentsWithFormerCA(facts.observation).isEmpty
      && !wasJustReplaced(clusterState, facts)
  }

  /// An agent that was off is no reason to begin again when somebody runs the command once more.
  private static func wasJustReplaced(_ clusterState: ClusterState, _ facts: FactReader) -> Bool {
    let earlier = clusterState.authorities.dropLast()
    // One that the cluster has had before came back with a snapshot.
    guard let ca = clusterState.ca, !earlier.isEmpty, !earlier.contains(ca) else { return false }
    return clusterState.cluster.servers.allSatisfy {
      facts.observation.value(of: isRecent, on: $0.host) == true
    }
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let clusterState = try ClusterState.read(cluster, &facts)
    guard try Self.begins(cluster, &facts) else {
      return .unchanged(
        reason: "it was replaced within the last hour, or nodes have yet to take it")
    }
    let checks = RotationChecks(cluster: cluster, subject: "the cluster's CA")
    if let why = try checks.obstacle(&facts) ?? checks.oldRelease(clusterState) {
      return .refused(why)
    }
    return .change(change(clusterState, on: cluster.servers[0].host))
  }

  private func change(_ clusterState: ClusterState, on server: HostName) -> ResourceChange {
    let snapshot = SnapshotList.save(
      StepID(address, "snapshot"), as: "before-certificate-authorities", of: cluster, on: server)
    let make = step(
      "make", "make a new CA on \(server)", on: server, after: [snapshot.id],
      [.run(script: Self.make), .learn(JoinPoint.Identity.name, script: Self.hash)])
    let note = cluster.servers.map { member in
      step(
        "note-\(member.nodeName)", "record the old and the new CA on \(member.host)",
        on: member.host, after: [make.id],
        [
          .feed(
            StdinScript(
              "record the CA", script: Self.note, input: "\(learned: JoinPoint.Identity.name)\n"))
        ])
    }
    let store = step(
      "store", "store the new CA in the datastore, on \(server)", on: server, after: note.map(\.id),
      [.run(script: Self.store)])
    return ResourceChange(
      .replace,
      fields: [
        FieldChange("CA hash", before: clusterState.ca.map(short), after: "known after apply")
      ],
      reason: "as asked",
      warnings: [
        Diagnostic(
          "certificates of the old authorities stay good until those expire",
          reason: "the new ones are signed by them, so that no node is cut off",
          remedy: "docs/recipes.md says what takes access away from somebody who has left",
          severity: .warning)
      ] + pools(clusterState), steps: [snapshot, make] + note + [store])
  }

  private func pools(_ clusterState: ClusterState) -> [Diagnostic] {
    let nodes = clusterState.nodes.filter { $0.value.pool != nil }.keys.sorted()
    guard !nodes.isEmpty else { return [] }
    return [
      Diagnostic(
        "\(shortList(nodes)) would not come back from a reboot",
        reason: "machines of pools keep a token that names the old CA",
        remedy:
          "afterwards, drain them one by one and delete their machines: the pool makes new ones",
        severity: .warning)
    ]
  }
}

// MARK: - On the servers

extension ClusterState {
  /// Agents that can be reached and have yet to be restarted with the CA that replaces theirs.
  func agentsWithFormerCA(_ observation: Observation) -> [HostName] {
    cluster.agents.map(\.host).filter {
      isFormer(observation.value(of: K3sHostState.fact, on: $0)?.agentCA)
    }
  }
}

extension AuthorityRotation {
  /// Of each authority a new root, which signs itself, which the old one signs too, and which signs the new one: what
  /// `k3s certificate rotate-ca` asks for (k3s pkg/server/handlers/cert.go, `validateBootstrap`).
  ///
  /// The keys of the roots are not kept, as the next rotation makes others.
  static let make = """
    command -v openssl >/dev/null || { echo 'there is no openssl; install it' >&2; exit 1; }
    umask 077
    # That of a run which was killed may still be at work.
    exec 8<\(K3sPaths.server)
    flock 8
    \(ScriptLibrary.caHash)
    # Those of an interrupted run are as good, unless they are in force already.
    if [ ! -e \(folder)/whole ] ||
      [ "$(helix_ca_hash <\(folder)/tls/server-ca.crt)" = "$(helix_ca_hash <\(K3sPaths.serverCA))" ]
    then
      rm -rf \(folder)
      mkdir -p \(folder)/tls/etcd
      cd \(folder)
      cat >root.ext <<'end'
    basicConstraints = critical, CA:true
    keyUsage = critical, digitalSignature, keyEncipherment, keyCertSign
    subjectKeyIdentifier = hash
    end
      { cat root.ext; echo 'authorityKeyIdentifier = keyid:always'; } >signed.ext
      now=$(date +%s)
      # request FILE NAME: a key, and what is to be signed
      request() {
        openssl ecparam -name prime256v1 -genkey -noout -out "$1.key"
        openssl req -new -key "$1.key" -subj "/CN=$2@$now" -out "$1.csr"
      }
      # sign FILE EXTENSIONS ARGUMENT…
      sign() {
        file=$1 extensions=$2
        shift 2
        openssl x509 -req -in "$file.csr" -days 3650 -sha256 -set_serial "0x$(openssl rand -hex 16)" \\
          -extfile "$extensions" "$@" 2>errors || { cat errors >&2; exit 1; }
      }
      for name in server-ca client-ca request-header-ca etcd/server-ca etcd/peer-ca; do
        old=\(K3sPaths.server)/tls/$name
        title=$(echo "k3s-$name" | tr / -)
        request root "$title-root"
        sign root root.ext -signkey root.key >root.crt
        request "tls/$name" "$title"
        {
          sign "tls/$name" signed.ext -CA root.crt -CAkey root.key
          # OpenSSL takes the first that fits: this one leads those on who trust the old root alone.
          sign root signed.ext -CA "$old.crt" -CAkey "$old.key"
          cat root.crt "$old.crt"
        } >"tls/$name.crt"
        openssl verify -CAfile "$old.crt" -partial_chain -untrusted "tls/$name.crt" "tls/$name.crt" >/dev/null
        rm -f root.key root.csr root.crt "tls/$name.csr"
      done
      rm -f root.ext signed.ext errors
      : >whole
    fi
    # Of two files k3s takes the newer.
    find \(folder)/tls -type f -exec touch {} +
    """

  private static let hash = """
    \(ScriptLibrary.caHash)
    helix_ca_hash <\(folder)/tls/server-ca.crt
    """

  private static let note = """
    read -r new
    \(ScriptLibrary.caHash)
    \(record)
    mkdir -p "$(dirname \(K3sPaths.authorities))"
    old=$(helix_ca_hash <\(K3sPaths.serverCA))
    # An interrupted run may have recorded both.
    grep -qsx "$old" \(K3sPaths.authorities) || record "$old"
    record "$new"
    sync
    """

  /// `record HASH`: the last one in the file is that in force, or will be.
  static let record = """
    record() {
      [ "$(tail -n 1 \(K3sPaths.authorities) 2>/dev/null)" = "$1" ] || echo "$1" >>\(K3sPaths.authorities)
    }
    """

  /// A failure's reason stands in the journal alone.
  private static let store = """
    \(K3sPaths.binary) certificate rotate-ca --path=\(folder) || {
      journalctl -u k3s -n 200 -o cat | grep 'certificate error' | tail -n 1 >&2
      exit 1
    }
    """
}

/// The first snapshot with the new authorities, and the end of the folder in which they were made.
struct NewAuthoritiesSnapshot: Resource {
  let cluster: K3sCluster

  private var save: SnapshotSave {
    SnapshotSave(cluster: cluster, name: "new-certificate-authorities")
  }
  var address: ResourceAddress { save.address }
  var dependencies: [Dependency] {
    Dependency.on(cluster.managedServers.map { ClusterState.service($0.host) })
  }
  var requiredFacts: [FactQuery] { save.requiredFacts }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard dependencies.targets(.succeeded).contains(where: { facts.changing($0) != nil }) else {
      return .unchanged(reason: "no server gets another CA")
    }
    let outcome = try save.compare(&facts)
    guard case .change(var change) = outcome else { return outcome }
    let server = cluster.servers[0].host
    change.steps.append(
      step(
        "tidy", "delete the copy of their keys on \(server)", on: server,
        run: "rm -rf \(AuthorityRotation.folder)"))
    return .change(change)
  }
}
