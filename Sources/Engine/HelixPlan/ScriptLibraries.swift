package import HelixModel

/// The shell functions that the engine and the features share; each file documents its functions.
extension ScriptLibrary {
  package static let selinuxLabel = ScriptLibrary(
    "selinux-label.sh", PackageResources.selinux_label_sh)
  package static let atomicWrite = ScriptLibrary(
    "atomic-write.sh", PackageResources.atomic_write_sh)
}
