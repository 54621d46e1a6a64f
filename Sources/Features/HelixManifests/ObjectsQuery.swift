import HelixKubernetes
import HelixModel

/// Reads the records and any number of objects with three kubectl calls; see query-objects.sh.
enum ObjectsQuery {
  /// Returns the object's tab-separated input line for `script`.
  ///
  /// query-objects.sh documents the columns.
  static func line(_ object: ClusterObject) -> String {
    let manifest = object.manifest
    let rollout = object.rollout.flatMap { $0.check.detectsUnfinished ? $0 : nil }
    let substitute = StrategySwitch(for: manifest).map {
      JSONText.write(.mapping($0.rollingUpdateManifest))
    }
    let key: String = manifest.mayBeHandedOver ? "once:\(AppliedObjects.key(of: manifest))" : "-"
    return [
      object.options.forcesConflicts ? "--force-conflicts" : "-",
      #"kind "\#(manifest.kind)" in version "\#(manifest.apiVersion)""#,
      manifest.namespace.map { #"namespaces "\#($0)""# } ?? "-",
      rollout?.subjectKey ?? "-", rollout?.check.rawValue ?? "-",
      rollout?.subject.identityJSON ?? "-",
      oneLine(object.json), substitute.map(oneLine) ?? "", key,
    ].joined(separator: "\t")
  }

  static func oneLine(_ json: String) -> String {
    json.split(separator: "\n").map { $0.drop { $0 == " " } }.joined()
  }

  static let script: Script = .queryObjects

}
