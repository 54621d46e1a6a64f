package import HelixKubernetes
package import HelixModel
import HelixPlan
package import HelixSpec

/// The directories that the local-path provisioner would reuse for the new claims, although they contain old files.
///
/// A `pathPattern` without `.PVName` gives every volume of a claim the same directory (rancher/local-path-provisioner
/// provisioner.go, `pathFromPattern`).
package struct ReusedDirectories {
  let paths: [String]
  private let suffix: String
  private let nodes: Set<String>

  package init(_ objects: ClusterObjects, _ restore: AWSSpec.Restore, now: Int) {
    let replaced = objects.volumes(for: restore)
    let claims = Set(replaced.map(\.claim))
    // Include the volumes of earlier moves, because each node can have its own base directory.
    let earlier = objects.storage.entries.map(\.volume).filter { claims.contains($0.claim) }
    let volumes = replaced.flatMap(\.volumes) + earlier
    paths = volumes.filter(\.hasReusedPath).compactMap(\.path).uniqued()
    suffix = ".helix-\(now)"
    nodes = objects.nodes
  }

  /// Returns the phase that renames the directories on a host; nil if there are none.
  package func renamePhase(on host: HostName) -> PhaseChange? {
    guard !paths.isEmpty else { return nil }
    return PhaseChange(
      type: "claims", title: "rename the old volume directories on \(host)", host: host,
      fields: paths.map { FieldChange($0, after: "\($0)\(suffix), if it exists") },
      reason: "the new volumes would get the same directories",
      instructions: paths.map {
        let (old, new) = (shellQuoted($0), shellQuoted($0 + suffix))
        return .run(titled: "rename the directory", "[ ! -e \(old) ] || mv -T -- \(old) \(new)")
      })
  }

  /// Returns the location of a replaced volume's data after the directories have been renamed.
  package func location(of volume: PersistentVolume) -> String {
    let isRenamed = paths.contains(volume.path ?? "") && nodes.contains(volume.node ?? "")
    return volume.dataLocation + (isRenamed ? ".helix-*" : "")
  }
}

extension PersistentVolume {
  /// Whether the claim's next volume on the same node would get this volume's directory.
  var hasReusedPath: Bool {
    isNodeBound && provisioner.contains("local-path") && path?.contains(name) == false
  }
}
