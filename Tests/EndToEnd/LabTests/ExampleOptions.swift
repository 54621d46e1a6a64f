import TestSupport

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

  /// The whole example in a long run; otherwise without the virtual IP and the manifests.
  ///
  /// The health checks of the virtual IP take much of a lab's processor time, and other default tests cover both.
  static let wholeOnlyInLongRun =
    isLongRun ? ExampleOptions() : ExampleOptions(endpoint: .loadBalancer, apps: false)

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
