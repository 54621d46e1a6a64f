package import HelixModel
package import HelixPlan

/// The settings of a running Cilium that depend on the network of its site.
///
/// The keys and their Helm values are from cilium/cilium install/kubernetes/cilium/templates: cilium-configmap.yaml
/// and cilium-agent/daemonset.yaml.
package struct CiliumSettings: Sendable {
  private enum ConfigColumn: String, ObjectColumn {
    static let table = "cilium-config"
    static let kinds = ["ConfigMap"]

    case routingMode = ".data.routing-mode"
    /// The routing mode before Cilium 1.14.
    case tunnel = ".data.tunnel"
    case chainingMode = ".data.cni-chaining-mode"
    case wireGuard = ".data.enable-wireguard"
    case ipsec = ".data.enable-ipsec"
    case skipsUnreachable = ".data.direct-routing-skip-unreachable"
    case loadBalancerMode = ".data.bpf-lb-mode"
    case skipsConntrack = ".data.install-no-conntrack-iptables-rules"
    case masquerades = ".data.enable-ipv4-masquerade"
    case nativeNetwork = ".data.ipv4-native-routing-cidr"
    case devices = ".data.devices"
    case routingDevice = ".data.direct-routing-device"
    case masqueradeDevices = ".data.egress-masquerade-interfaces"
    case datapathMode = ".data.datapath-mode"
    case apiURLs = ".data.k8s-api-server-urls"
    case perServiceDSR = ".data.bpf-lb-mode-annotation"
    case ipv4BigTCP = ".data.enable-ipv4-big-tcp"
    case ipv6BigTCP = ".data.enable-ipv6-big-tcp"
    case mtu = ".data.mtu"
  }

  private enum AgentColumn: String, ObjectColumn {
    static let table = "cilium-agent"
    static let kinds = ["DaemonSet"]

    case apiHost =
      #".spec.template.spec.containers[0].env[?(@.name=="KUBERNETES_SERVICE_HOST")].value"#
  }

  /// The value of `k8sServiceHost`, or nil if it is unset.
  package let apiHost: String?
  /// The values of `k8s.apiServerURLs`.
  package let apiURLs: [String]
  /// Whether Cilium leaves the routing of pod addresses to the nodes' network.
  package let usesNativeRouting: Bool
  /// Whether pod traffic is encrypted, which can hide the pod addresses from the network.
  package let isEncrypted: Bool
  package let usesNetkit: Bool
  /// Whether pods get the lowest MTU of the node's interfaces (cilium/cilium pkg/mtu/manager.go).
  package let detectsMTU: Bool
  /// The interface names and patterns of each Helm value that selects interfaces.
  package let devices: [(value: String, names: [String])]
  /// The Helm values that switch this installation to tunnel mode, separated by commas.
  package let tunnelValues: String

  /// Defines `helix_list_cilium`.
  package static let library = ScriptLibrary(
    .ciliumSettings(
      ciliumTemplate: ObjectRow<ConfigColumn>.template + ObjectRow<AgentColumn>.template))

  /// The settings as a server reads them; nil if Cilium is not installed, or the API does not respond.
  package static let fact = Fact<CiliumSettings?>(
    "cilium-settings",
    command: "\(library)\nhelix_served && helix_list_cilium",
    parse: { (answer) throws(Diagnostic) in CiliumSettings(answer.output) },
    summary: { $0?.usesNativeRouting == true ? "native routing" : "" })

  /// Parses the output of `helix_list_cilium`; returns nil if it has no agent with a readable configuration.
  package init?(_ output: String) {
    guard let agents = try? ObjectRow<AgentColumn>.all(in: output), let agent = agents.first,
      let configs = try? ObjectRow<ConfigColumn>.all(in: output),
      let config = configs.first(where: { $0.name.namespace == agent.name.namespace })
    else { return nil }
    apiHost = agent.words(.apiHost).last
    apiURLs = config.words(.apiURLs)
    // With chaining, another plugin routes the traffic.
    let routes: Bool = ["", "none", "portmap"].contains(config[.chainingMode])
    let isNative: Bool = config[.routingMode] == "native" || config[.tunnel] == "disabled"
    usesNativeRouting = routes && isNative
    isEncrypted = config[.wireGuard] == "true" || config[.ipsec] == "true"
    usesNetkit = config[.datapathMode].hasPrefix("netkit")
    detectsMTU = routes && ["", "0"].contains(config[.mtu])
    devices = [
      ("devices", Self.names(config[.devices])),
      ("nodePort.directRoutingDevice", Self.names(config[.routingDevice])),
      ("egressMasqueradeInterfaces", Self.names(config[.masqueradeDevices])),
    ]
    tunnelValues = Self.valuesForTunnel(config).joined(separator: ", ")
  }

  private static func names(_ list: String) -> [String] {
    list.replacing(",", with: " ").split(separator: " ").map(String.init)
  }

  /// Returns the values for tunnel mode.
  ///
  /// With a VXLAN tunnel, the agent exits if direct routes, DSR, BIG TCP or the conntrack bypass are enabled
  /// (cilium/cilium daemon/cmd/daemon_main.go and kube_proxy_replacement.go; pkg/datapath/linux/bigtcp).
  private static func valuesForTunnel(_ config: ObjectRow<ConfigColumn>) -> [String] {
    var values: [String] = [
      config[.tunnel] == "disabled" ? "tunnel=vxlan" : "routingMode=tunnel",
      "autoDirectNodeRoutes=false",
    ]
    if config[.skipsUnreachable] == "true" { values.append("directRoutingSkipUnreachable=false") }
    if ["dsr", "hybrid"].contains(config[.loadBalancerMode]) {
      values.append("loadBalancer.mode=snat")
    }
    if config[.perServiceDSR] == "true" { values.append("bpf.lbModeAnnotation=false") }
    if config[.ipv4BigTCP] == "true" { values.append("enableIPv4BIGTCP=false") }
    if config[.ipv6BigTCP] == "true" { values.append("enableIPv6BIGTCP=false") }
    if config[.skipsConntrack] == "true" { values.append("installNoConntrackIptablesRules=false") }
    // Another site's network cannot route replies to pod addresses.
    if config[.masquerades] == "false" { values.append("enableIPv4Masquerade=true") }
    if !config[.nativeNetwork].isEmpty { values.append(#"ipv4NativeRoutingCIDR="""#) }
    return values
  }
}
