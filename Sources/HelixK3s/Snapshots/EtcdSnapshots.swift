package import HelixModel
package import HelixPlan
package import HelixSpec

/// A snapshot of etcd, on a server's disk or in S3.
package struct EtcdSnapshot: Sendable, Hashable {
  /// Whether the token in force opens it.
  ///
  /// It holds the cluster's own keys, encrypted with the token of its time, under the key
  /// `/bootstrap/` and the first twelve digits of the SHA-256 of the token's password (k3s
  /// pkg/cluster/encrypt.go). Of a compressed one that cannot be read; of one in S3 k3s notes the
  /// digits (pkg/etcd/s3/s3.go).
  package enum Token: String, Sendable { case matches, other, unknown }

  package var name: String
  /// Nil for one in S3.
  package var server: HostName?
  /// A path, or an address that begins with `s3://`.
  package var location: String
  package var size: Int
  /// In seconds since 1970.
  package var saved: Int
  package var token: Token

  package init(
    server: HostName? = nil, location: String, size: Int, saved: Int, token: Token
  ) {
    name = location.split(separator: "/").last.map(String.init) ?? location
    self.server = server
    self.location = location
    self.size = size
    self.saved = saved
    self.token = token
  }

  package var isRemote: Bool { location.hasPrefix("s3:") }
}

