import FoundationEssentials
import HelixCluster
import HelixK3sOps
package import HelixModel
package import HelixPlan
import HelixRun
package import HelixSpec
import HelixSystem
import HelixYAML

/// The traces of a cluster whose servers have no data although it was never reset.
///
/// See docs/design/hosts.md#lost-clusters.
package struct LostCluster {
  private let spec: ClusterSpec
  private let cluster: K3sCluster
  private let observation: Observation
  private let records: [RecordedRun]
  private let markers: [ResetMarker]

  /// Returns nil if the inventory has no cluster.
  package init?(
    _ inventory: Inventory, _ observation: Observation, stateDirectory: String = StateDirectory.path
  ) {
    guard let spec = inventory.cluster,
      let cluster = try? K3sCluster(spec, inventory: inventory, managed: [])
    else { return nil }
    (self.spec, self.cluster, self.observation) = (spec, cluster, observation)
    records = RunHistory.list(in: stateDirectory).compactMap { RecordedRun($0, of: cluster) }
    markers = cluster.servers.flatMap { observation.value(of: ResetMarker.fact, on: $0.host) ?? [] }
      .filter { $0.cluster == cluster.name }
  }

  /// Returns the facts to read in addition to the state of the nodes; none if a server has a cluster.
  package static func followUpFacts(_ spec: ClusterSpec, _ observation: Observation) -> [HostName:
    [FactRequest]]
  {
    let states: [K3sHostState] = spec.k3s.servers.compactMap {
      observation.value(of: K3sHostState.fact, on: $0)
    }
    guard !states.isEmpty, states.allSatisfy({ $0.serverCA == nil }) else { return [:] }
    let request: FactRequest = ResetMarker.fact.request
    let unread: [HostName] = spec.k3s.servers.filter {
      !observation.isUnreachable($0) && observation.answer(request.id, on: $0) == nil
    }
    return Dictionary(uniqueKeysWithValues: Set(unread).map { ($0, [request]) })
  }

  /// The time of the last reset, in seconds since 1970; the traces from before it do not count.
  private var resetTime: Int? {
    (markers.map(\.time) + records.filter { $0.result == .reset }.map(\.time)).max()
  }

  /// Returns an error if the run records, the kubeconfig or an agent show the cluster.
  package func error() -> Diagnostic? {
    let traces: [String] = [recordTrace, kubeconfigTrace, agentTrace].compactMap(\.self)
    return traces.isEmpty ? nil : error(traces, snapshot: nil)
  }

  /// Returns an error if the bucket has a snapshot of the cluster; a bucket that cannot be listed is no evidence.
  package func errorFromBucket(_ secrets: any SecretStore) -> Diagnostic? {
    guard let bucket = SnapshotBucket(cluster.serverSettings),
      let newest = (try? bucket.list(secrets))?.max(by: { $0.savedAt < $1.savedAt }),
      newest.savedAt > resetTime ?? .min, !newest.name.hasPrefix(ResetCluster.snapshotName)
    else { return nil }
    return error(["the bucket has the snapshot \(newest.location)"], snapshot: newest.name)
  }

  private func error(_ traces: [String], snapshot: String?) -> Diagnostic {
    let restore: Remedy =
      snapshot.map { "restore the newest snapshot: \(.etcdRestore($0))" }
      ?? "restore a snapshot, by its name in S3 or the path of a copy: \(.etcdRestore("SNAPSHOT"))"
    return Diagnostic(
      "no server has the data of cluster \(cluster.name), which was never reset",
      reason: traces.joined(separator: "; "),
      remedy: "\(restore); to start again without the cluster's objects, run: \(.applyNewCluster)")
  }

  private var recordTrace: String? {
    guard let last = records.last(where: { $0.result != .failedInstall }),
      last.result == .usedCluster,
      last.time >= markers.map(\.time).max() ?? .min
    else { return nil }
    return "the run \(last.started) used it"
  }

  private var agentTrace: String? {
    let survivors = cluster.agents.map(\.host).filter { host in
      guard let ca = observation.value(of: K3sHostState.fact, on: host)?.agentCA else {
        return false
      }
      return !markers.contains { $0.ca == ca }
    }
    return survivors.isEmpty ? nil : "\(shortList(survivors.map(\.rawValue))) had joined a cluster"
  }

  private var kubeconfigTrace: String? {
    // The kubeconfig is fetched as soon as the first server runs, even if the installation then fails.
    guard records.last?.result != .failedInstall else { return nil }
    let paths: [String] = [spec.kubeconfig?.path.value, KubectlConfig.path].compactMap(\.self)
    return paths.first(where: hasEntry).map { "\($0) has its credentials" }
  }

  /// Returns whether a kubeconfig has an entry with the cluster's name and address, whose CA is newer than any reset.
  private func hasEntry(inKubeconfig path: String) -> Bool {
    let file: String = path.hasPrefix("~/") ? HomeDirectory.path + path.dropFirst() : path
    guard let bytes = try? LocalFile.read(file),
      let document = try? YAMLReader.readOne(String(decoding: bytes, as: UTF8.self), file: path),
      let named = document.mapping?["clusters"]?.list?.first(where: {
        $0.mapping?["name"]?.scalarText == cluster.name
      }),
      let entry = named.mapping?["cluster"]?.mapping, let url = entry["server"]?.text,
      url == cluster.endpointURL || cluster.servers.flatMap(cluster.urls).contains(url)
    else { return false }
    guard let resetTime else { return true }
    let pem: [UInt8] = entry["certificate-authority-data"]?.text.flatMap { Base64.decode($0) } ?? []
    return CertificateValidity(pem: String(decoding: pem, as: UTF8.self))?.start ?? .min > resetTime
  }
}

