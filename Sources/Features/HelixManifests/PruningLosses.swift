import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The volumes and objects that are affected when an object is deleted.
struct PruningLosses: Sendable, Hashable {
  enum Cause: Sendable {
    case claimDeleted
    /// A controller decides whether the claim is deleted.
    case claimMayBeDeleted
    /// The claim remains, but the workload that replaces its user may create another.
    case claimMayBeStranded
    /// The deleted object appears to belong to the volume's storage provider, such as Longhorn.
    case storageRemoved
  }

  struct Volume: Sendable, Hashable {
    var entry: ClusterVolumes.Entry
    var cause: Cause

    fileprivate var dataLoss: DataLoss {
      let isRetained = entry.volume.reclaimPolicy == "Retain"
      return DataLoss(
        of: entry.title, cause != .claimDeleted ? .atRisk : isRetained ? .stranded : .deleted)
    }

    fileprivate func effect(adding details: [String]) -> String {
      let volume = entry.volume
      let isRetained = volume.reclaimPolicy == "Retain"
      let verb: String =
        switch cause {
        case .claimDeleted: isRetained ? "keeps" : "deletes"
        case .claimMayBeDeleted: isRetained ? "keeps" : "can delete"
        case .claimMayBeStranded: "can strand"
        case .storageRemoved: "can delete"
        }
      let details = ["volume \(volume.name)", "reclaim policy \(volume.reclaimPolicy)"] + details
      return "\(verb) the data of \(entry.title) (\(details.joined(separator: ", ")))"
    }
  }

  private static let maxListedContents: Int = 10

  var volumes: [Volume] = []
  /// Whether the object may own claims, and the volumes could not be listed.
  var mayAffectUnlistedVolumes = false
  /// The HelmCharts, workloads and Secrets of a namespace, as `TYPE/NAME`.
  var contents: [String] = []

  /// A description of what happens to each volume's data.
  ///
  /// Unlike `contents`, this list is always shown in full.
  var volumeEffects: [String] {
    mayAffectUnlistedVolumes
      ? ["may affect volumes that could not be listed"]
      : volumes.map { $0.effect(adding: [$0.entry.backupDescription]) }
  }

  var dataLosses: [DataLoss] {
    mayAffectUnlistedVolumes ? [.unlistedVolumes] : volumes.map(\.dataLoss)
  }

  /// The effects on each volume, without backup ages.
  ///
  /// The ages change constantly, so including them would make every saved plan stale.
  var volumeSummaries: [String] { volumes.map { $0.effect(adding: []) } }

  func description(ofNamespace name: String) -> String {
    var text = "also deletes everything in namespace \(name)"
    if !contents.isEmpty {
      text += ", including " + contents.prefix(Self.maxListedContents).joined(separator: ", ")
    }
    if contents.count > Self.maxListedContents {
      text += " and \(contents.count - Self.maxListedContents) more"
    }
    return text
  }
}

extension PruningLosses {
  /// Finds the PersistentVolumeClaims that are deleted with an object; `all` is nil if the API did not list them.
  init(of object: ManifestObject, containing contents: [String] = [], _ all: ClusterVolumes?) {
    self.contents = contents
    guard let all else {
      mayAffectUnlistedVolumes = object.mayOwnClaims
      return
    }
    volumes = all.entries.filter { !$0.volume.isReleased }.compactMap { entry in
      if object.deletes(entry) { return Volume(entry: entry, cause: .claimDeleted) }
      if object.isPart(of: entry.storage) { return Volume(entry: entry, cause: .storageRemoved) }
      // A HelmChart in a namespace may have installed its release in another one.
      let hasChart: Bool =
        entry.owners.helmRelease.map { contents.contains("helmchart.helm.cattle.io/\($0)") } == true
      return hasChart || object.mayDelete(entry)
        ? Volume(entry: entry, cause: .claimMayBeDeleted) : nil
    }
  }
}

