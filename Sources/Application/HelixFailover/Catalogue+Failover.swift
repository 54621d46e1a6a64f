package import HelixApp

extension Catalogue {
  /// Returns a copy of the catalogue with the failover role, resources and preflight check added.
  package func addingFailover() -> Catalogue {
    var catalogue = self
    catalogue.roles.append(AWSFailoverRole.self)
    catalogue.diagnoses.append(MachineGroup.diagnosis)
    catalogue.localHosts.insert(.aws)
    catalogue.nodeAddOns.append(SiteCheck.self)
    catalogue.preflights.append { inventory, secrets, observation in
      try await ClusterRecordFile(inventory, secrets)?
        .checkActiveSite(inventory.site, seen: observation.flatMap(SeenGeneration.highest)) ?? []
    }
    return catalogue
  }
}

extension SiteCheck: NodeAddOn {}
