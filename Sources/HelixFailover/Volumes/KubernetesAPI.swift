import HelixKubernetes
import HelixModel
import HelixPlan

/// Builds instructions that call a cluster's API with kubectl, on a server or on this machine.
struct KubernetesAPI: Sendable {
  let host: HostName
  /// The library that defines `helix_kubectl`.
  let kubectl: ScriptLibrary

  init(server: HostName) {
    host = server
    kubectl = .kubectl
  }

  init(host: HostName, kubectl: ScriptLibrary) {
    self.host = host
    self.kubectl = kubectl
  }

  /// Returns a script that runs kubectl.
  func script(_ arguments: [String]) -> String {
    "\(kubectl)\nhelix_kubectl \(arguments.map(shellQuoted).joined(separator: " "))"
  }

  func run(_ arguments: [String], titled title: String) -> Instruction {
    .run(titled: title, script(arguments))
  }

  /// Returns the instruction that creates or updates an object.
  func apply(_ object: ManifestValue, titled title: String) -> Instruction {
    .feed(
      StdinScript(
        title, script: script(["apply", "--server-side", "--force-conflicts", "-f", "-"]),
        input: TemplateText(object.json)))
  }
}

extension ManifestValue {
  /// The value as JSON on one line.
  var json: String {
    JSONText.write(node(at: SourceLocation(file: ""))).unicodeScalars.split(separator: "\n")
      .map { String(String.UnicodeScalarView($0.drop { $0 == " " })) }.joined()
  }
}
