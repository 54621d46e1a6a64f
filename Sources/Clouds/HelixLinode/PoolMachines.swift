import HelixCluster
import HelixLinodeAPI
import HelixModel
import HelixPlan

/// The machines of all pools of a cluster, read from Linode with one query.
struct PoolMachines: Sendable, Hashable {
  var machines: [LinodeMachine]
  /// The names of unrelated Linode machines, which new pool machines must not reuse.
  var otherNames: [String]

  /// Returns the machines that have the CA of these servers, or nil if no server has reported a CA.
  func machines(ofClusterOn servers: [HostName], _ observation: Observation) -> [LinodeMachine]? {
    let tags = servers.compactMap {
      observation.value(of: K3sHostState.fact, on: $0)?.clusterIdentity
    }
    .map(LinodeMachine.caHashPrefix)
    return tags.isEmpty ? nil : machines.filter { tags.contains($0.cluster) }
  }

  static func fact(cluster: String, pools: [String]) -> Fact<PoolMachines> {
    Fact<PoolMachines>(
      "linode-machines",
      command: Script(LinodeQuery.machines(cluster: cluster, pools: pools).description),
      parse: parse,
      summary: { all in
        all.machines.map { "\($0.name) \($0.status)" }.joined(separator: ", ")
      })
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> PoolMachines {
    let found = try JSONReader.read(answer.output).mapping
    let listed = found?["machines"]?.list
    let machines = (listed ?? []).compactMap { LinodeMachine($0) }
    guard let listed, machines.count == listed.count else {
      throw Diagnostic("cannot parse the list of Linode instances")
    }
    return PoolMachines(
      machines: machines, otherNames: (found?["otherNames"]?.list ?? []).compactMap(\.text))
  }
}

extension LinodeType {
  static func fact(_ type: String, region: String) -> Fact<LinodeType> {
    Fact<LinodeType>(
      "linode-type:\(type):\(region)",
      command: Script(LinodeQuery.type(type, region: region).description),
      parse: { (answer) throws(Diagnostic) in
        guard let found = LinodeType(try JSONReader.read(answer.output)) else {
          throw Diagnostic("cannot parse the details of Linode type \(type)")
        }
        return found
      }, summary: \.description)
  }
}
