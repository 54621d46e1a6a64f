import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The machine IDs, the node addresses and the median clock offset of the cluster's hosts.
///
/// Facts are read directly from the observation, without recording dependencies. Otherwise every host would depend on
/// every other host's facts, and the plan would grow quadratically.
struct ClusterPeers: Sendable {
  var hostsByMachineID: [String: [HostName]] = [:]
  /// The hosts by their declared `node-ip`, or else by their inventory address.
  var hostsByAddress: [IPAddress: [HostName]] = [:]
  var medianClockOffset: Int?

  static func read(
    _ cluster: K3sCluster, _ facts: inout FactReader
  ) throws(Diagnostic) -> ClusterPeers {
    try facts.sharedView(ClusterPeers.self) { (facts) throws(Diagnostic) in
      ClusterPeers(cluster, facts.observation)
    }
  }

  private init(_ cluster: K3sCluster, _ observation: Observation) {
    var clocks: [ClockReading] = []
    for host in cluster.members.map(\.host) {
      if let machine = observation.value(of: MachineFacts.fact, on: host),
        !machine.machineID.isEmpty
      {
        hostsByMachineID[machine.machineID, default: []].append(host)
      }
      if let clock = observation.value(of: ClockReading.fact, on: host) {
        clocks.append(clock)
      }
    }
    for role in K3sNodeRole.allCases {
      for member in cluster.members(role) {
        let declared = cluster.inventorySettings(of: member.host, role)["node-ip"]?.items
        for address in (declared ?? [member.address]).compactMap({ IPAddress($0) }) {
          hostsByAddress[address, default: []].append(member.host)
        }
      }
    }
    medianClockOffset = ClockReading.medianOffset(of: clocks)
  }
}
