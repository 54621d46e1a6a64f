import HelixKubernetes
import HelixModel
import HelixSpec

extension ManifestObject {
  /// For people: `Deployment shop/web`.
  var title: String { "\(kind) \(namespace.map { "\($0)/" } ?? "")\(name)" }

  /// POSIX sh that asks a server's kubectl for this object.
  func asking(_ flags: String) -> String {
    "\(ScriptLibrary.kubectl)\n\(kubectl("get \(flags)"))"
  }

  /// A POSIX sh pipeline that runs `helix_kubectl` on this object.
  func kubectl(_ arguments: String) -> String {
    "printf '%s\\n' \(shellQuoted(stub)) | helix_kubectl \(arguments) -f -"
  }

  /// POSIX sh that sets `helix_found`, which is empty if the object does not exist.
  var lookup: String { "helix_found=$(\(kubectl("get --ignore-not-found -o name"))) || exit 1" }

  /// What kubectl needs to find it, in one line of JSON.
  var stub: String {
    let quoted = { (text: String) in JSONText.write(.text(text)) }
    let place = namespace.map { #","namespace":\#(quoted($0))"# } ?? ""
    return #"{"apiVersion":\#(quoted(apiVersion)),"kind":\#(quoted(kind)),"#
      + #""metadata":{"name":\#(quoted(name))\#(place)}}"#
  }
}
