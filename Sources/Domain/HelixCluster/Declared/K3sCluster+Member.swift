package import HelixModel

extension K3sCluster {
  /// A server or an agent, with its addresses.
  package struct Member: Sendable, Hashable {
    package var host: HostName
    /// The DNS name or the IP address under which the operator reaches the machine.
    ///
    /// It is the inventory address, unless that is an SSH alias or a forwarded port.
    package var address: String
    /// The Kubernetes node name, which may differ from the host name.
    package var nodeName: String
    /// The inventory address, if it is not `address`.
    package var sshAddress: String?
    /// The declared `node-ip`, if the other nodes connect to it instead of `address`.
    var nodeIP: String?

    package init(host: HostName, address: String, nodeName: String? = nil) {
      self.host = host
      self.address = address
      self.nodeName = nodeName ?? host.rawValue.lowercased()
    }

    init(_ host: HostName, _ connection: Connection?, nodeName: String, settings: K3sSettings) {
      let written: String = connection?.address ?? host.rawValue
      let resolved: String = connection?.aliasTarget ?? written
      let declared: String? = settings["node-ip"]?.items.first.flatMap {
        IPAddress($0)?.bytes.contains { $0 != 0 } == true ? $0 : nil
      }
      self.init(
        host: host, address: isLoopback(resolved) ? declared ?? resolved : resolved,
        nodeName: nodeName)
      sshAddress = address == written ? nil : written
      // With these settings, nodes reach the API at another address (k3s pkg/cli/server/server.go, `AdvertiseIP`).
      let overrides: [String] = [
        "advertise-address", "node-external-ip", "vpn-auth", "vpn-auth-file",
      ]
      nodeIP = overrides.allSatisfy { settings[$0] == nil } ? declared : nil
    }

    /// The address through which other nodes join.
    package var joinAddress: String { nodeIP ?? address }

    package var place: Diagnostic.Place { .host(host, address: address) }
  }

  /// Returns the URL of a server for the operator.
  package func url(_ server: Member) -> String { url(at: server.address) }

  package func joinURL(_ server: Member) -> String { url(at: server.joinAddress) }

  /// Returns every URL with which a config or a kubeconfig may refer to a server.
  package func urls(of server: Member) -> [String] {
    [server.joinAddress, server.address, server.sshAddress].compactMap(\.self).uniqued().map(
      url(at:))
  }

  package func url(at address: String) -> String { "https://\(hostAndPort(address))" }
}