/// What a local run record shows about the existence of a cluster.
private struct RecordedRun {
  enum Result { case usedCluster, failedInstall, reset }

  /// The resource types whose steps succeed only in a running cluster.
  private static let clusterKinds: Set<String> = [
    K3sResourceType.service, "object", "restore", "snapshot",
  ]

  let started: String
  /// The time of the last event, in seconds since 1970.
  let time: Int
  let result: Result

  /// Returns nil if the record is unreadable, belongs to another cluster, or shows nothing.
  init?(_ entry: RunHistory.Entry, of cluster: K3sCluster) {
    guard let lines = try? RunHistory.read(entry.path).lines,
      let time = lines.last.flatMap({ UTCTimestamp.seconds($0.time) })
    else { return nil }
    let run = RunExcerpt(started: entry.started, events: lines.map(\.event))
    guard run.start?.cluster == cluster.name else { return nil }
    var steps: [StepID: Bool] = [:]
    for case .stepEnded(let step) in lines.map(\.event) { steps[step.step] = step.outcome == .done }
    let removals = steps.filter { $0.key.address.kind == K3sResourceType.removal }
    // `reset --limit` removes single nodes, which takes other steps too.
    if run.start?.command == "reset", run.end?.verdict == .done, !removals.isEmpty,
      removals.keys.allSatisfy({ $0.name == ResetCluster.uninstallStepName })
    {
      result = .reset
    } else if Self.isFailedInstall(run, steps, of: cluster, at: time) {
      result = .failedInstall
    } else if steps.contains(where: { Self.clusterKinds.contains($0.key.address.kind) && $0.value })
    {
      result = .usedCluster
    } else {
      return nil
    }
    (started, self.time) = (entry.started, time)
  }

  /// Returns whether a run that created the cluster failed, and left nothing that may have been in use since.
  private static func isFailedInstall(
    _ run: RunExcerpt, _ steps: [StepID: Bool], of cluster: K3sCluster, at time: Int
  ) -> Bool {
    let services = steps.filter { $0.key.address.kind == K3sResourceType.service }
    guard run.end == nil || services.values.contains(false),
      let first = cluster.servers.first?.host,
      run.start?.overview?.changes.contains(where: {
        $0.action == .create && $0.resource == K3sResourceType.service
          && $0.hosts.contains(first.rawValue)
      }) == true
    else { return false }
    // If only other nodes failed, the cluster works, and an operator who wants to start again does so soon.
    let firstServer: [Bool] = services.filter { $0.key.address.host == first }.map(\.value)
    return firstServer.isEmpty || firstServer.contains(false)
      || Int(Date().timeIntervalSince1970) - time < 86_400
  }
}
