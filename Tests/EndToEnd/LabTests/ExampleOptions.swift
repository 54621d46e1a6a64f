/// The ways in which a working copy differs from the example project.
struct ExampleOptions {
  enum Endpoint {
    /// A virtual IP that helix-infra provides.
    case virtualIP(String)
    /// An address that something else provides.
    case external(String)

    /// The lab's load balancer, which leads to any server that accepts connections.
    static let loadBalancer = external("10.77.0.10")

    var yaml: String {
      switch self {
      case .virtualIP(let address): "{ address: \(address) }"
      case .external(let address): address
      }
    }
  }

  /// The virtual IP of the example.
  static let virtualIP = "10.77.0.9"

  /// Replaces the example's virtual IP.
  var endpoint: Endpoint?
  var agentToken = true
  /// Whether to keep the manifests and the Secret for Flux.
  var apps = true
  var linode = false

  /// The options of `Tests/Lab/example`.
  var arguments: [String] {
    (endpoint.map { ["--endpoint", $0.yaml] } ?? []) + (agentToken ? [] : ["--no-agent-token"])
      + (apps ? [] : ["--no-apps"]) + (linode ? ["--linode"] : [])
  }
}
