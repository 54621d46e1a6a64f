import HelixModel

/// The volumes and objects that are affected when a namespace or a volume claim is deleted.
struct PruningLosses: Sendable, Hashable {
  /// A PersistentVolume and its claim.
  struct Volume: Sendable, Hashable {
    var claim: String
    var name: String
    var reclaimPolicy: String
  }

  private static let maxListedContents: Int = 10

  var volumes: [Volume] = []
  /// The workloads and Secrets of a namespace, as `TYPE/NAME`.
  var contents: [String] = []

  /// A description of what happens to each volume's data.
  ///
  /// Unlike `contents`, this list is always shown in full.
  var volumeEffects: [String] {
    volumes.map { volume in
      let verb = volume.reclaimPolicy == "Retain" ? "keeps" : "deletes"
      return "\(verb) the data of claim \(volume.claim) (volume \(volume.name), reclaim policy"
        + " \(volume.reclaimPolicy))"
    }
  }

  func description(ofNamespace name: String) -> String {
    var text = "also deletes everything in namespace \(name)"
    if !contents.isEmpty {
      text += ", including " + contents.prefix(Self.maxListedContents).joined(separator: ", ")
    }
    if contents.count > Self.maxListedContents {
      text += " and \(contents.count - Self.maxListedContents) more"
    }
    return ([text] + volumeEffects).joined(separator: "; ")
  }
}
