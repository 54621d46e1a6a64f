package import HelixApp
import HelixLinodeAPI

extension Catalogue {
  /// Returns a copy of the catalogue with Linode's pools and API added.
  package func addingLinode() -> Catalogue {
    var catalogue = self
    catalogue.roles += [LinodePoolRole.self, TailscaleCheckRole.self]
    catalogue.diagnoses.append(MachineLaunch.diagnosis)
    catalogue.cloudResources.append(LinodePoolRole.resources(in:ofCluster:))
    catalogue.cloudAPIs.append(LinodeClient.self)
    catalogue.pools = LinodePoolProvider()
    return catalogue
  }
}