/// The snapshots that a server knows of.
package struct SnapshotList: Sendable, Hashable {
  package var snapshots: [EtcdSnapshot]
  /// Whether k3s told what there is in S3, which it does while it runs.
  package var includesS3: Bool
  /// When the server's CA or the key of Secrets was last changed, in seconds since 1970.
  package var keysChanged: Int?

  package static func fact(of cluster: K3sCluster, on host: HostName) -> Fact<SnapshotList> {
    Fact<SnapshotList>(
      "k3s-snapshots", command: command(cluster, host), parse: parse,
      summary: { $0.snapshots.map(\.name).sorted().joined(separator: " ") })
  }

  package static func folder(of cluster: K3sCluster, on host: HostName) -> String {
    cluster.settings(of: host, .server)["etcd-snapshot-dir"]?.texts.first
      ?? "\(K3sPaths.database)/snapshots"
  }

  private static func command(_ cluster: K3sCluster, _ host: HostName) -> String {
    """
    \(ScriptLibrary.tokenKey)
    helix_key=$(helix_snapshot_key <\(K3sPaths.serverToken) 2>/dev/null)
    for helix_file in \(shellQuoted(folder(of: cluster, on: host)))/*; do
      [ -f "$helix_file" ] || continue
      case $helix_file in
      *.part | *.tmp | *[[:cntrl:]]*) continue ;;
      *.zip | *.gz) helix_token=unknown ;;
      *)
        if [ -z "$helix_key" ]; then helix_token=unknown
        elif grep -aqF "/bootstrap/$helix_key" "$helix_file"; then helix_token=matches
        else helix_token=other; fi ;;
      esac
      printf 'snapshot %s %s %s\\n' "$helix_token" "$(stat -c '%s %Y' "$helix_file")" "$helix_file"
    done
    \(cluster.serverSettings["etcd-s3"]?.texts == ["true"] ? inS3 : "")
    stat -c 'keys %Y' \(K3sPaths.serverCA) \(K3sPaths.secretsKey) 2>/dev/null | sort -k 2rn | head -n 1
    echo asked
    """
  }

  /// `helix_etcd_snapshot SECONDS VERB ARGUMENT…` runs `k3s etcd-snapshot` against this host's own server.
  ///
  /// From fe465cc83 (v1.29.4) the command is a client whose `--server` also comes from the config, where it names a
  /// peer. 37830fe17 (v1.29.7) renamed the flag to `--etcd-server`, which defaults to port 6443 whatever the config
  /// sets. Older versions have neither flag.
  private static let program = #"""
    \#(ScriptLibrary.localServer)
    helix_etcd_snapshot() {
      helix_seconds=$1
      shift
      helix_flag=$(timeout 20 \#(K3sPaths.binary) etcd-snapshot "$1" --help 2>/dev/null |
        awk '$1 == "--server" || $1 == "--etcd-server" { print $1; exit }')
      [ -z "$helix_flag" ] || set -- "$@" "$helix_flag" "$(helix_local_server)"
      timeout "$helix_seconds" \#(K3sPaths.binary) etcd-snapshot "$@"
    }
    """#

  /// `etcd-snapshot ls` asks S3 itself; the objects of the snapshots have the digits of their tokens
  /// (k3s pkg/etcd/snapshot/types.go).
  private static let inS3 = #"""
    \#(S3Snapshots.shell)
    \#(program)
    if helix_served && helix_files=$(helix_etcd_snapshot 60 ls 2>/dev/null); then
      helix_hashes=$(helix_s3_snapshots 2>/dev/null)
      printf '%s\n' "$helix_files" | while read -r helix_name helix_file helix_size helix_time; do
        case $helix_file in s3:*) ;; *) continue ;; esac
        case $(printf '%s\n' "$helix_hashes" | awk -v file=".$helix_file" '$5 == file { print $3; exit }') in
        ".$helix_key") helix_token=matches ;;
        . | '') helix_token=unknown ;;
        *) helix_token=other ;;
        esac
        printf 'snapshot %s %s %s %s\n' "$helix_token" "$helix_size" "$(date -d "$helix_time" +%s)" "$helix_file"
      done
      echo s3
    fi
    """#

  /// Saves a snapshot and fails where there is none: k3s notes a failed one, and ends well.
  ///
  /// The config's `etcd-snapshot-dir` becomes a flag of the command, which refuses to get its alias `--dir` as well
  /// (k3s pkg/configfilearg/defaultparser.go, pkg/cli/cmds/etcd_snapshot.go).
  package static func saving(_ name: String, of cluster: K3sCluster, on host: HostName) -> String {
    let directory = folder(of: cluster, on: host)
    return """
      \(program)
      \(SnapshotDirectory.creation(of: directory))
      begun=$(date +%s)
      helix_etcd_snapshot 600 save --name \(shellQuoted(name)) --etcd-snapshot-dir \(shellQuoted(directory))
      newest=$(\(newest(name, of: cluster, on: host)))
      if [ -z "$newest" ] || [ "$(stat -c %Y "$newest")" -lt "$begun" ]; then
        echo 'k3s has saved no snapshot; see: journalctl -u k3s' >&2
        exit 1
      fi
      """
  }

  package static func save(
    _ id: StepID, as name: String, of cluster: K3sCluster, on host: HostName,
    keepsResult: Bool = false
  ) -> Step {
    let script = BackgroundScript(
      "save a snapshot of etcd", script: saving(name, of: cluster, on: host), timeout: 600,
      keepsResult: keepsResult)
    return Step(id, title: "save a snapshot of etcd on \(host)", on: host, [.launch(script)])
  }

  /// Prints the path of the newest snapshot of a name; k3s adds the node's name and the time.
  package static func newest(_ name: String, of cluster: K3sCluster, on host: HostName) -> String {
    let prefix = "\(folder(of: cluster, on: host))/\(name)-\(host.rawValue.lowercased())-"
    return "ls -t \(shellQuoted(prefix))* 2>/dev/null | head -n 1"
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> SnapshotList {
    let lines = FactLines(answer.output)
    guard lines.has("asked") else {
      throw Diagnostic("the snapshots cannot be listed", reason: "incomplete answer")
    }
    let snapshots = lines.all("snapshot").compactMap { line -> EtcdSnapshot? in
      let cells = line.split(separator: " ", maxSplits: 3).map(String.init)
      guard cells.count == 4, let size = Int(cells[1]), let saved = Int(cells[2]),
        let token = EtcdSnapshot.Token(rawValue: cells[0])
      else { return nil }
      return EtcdSnapshot(location: cells[3], size: size, saved: saved, token: token)
    }
    return SnapshotList(
      snapshots: snapshots, includesS3: lines.has("s3"), keysChanged: lines.number("keys"))
  }
}

extension EtcdSnapshot {
  /// What the servers of a cluster are asked for their snapshots.
  package static func requests(
    _ spec: ClusterSpec, _ inventory: Inventory
  ) throws(Diagnostics) -> [HostName: [FactRequest]] {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    return Dictionary(
      cluster.servers.map { ($0.host, [SnapshotList.fact(of: cluster, on: $0.host).request]) },
      uniquingKeysWith: { first, _ in first })
  }

  /// All snapshots that the servers told of, those in S3 once, and whether they told of S3.
  package static func read(
    _ observation: Observation, _ spec: ClusterSpec, _ inventory: Inventory
  ) throws(Diagnostics) -> (snapshots: [EtcdSnapshot], includesS3: Bool) {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    var all: [EtcdSnapshot] = []
    var includesS3 = false
    for server in cluster.servers {
      let fact = SnapshotList.fact(of: cluster, on: server.host)
      let list = observation.value(of: fact, on: server.host)
      for var snapshot in list?.snapshots ?? [] {
        if !snapshot.isRemote { snapshot.server = server.host }
        if !all.contains(snapshot) { all.append(snapshot) }
      }
      includesS3 = includesS3 || list?.includesS3 ?? false
    }
    return (all, includesS3)
  }
}
