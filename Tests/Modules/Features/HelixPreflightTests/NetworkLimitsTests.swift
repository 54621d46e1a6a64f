import Foundation
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the limits of network sizes, compared with real Kubernetes", RealAPI.required)
struct NetworkLimitsTests {
  private func isFatal(_ settings: K3sStartup.Settings, _ version: String) throws -> Bool {
    let version = try #require(K3sVersion("v\(version)+k3s1"))
    return K3sStartup(settings, version: version).problems.contains(where: \.isFatal)
  }

  @Test("service-cidr is refused exactly if the API server rejects it", arguments: RealAPI.versions)
  func services(version: String) throws {
    let directory = try ControlPlane.directories(of: ["kubernetes-\(version)"])[0]
    let scratch = try ScratchFolder()
    for network in [
      "10.0.0.0/8", "10.64.0.0/11", "10.64.0.0/12", "10.43.0.0/29", "10.43.0.0/30",
      "fd00::/64", "fd00::/107", "fd00::/108", "fd00::/125", "fd00::/126",
      "10.43.0.0/16,fd00::/112", "10.43.0.0/16,fd00::/64", "10.43.0.0/16,10.44.0.0/16",
    ] {
      // Without --etcd-servers, the API server always exits, after it has listed all invalid flags.
      let result = try run(
        "\(directory)/kube-apiserver",
        ["--service-cluster-ip-range=\(network)", "--cert-dir=\(scratch.file("certificates"))"]
          + ["--advertise-address=\(network.hasPrefix("fd") ? "2001:db8::1" : "192.0.2.1")"])
      let isRejected = result.errors.contains(/service-cluster-ip-range|service IP range/)
      #expect(isRejected || result.errors.contains("--etcd-servers"), "\(result.all)")
      let settings: K3sStartup.Settings = ["service-cidr": [network], "cluster-dns": ["10.43.0.2"]]
      #expect(try isFatal(settings, version) == isRejected, "\(network): \(result.errors)")
    }
  }

  @Test(
    "cluster-cidr is refused exactly if the controller manager exits", arguments: RealAPI.versions)
  func pods(version: String) throws {
    // A control plane of its own has no Nodes to which the allocator would assign subnets.
    let controlPlane = try ControlPlane(version)
    let dual = "10.42.0.0/16,fd00::/56"
    for (network, argument) in [
      ("10.0.0.0/7", nil), ("10.42.0.0/24", nil), ("10.42.0.0/25", nil),
      ("10.42.0.0/25", "node-cidr-mask-size=26"), ("10.42.0.0/25", "node-cidr-mask-size-ipv4=26"),
      ("fd00::/47", nil), ("fd00::/48", nil), ("fd00::/64", nil), ("fd00::/96", nil),
      ("fd00::/96", "node-cidr-mask-size=112"), ("fd00::/56", "node-cidr-mask-size=80"),
      (dual, nil), (dual, "node-cidr-mask-size=24"), (dual, "node-cidr-mask-size-ipv6=80"),
      ("10.42.0.0/16,10.44.0.0/16", nil), ("10.42.0.0/16", "node-cidr-mask-size=many"),
      ("10.42.0.0/16", "node-cidr-mask-size-ipv6=64"),
    ] as [(String, String?)] {
      let script = """
        "$@" >controller.log 2>&1 &
        until grep -q 'Starting range CIDR allocator' controller.log; do
          kill -0 $! 2>/dev/null || { cat controller.log; exit 1; }
          sleep 0.1
        done
        kill -KILL $!
        rm controller.log
        """
      let result = try run(
        "sh",
        ["-c", script, "sh", "./run", "kube-controller-manager", "--kubeconfig=kubeconfig"]
          + ["--secure-port=0", "--leader-elect=false", "--controllers=nodeipam"]
          + ["--allocate-node-cidrs", "--cluster-cidr=\(network)"]
          + (argument.map { ["--\($0)"] } ?? []), in: URL(filePath: controlPlane.directory))
      let settings: K3sStartup.Settings = [
        "cluster-cidr": [network], "kube-controller-manager-arg": argument.map { [$0] } ?? [],
      ]
      #expect(
        try isFatal(settings, version) == (result.status != 0),
        "\(network) \(argument ?? ""): \(result.output.suffix(400))")
    }
  }
}
