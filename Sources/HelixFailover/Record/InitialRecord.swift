extension ClusterRecord {
  /// The first record of a cluster: where releases without one have left it, as the tags of its
  /// failover targets and the hosts at home tell; nil when these contradict each other.
  init?(cluster: String, _ targets: [String: TargetMachines], homeServes: Bool, folder: String) {
    self.init(cluster: cluster)
    var found: Set<String> = homeServes ? [Self.home] : []
    for (target, machines) in targets.sorted(by: { $0.key < $1.key }) {
      switch machines.stage {
      case .moving(let name):
        // At home it goes on from this snapshot only when it does not run there.
        guard !homeServes else { continue }
        let former = name.hasPrefix("back-") ? target : Self.home
        found.insert(former)
        stage = .moving
        destination = former == target ? Self.home : target
        self.target = target
        snapshot = Snapshot(
          name: name, folder: folder, saved: snapshotTime(in: name) ?? 0, from: former)
      case .drill: drill = target
      case .starting:
        destination = target
        self.target = target
      case .serving: found.insert(target)
      // Machines alone prove nothing: they may be those of a drill.
      case .returned, .idle, nil: break
      }
    }
    guard found.count <= 1 else { return nil }
    place = found.first ?? Self.home
  }
}
