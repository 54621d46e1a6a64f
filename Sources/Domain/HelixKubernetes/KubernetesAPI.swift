package import HelixModel
package import HelixPlan

/// Builds instructions that call a cluster's API with kubectl, on a server or on this machine.
package struct KubernetesAPI: Sendable {
  package let host: HostName
  /// The library that defines `helix_kubectl`.
  package let kubectl: ScriptLibrary

  package init(server: HostName) {
    host = server
    kubectl = .kubectl
  }

  package init(host: HostName, kubectl: ScriptLibrary) {
    self.host = host
    self.kubectl = kubectl
  }

  /// Returns a script that runs kubectl.
  package func script(_ arguments: [String]) -> String {
    renderScript("\(kubectl)\nhelix_kubectl \(arguments.map(shellQuoted).joined(separator: " "))")
  }

  package func run(_ arguments: [String], titled title: String) -> Instruction {
    .run(titled: title, script(arguments))
  }

  /// Returns the instruction that creates or updates an object.
  package func apply(_ object: ManifestValue, titled title: String) -> Instruction {
    .feed(
      StdinScript(
        title, script: script(["apply", "--server-side", "--force-conflicts", "-f", "-"]),
        input: TemplateText(object.json)))
  }
}

extension ManifestValue {
  /// The value as JSON on one line.
  package var json: String {
    JSONText.write(node(at: SourceLocation(file: ""))).unicodeScalars.split(separator: "\n")
      .map { String(String.UnicodeScalarView($0.drop { $0 == " " })) }.joined()
  }
}
