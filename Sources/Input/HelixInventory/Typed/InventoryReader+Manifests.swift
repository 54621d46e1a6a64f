package import HelixModel
package import HelixSpec

extension InventoryReader {
  /// Builds the kustomizations in `manifests`, which `read` skips because they may download remote bases.
  ///
  /// A failed build is recorded in its phase.
  ///
  /// - Throws: the errors in the objects that were built.
  package static func buildManifests(
    in inventory: inout Inventory, reader: any SourceReader
  ) throws(Diagnostics) {
    guard inventory.cluster?.manifests?.unbuilt.isEmpty == false else { return }
    var files = ManifestFiles(reader: reader, buildsKustomizations: true)
    inventory.cluster?.readManifests(with: &files)
    inventory.warnings += inventory.cluster.flatMap(CiliumChecks.init)?.warnings ?? []
    try report(files, in: &inventory)
  }

  /// Builds the kustomizations in `upgrade.controller.manifests`.
  ///
  /// - Throws: the errors of the builds, and those in the objects.
  package static func buildControllerManifests(
    in inventory: inout Inventory, reader: any SourceReader
  ) throws(Diagnostics) {
    var files = ManifestFiles(reader: reader, buildsKustomizations: true)
    inventory.cluster?.readControllerManifests(with: &files)
    let errors = files.unbuilt.joined().compactMap(\.error)
    guard errors.isEmpty else { throw Diagnostics(errors) }
    try report(files, in: &inventory)
  }

  private static func report(
    _ files: ManifestFiles, in inventory: inout Inventory
  ) throws(Diagnostics) {
    let misplaced = inventory.cluster.map(SecretManifestReader.misplacedSecretProblems) ?? []
    let problems = (files.problems + misplaced).uniqued()
    guard problems.isEmpty else { throw Diagnostics(problems) }
    inventory.warnings = (inventory.warnings + files.warnings).uniqued()
  }
}

extension ClusterSpec {
  /// Reads the objects of every phase from its paths.
  mutating func readManifests(with files: inout ManifestFiles) {
    guard let phases = manifests?.phases else { return }
    for (index, objects) in files.read(phases.map(\.paths)).enumerated() {
      manifests?.phases[index].objects = objects
      manifests?.phases[index].unbuilt = files.unbuilt[index]
    }
  }

  /// Reads the objects of `upgrade.controller.manifests`.
  mutating func readControllerManifests(with files: inout ManifestFiles) {
    guard let directory = upgrade?.controller.manifests else { return }
    let emptyMessage: ManifestFiles.EmptyFolderMessage = (
      "upgrade.controller.manifests must contain the manifests that install the controller",
      "add system-upgrade-controller.yaml from the controller's release, or remove"
        + " upgrade.controller.manifests"
    )
    upgrade?.controller.objects = files.read([[directory]], emptyMessage: emptyMessage).first
  }
}
