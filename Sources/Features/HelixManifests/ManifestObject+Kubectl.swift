import HelixModel
import HelixSpec

extension ManifestObject {
  /// The display name, for example `Deployment shop/web`.
  var title: String { "\(kind) \(namespace.map { "\($0)/" } ?? "")\(name)" }

  /// The container images of a pod or a workload.
  var images: [String] {
    var spec = body["spec"]?.mapping
    for key in ["jobTemplate", "template"] { spec = spec?[key]?.mapping?["spec"]?.mapping ?? spec }
    return (spec?["containers"]?.list ?? []).compactMap { $0.mapping?["image"]?.text }.uniqued()
  }

  /// The `spec.targetNamespace` of a HelmChart or Flux object, where its workloads are installed.
  var targetNamespace: String? { body["spec"]?.mapping?["targetNamespace"]?.text }

  /// The kubectl library for a step that changes the object.
  var kubectl: ScriptLibrary { isSecret ? .secretKubectl : .kubectl }

  /// Defines `helix_on_object` and `helix_object_exists` for this object.
  var library: ScriptLibrary {
    ScriptLibrary(.object(objectStub: identityJSON))
  }

  /// The fields that identify the object to kubectl, as one line of JSON.
  var identityJSON: String {
    let quoted = { (text: String) in JSONText.write(.text(text)) }
    let namespaceField = namespace.map { #","namespace":\#(quoted($0))"# } ?? ""
    return #"{"apiVersion":\#(quoted(apiVersion)),"kind":\#(quoted(kind)),"#
      + #""metadata":{"name":\#(quoted(name))\#(namespaceField)}}"#
  }
}
