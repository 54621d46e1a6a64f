import HelixModel

// MARK: - The Service network

extension K3sStartup {
  /// The problems of `service-cidr`.
  ///
  /// The limits are those of `validateClusterIPFlags` (Kubernetes pkg/controlplane/apiserver/options and
  /// cmd/kube-apiserver/app/options, v1.28 to v1.37) and `ServiceIPRange`. Since v1.34, only the ServiceCIDR allocator is
  /// used, which has no IPv4 limit and handles at most a /64 (`NewIPAllocator`).
  var serviceProblems: [SettingProblem] {
    let key = "service-cidr"
    // Feature gates can select that allocator in earlier versions.
    let mayOverrideLimit = values("kube-apiserver-arg").contains { item in
      ["MultiCIDRServiceAllocator", "DisableAllocatorDualWrite", "service-cluster-ip-range"]
        .contains { item?.contains($0) != false }
    }
    return familyProblems(of: key)
      + networks(key).enumerated().compactMap { index, network in
        let bits = network.base.bytes.count * 8
        let widest = version.minor < 34 ? bits - 20 : bits == 32 ? 0 : 64
        if network.length < widest, !mayOverrideLimit {
          return SettingProblem(
            key, "\(key) \(network) is too large",
            reason: "the API server of Kubernetes 1.\(version.minor) would "
              + (version.minor < 34 ? "exit" : "give no Service an address"),
            remedy: "use a prefix length of at least /\(widest)", isFatal: true)
        }
        // Without `cluster-dns`, k3s takes the tenth address of each network (pkg/cli/server/server.go).
        let narrowest = isSet("cluster-dns") ? bits - 3 : bits - 4
        guard network.length > narrowest, index == 0 || !isSet("cluster-dns") else { return nil }
        return SettingProblem(
          key, "\(key) \(network) is too small",
          reason: "k3s would exit, because the API and cluster DNS need addresses in it",
          remedy: "use a prefix length of at most /\(narrowest), such as /\(bits - 16)",
          isFatal: true)
      }
  }

  private func networks(_ key: String) -> [CIDR] { items(key).compactMap { CIDR($0) } }

  private func familyProblems(of key: String) -> [SettingProblem] {
    let families = networks(key).map(\.base.family)
    guard families.uniqued() != families else { return [] }
    return [
      SettingProblem(
        key, "\(key) has several networks of one IP family",
        reason: "Kubernetes accepts one network of each family, so k3s would exit",
        remedy: "use one larger network", isFatal: true)
    ]
  }
}

// MARK: - The pod network

extension K3sStartup {
  package static let controllerArguments = "kube-controller-manager-arg"

  /// A pod network, from which the controller manager gives each node one subnet.
  private struct PodNetwork {
    let range: CIDR
    let subnetLength: Int
    /// The name of the argument that sets `subnetLength`.
    let argument: String
  }

  private func controllerArgument(_ name: String) -> String? {
    argument(name, in: "kube-controller-arg", Self.controllerArguments)
  }

  /// The pod networks; empty if the controller manager allocates no subnets, or its arguments are not known.
  ///
  /// See `setNodeCIDRMaskSizes` in Kubernetes cmd/kube-controller-manager/app/core.go.
  private var podNetworks: [PodNetwork] {
    guard controllerArgument("allocate-node-cidrs")?.lowercased() != "false",
      controllerArgument("cluster-cidr") == nil,
      controllerArgument("controllers")?.contains(#/-node-?ipam/#) != true,
      !["cluster-cidr", "kube-controller-arg", Self.controllerArguments].flatMap(values).contains(
        nil)
    else { return [] }
    // The default network depends on the node's IP family; both defaults have 256 subnets.
    let standard = [CIDR("10.42.0.0/16")].compactMap(\.self)
    let ranges = isSet("cluster-cidr") ? networks("cluster-cidr") : standard
    return ranges.map { range in
      let byFamily = "node-cidr-mask-size-\(range.base.family.rawValue.lowercased())"
      let name =
        ranges.count == 1 && controllerArgument(byFamily) == nil ? "node-cidr-mask-size" : byFamily
      let length = controllerArgument(name).flatMap { UInt8($0) }.flatMap { $0 > 0 ? Int($0) : nil }
      return PodNetwork(
        range: range, subnetLength: length ?? (range.base.family == .ipv4 ? 24 : 64), argument: name
      )
    }
  }

  /// The problems with which the controller manager exits, even if another plugin allocates pod addresses.
  ///
  /// See pkg/controller/nodeipam/node_ipam_controller.go and `NewCIDRSet` in Kubernetes.
  var podProblems: [SettingProblem] {
    let key = "cluster-cidr"
    let networks = podNetworks
    let reason = "the controller manager would exit"
    if let problem = maskArgumentProblem(networks) { return [problem] }
    return familyProblems(of: key)
      + networks.compactMap { network in
        let (range, subnet) = (network.range, network.subnetLength)
        let alternative = "or change \(network.argument) in \(Self.controllerArguments)"
        if range.length > subnet {
          return SettingProblem(
            key, "\(key) \(range) is smaller than the /\(subnet) subnet of one node",
            reason: reason,
            remedy: "use a larger network, such as /\(max(subnet - 8, 0)), \(alternative)",
            isFatal: true)
        }
        guard range.base.family == .ipv6, subnet - range.length > 16 else { return nil }
        return SettingProblem(
          key, "\(key) \(range) is too large for /\(subnet) subnets", reason: reason,
          remedy: "use a prefix length of at least /\(subnet - 16), \(alternative)", isFatal: true)
      }
  }

  private func maskArgumentProblem(_ networks: [PodNetwork]) -> SettingProblem? {
    let usable = networks.map(\.argument)
    for name in ["node-cidr-mask-size", "node-cidr-mask-size-ipv4", "node-cidr-mask-size-ipv6"] {
      guard let value = controllerArgument(name), !networks.isEmpty else { continue }
      let isNumber = Int32(value) != nil
      // The family of the default network depends on the node.
      let fits = usable.contains(name) || !isSet("cluster-cidr") || value == "0"
      guard !isNumber || !fits else { continue }
      return SettingProblem(
        Self.controllerArguments,
        isNumber
          ? "\(name) does not fit cluster-cidr and the other mask sizes"
          : "\(name) is not a number",
        reason: "the controller manager would exit",
        remedy: "set only \(usable.joined(separator: " and ")), to a prefix length", isFatal: true)
    }
    return nil
  }

  /// Returns a problem if flannel lacks a pod subnet for some of `count` nodes, which `description` names.
  package func subnetShortage(for count: Int, _ description: String) -> SettingProblem? {
    guard usesFlannel else { return nil }
    for network in podNetworks {
      let bits = network.subnetLength - network.range.length
      guard (0..<32).contains(bits), count > 1 << bits else { continue }
      let needed = network.subnetLength - (Int.bitWidth - (count - 1).leadingZeroBitCount)
      return SettingProblem(
        "cluster-cidr",
        "cluster-cidr \(network.range) has pod subnets for only \(1 << bits) of \(description)",
        reason: "each node needs a /\(network.subnetLength), and runs no pods without one",
        remedy: "before the first apply, use a /\(needed) or a larger network, or raise"
          + " \(network.argument) in \(Self.controllerArguments); an existing cluster cannot grow"
          + " beyond its network", isFatal: false)
    }
    return nil
  }
}
