package import HelixModel
package import HelixPlan
package import HelixSpec

extension ClusterState {
  /// Returns the settings that the servers with data have in their files, or have started with.
  package func installedServerSettings(_ observation: Observation) -> [K3sSettings] {
    serversWithData.flatMap { (server: K3sCluster.Member) -> [K3sSettings] in
      let files: EffectiveSettings? = EffectiveSettings(of: server.host, .server, in: observation)
      return [files?.all, K3sSettings(nodeArguments: nodes[server.nodeName]?.arguments)].compactMap(
        \.self)
    }
  }
}

extension EffectiveSettings {
  /// Returns nil if the run has not read the host's files, or they cannot be parsed.
  package init?(of host: HostName, _ role: K3sNodeRole, in observation: Observation) {
    guard let config = observation.value(of: InstalledConfig.fact, on: host),
      let unit = observation.value(of: InstalledUnit.fact(role), on: host)
    else { return nil }
    self.init(config, unit, role)
  }
}
