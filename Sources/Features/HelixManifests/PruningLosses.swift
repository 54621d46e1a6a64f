import HelixKubernetes
import HelixModel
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
  /// The workloads and Secrets of a namespace, as `TYPE/NAME`.
  var contents: [String] = []

  /// A description of what happens to each volume's data.
  ///
  /// Unlike `contents`, this list is always shown in full.
  var volumeEffects: [String] { volumes.map { $0.effect(adding: [$0.entry.backupDescription]) } }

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
  /// Finds the PersistentVolumeClaims that are deleted with an object.
  init(of object: ManifestObject, _ all: ClusterVolumes) {
    volumes = all.entries.filter { !$0.volume.isReleased }.compactMap { entry in
      if object.deletes(entry) { return Volume(entry: entry, cause: .claimDeleted) }
      if object.isPart(of: entry.storage) { return Volume(entry: entry, cause: .storageRemoved) }
      return object.mayDelete(entry) ? Volume(entry: entry, cause: .claimMayBeDeleted) : nil
    }
  }
}

extension ManifestObject {
  private var objectName: ObjectName { ObjectName(namespace: namespace ?? "", name: name) }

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
