import HelixAWS
package import HelixApp
import HelixClusterRecord
import HelixModel
import HelixPlan
import HelixSpec

extension Catalogue {
  /// Returns a copy of the catalogue with the failover role, resources and preflight check added.
  package func addingFailover() -> Catalogue {
    var catalogue = self
    catalogue.roles.append(AWSFailoverRole.self)
    catalogue.diagnoses.append(MachineGroup.diagnosis)
    catalogue.causes += [AWSCommand.deniedCause, .hiddenKubectlError]
    catalogue.localHosts.insert(.aws)
    catalogue.nodeAddOns.append(SiteCheck.self)
    catalogue.cloudResources.append { inventory, cluster in
      let regions =
        (inventory.aws?.targets.map(\.region) ?? []) + [inventory.aws?.region].compactMap(\.self)
      return regions.map(\.value).uniqued().map { region in
        let stacks = StackUsage.fact(cluster: cluster, region: region)
        return (.aws, stacks.map { $0.filter(\.isOwned).map { "the stack \($0.name)" } })
      }
    }
    catalogue.preflights.append { inventory, secrets, observation in
      try await ClusterRecordFile(inventory, secrets)?
        .checkActiveSite(inventory.site, seen: observation.flatMap(SeenGeneration.highest)) ?? []
    }
    return catalogue
  }
}

extension SiteCheck: NodeAddOn {}

extension ReportedCause {
  fileprivate static let hiddenKubectlError = ReportedCause("hidden-kubectl-error") { words, _ in
    "to see the error, pipe the decrypted file to kubectl apply --server-side --dry-run=server -f -"
      + " for the EKS cluster; to decrypt it: \(.view(words.joined(separator: " ")))"
  }
}
