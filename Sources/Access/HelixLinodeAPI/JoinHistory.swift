internal import FoundationEssentials

/// Tracks which machines are known never to have joined the cluster, and so have no volumes.
///
/// A missing node does not prove that. A restored snapshot lacks both the nodes and the volumes of newer machines.
struct JoinHistory {
  /// The age in seconds up to which a machine cannot have booted, joined and lost its node in a restore.
  private static let newMachineAge = 300
  private var joinedIDs: Set<Int> = []
  private var neverJoinedIDs: Set<Int> = []
  private var lastUpdateTime = ContinuousClock.now

  func hasNeverJoined(_ machine: LinodeMachine) -> Bool {
    neverJoinedIDs.contains(machine.id) && !joinedIDs.contains(machine.id)
  }

  mutating func addCreatedMachine(_ id: Int) { neverJoinedIDs.insert(id) }

  mutating func update(_ machines: [LinodeMachine], nodeIDs: Set<String>) {
    // A machine may have joined while another server had the cluster-autoscaler leader.
    if ContinuousClock.now - lastUpdateTime > .seconds(120) { neverJoinedIDs = [] }
    lastUpdateTime = .now
    let now = Int(Date.now.timeIntervalSince1970)
    for machine in machines {
      if nodeIDs.contains(machine.providerID) {
        joinedIDs.insert(machine.id)
      } else if now - machine.created < Self.newMachineAge {
        neverJoinedIDs.insert(machine.id)
      }
    }
  }
}
