import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Gives restored DaemonSet pods the node affinity of their templates.
///
/// A backed-up pod has only the affinity to its former node, and the primary site may be down. A first Restore
/// therefore creates the DaemonSets without pods, so that their templates can be read.
extension NamespaceRestore {
  static let daemonSetRestorePrefix = "\(VeleroObjects.restorePrefix)daemonsets-"

  /// Returns the phase that restores only the DaemonSets; nil if the namespaces are being restored already.
  package func daemonSetsPhase(at time: Int) -> PhaseChange? {
    guard existingRestore == nil else { return nil }
    let name = ObjectName(
      namespace: backup.namespace, name: "\(Self.daemonSetRestorePrefix)\(time)")
    let resource = PausableObject.Kind.daemonSet.type
    let patches = [
      set("/spec/template/spec/nodeSelector", [VeleroRestore.label: "none"]),
      set("/metadata/finalizers", []),
    ]
    let rules = settings.namespaces.map { rule(resource, in: $0, patches) }
    return PhaseChange(
      type: "namespaces", title: "read the DaemonSets of Velero backup \(backup.name)",
      host: objects.api.host, reason: "their restored pods need the node affinity of the templates",
      instructions: creations(of: name, rules, including: [.text(resource)]) + waits(for: name))
  }

  /// The instructions that delete the DaemonSets of the first Restore, because Velero skips existing objects.
  var daemonSetDeletions: [Instruction] {
    objects.velero.restores.map(\.name.name).filter { $0.hasPrefix(Self.daemonSetRestorePrefix) }
      .map {
        objects.api.run(
          ["delete", "daemonsets.apps", "-A", "-l", "velero.io/restore-name=\($0)"],
          titled: "delete the DaemonSets of Restore \($0)")
      }
  }

  /// The rules that unpin all DaemonSet pods, and then apply the node affinity of each template.
  var daemonPodRules: [ManifestValue] {
    let affinities = objects.pausableObjects.compactMap { owner -> ManifestValue? in
      guard owner.kind == .daemonSet, settings.namespaces.contains(owner.name.namespace),
        let affinity = owner.nodeAffinity
      else { return nil }
      // A generated name has up to 58 characters of its prefix (k8s.io/apiserver pkg/storage/names/generate.go).
      let prefix = regexEscaped(String("\(owner.name.name)-".prefix(58)))
      return daemonPodRule(
        in: owner.name.namespace, matching: "^\(prefix)[a-z0-9]{5}$", affinity: affinity)
    }
    return settings.namespaces.map { daemonPodRule(in: $0) } + affinities
  }
}
