import HelixAWS
import HelixCluster
import HelixClusterRecord

extension ClusterRecord {
  /// Creates the first record from the target tags of version 0.1 and the state of the primary site.
  ///
  /// Returns nil if they indicate more than one active site.
  init?(cluster: String, _ targets: [SiteName: TargetMachines], homeServes: Bool, folder: String) {
    self.init(cluster: cluster)
    var found: Set<SiteName> = homeServes ? [.home] : []
    for (target, machines) in targets.sorted(by: { $0.key < $1.key }) {
      switch machines.stage {
      case .moving(let name):
        // The failover or failback resumes from this snapshot only if the primary site is not serving.
        guard !homeServes else { continue }
        let former = name.hasPrefix("back-") ? target : .home
        found.insert(former)
        stage = .moving
        destination = former == target ? .home : target
        self.target = target
        snapshot = Snapshot(
          name: name, folder: folder, saved: EtcdSnapshot.time(inName: name) ?? 0,
          from: former.rawValue)
      case .drill: drill = target
      case .starting:
        destination = target
        self.target = target
      case .serving: found.insert(target)
      // Do not infer the active site from the presence of machines, because they may belong to a drill.
      case .returned, .idle, nil: break
      }
    }
    guard found.count <= 1 else { return nil }
    place = found.first ?? .home
  }
}
