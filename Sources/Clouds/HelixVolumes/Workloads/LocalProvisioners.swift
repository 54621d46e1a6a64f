import HelixKubernetes
import HelixModel

/// Identifies the provisioners of node-bound volumes, without which a replaced claim would never bind.
extension ClusterObjects {
  private static let localProvisionerImages = [
    "local-path-provisioner", "localpv", "openebs/lvm-driver", "openebs/zfs-driver", "topolvm",
  ]

  /// Returns whether a workload is a well-known local provisioner, or provisions for a CSI driver of node-bound volumes.
  ///
  /// A CSI controller shares an image with its node plugin, whose socket is in a directory named after the driver. If
  /// that image also serves another driver, the controller could reach production's storage, and does not count.
  package func isLocalProvisioner(_ workload: PausableObject) -> Bool {
    if workload.usesImage(among: Self.localProvisionerImages) { return true }
    guard workload.usesImage(among: ["csi-provisioner"]) else { return false }
    let drivers = Set(persistentVolumes.filter(\.isNodeBound).map(\.provisioner))
    func isLocalPlugin(_ plugin: PausableObject) -> Bool {
      plugin.hostPaths.contains { path in
        drivers.contains { "\(path)/".contains("/plugins/\($0)/") }
      }
    }
    return isLocalPlugin(workload)
      || workload.images.contains { image in
        // Unrelated drivers share the sidecars of Kubernetes.
        guard !image.contains("sig-storage"), !image.contains("csi-provisioner") else {
          return false
        }
        let plugins = pausableObjects.filter { $0.kind == .daemonSet && $0.images.contains(image) }
        return !plugins.isEmpty && plugins.allSatisfy(isLocalPlugin)
      }
  }
}