extension ManifestObject {
  private var objectName: ObjectName { ObjectName(namespace: namespace ?? "", name: name) }

  /// Whether the kind is not one of the built-in kinds whose deletion leaves all claims in place.
  fileprivate var mayOwnClaims: Bool {
    let owners = ["Namespace", "PersistentVolume", "PersistentVolumeClaim", "StatefulSet"]
    let builtIn = [
      "", "apps", "autoscaling", "batch", "networking.k8s.io", "policy",
      "rbac.authorization.k8s.io",
    ]
    return owners.contains(kind) || !builtIn.contains(group)
  }

  fileprivate func deletes(_ entry: ClusterVolumes.Entry) -> Bool {
    let claim = entry.volume.claim
    switch (group, kind) {
    case ("", "Namespace"): return claim.namespace == name
    case ("", "PersistentVolumeClaim"): return claim == objectName
    default:
      // The owner of a claim is in the same namespace, or is cluster-scoped.
      return [nil, claim.namespace].contains(namespace)
        && entry.owners.references.contains { ($0.group, $0.kind, $0.name) == (group, kind, name) }
    }
  }

  /// Returns whether the object's name suggests that it installs or defines replicated storage.
  fileprivate func isPart(of storage: VolumeStorage) -> Bool {
    guard case .replicated(let product) = storage else { return false }
    if product == "Ceph", group == "ceph.rook.io" { return true }
    let installers = [
      "Namespace", "CustomResourceDefinition", "HelmChart", "HelmRelease", "Kustomization",
      "ResourceSet",
    ]
    let otherNames = ["Ceph": "rook", "Mayastor": "openebs"]
    let words = name.split { $0 == "-" || $0 == "." }.map(String.init)
    return installers.contains(kind)
      && words.contains { $0 == product.lowercased() || $0 == otherNames[product] }
  }

  fileprivate func mayDelete(_ entry: ClusterVolumes.Entry) -> Bool {
    let owners = entry.owners
    return switch (group, kind) {
    case ("", "PersistentVolume"): entry.volume.name == name
    // A Flux object in the namespace may have applied a claim in another one.
    case ("", "Namespace"):
      [owners.fluxHelmRelease, owners.fluxKustomization, owners.fluxResourceSet].contains {
        $0?.namespace == name
      }
    // Deleting these CRDs deletes their objects, whose controllers then uninstall what they have applied.
    case (_, "CustomResourceDefinition") where name == "helmcharts.helm.cattle.io":
      owners.helmRelease != nil
    case (_, "CustomResourceDefinition") where name == "helmreleases.helm.toolkit.fluxcd.io":
      owners.fluxHelmRelease != nil
    case (_, "CustomResourceDefinition") where name == "kustomizations.kustomize.toolkit.fluxcd.io":
      owners.fluxKustomization != nil
    case (_, "CustomResourceDefinition") where name == "resourcesets.fluxcd.controlplane.io":
      owners.fluxResourceSet != nil
    // The name of a CRD is the plural of its kind, a dot and its group.
    case ("apiextensions.k8s.io", "CustomResourceDefinition"):
      owners.references.contains {
        $0.group == name.split(separator: ".").dropFirst().joined(separator: ".")
      }
    // The Helm release is named after the HelmChart. The release's namespace is not recorded.
    case ("helm.cattle.io", "HelmChart"): owners.helmRelease == name
    case ("helm.toolkit.fluxcd.io", "HelmRelease"):
      // Flux prefixes the release name with `targetNamespace`, if that is set.
      owners.fluxHelmRelease == objectName
        || [name, "\(entry.volume.claim.namespace)-\(name)"].contains(owners.helmRelease)
    case ("kustomize.toolkit.fluxcd.io", "Kustomization"): owners.fluxKustomization == objectName
    case ("fluxcd.controlplane.io", "ResourceSet"): owners.fluxResourceSet == objectName
    default: false
    }
  }
}
