internal import HelixModel
import HelixSpec
internal import HelixYAML

/// Detects a HelmChart for Cilium that cannot work with the cluster's k3s settings.
struct CiliumChecks {
  /// The API address that k3s provides on every node (cilium/cilium#19038).
  private static let localAPI = "k8sServiceHost: 127.0.0.1 and k8sServicePort: 6444"

  private let k3s: K3sSpec
  private let objects: [ManifestObject]
  private let chart: ManifestObject
  /// The specs of the chart's HelmChartConfig and of the chart, in order of precedence.
  private let specs: [Mapping]

  /// Returns nil if the manifests have no such chart, or if some of their objects are unknown.
  init?(_ cluster: ClusterSpec) {
    guard let manifests = cluster.manifests, manifests.unbuilt.isEmpty else { return nil }
    let helmObjects = manifests.objects.filter { $0.group == "helm.cattle.io" }
    guard let chart = helmObjects.first(where: Self.installsCilium) else { return nil }
    let configs = helmObjects.filter {
      $0.kind == "HelmChartConfig" && $0.namespace == chart.namespace && $0.name == chart.name
    }
    k3s = cluster.k3s
    objects = manifests.objects
    self.chart = chart
    specs = (configs + [chart]).compactMap { $0.body["spec"]?.mapping }
  }

  var warnings: [Diagnostic] {
    // Values in Secrets cannot be read here.
    guard specs.allSatisfy({ $0["valuesSecrets"] == nil }) else { return [] }
    var found = [flannelWarning]
    if serverSetting("disable-kube-proxy") == "true" { found += [apiWarning, kubeVIPWarning] }
    return found.compactMap(\.self)
  }

  private var flannelWarning: Diagnostic? {
    guard serverSetting("flannel-backend") != "none", value("cni.chainingMode") ?? "none" == "none"
    else { return nil }
    return Diagnostic(
      "the manifests install Cilium, but flannel is enabled",
      reason: "two CNI plugins would configure the pod network",
      remedy: "remove the chart; or, for a new cluster, set flannel-backend: none and"
        + " disable-network-policy: true in k3s.server-config",
      at: chart.location, severity: .warning)
  }

  /// The requirements are from https://docs.cilium.io/en/stable/network/kubernetes/kubeproxy-free/.
  private var apiWarning: Diagnostic? {
    let host = value("k8sServiceHost")
    let hasAddress = host == "auto" || host != nil && value("k8sServicePort") != nil
    let hasAlternative = ["k8sServiceHostRef.name", "k8s.apiServerURLs"].contains {
      value($0) != nil
    }
    let replacesProxy = !["false", "disabled"].contains(value("kubeProxyReplacement") ?? "false")
    if replacesProxy, hasAddress || hasAlternative { return nil }
    return Diagnostic(
      "Cilium is not configured to run without kube-proxy",
      reason: "with disable-kube-proxy, Cilium must route Services, and needs a direct API address",
      remedy: "set kubeProxyReplacement: true, \(Self.localAPI) in the chart's values",
      at: chart.location, severity: .warning)
  }

  /// The deadlock of kube-vip/kube-vip#721.
  private var kubeVIPWarning: Diagnostic? {
    guard let endpoint = k3s.endpoint?.value, !k3s.usesVirtualIP,
      value("k8sServiceHost") == endpoint,
      objects.contains(where: Self.isKubeVIPUsingService)
    else { return nil }
    return Diagnostic(
      "Cilium and kube-vip wait for each other",
      reason:
        "Cilium reaches the API through \(endpoint), and kube-vip needs Cilium to reach the API"
        + " before it assigns that address",
      remedy: "set \(Self.localAPI) in the chart's values", at: chart.location, severity: .warning)
  }

  private static func installsCilium(_ object: ManifestObject) -> Bool {
    object.body["spec"]?.mapping?["chart"]?.text?.split(separator: "/").last == "cilium"
  }

  /// Returns whether the object is a kube-vip DaemonSet that reaches the API through the `kubernetes` Service.
  ///
  /// kube-vip prefers a mounted kubeconfig (kube-vip/kube-vip pkg/manager/manager.go).
  private static func isKubeVIPUsingService(_ object: ManifestObject) -> Bool {
    guard object.kind == "DaemonSet" else { return false }
    let containers = node(at: "spec.template.spec.containers", in: object.body)?.list ?? []
    return containers.compactMap(\.mapping).contains { container in
      let variables = (container["env"]?.list ?? []).compactMap { $0.mapping?["name"]?.text }
      return container["image"]?.text?.contains("kube-vip") == true
        && container["volumeMounts"] == nil && !variables.contains("KUBERNETES_SERVICE_HOST")
    }
  }

  private func serverSetting(_ key: String) -> String? {
    let layers = k3s.servers.compactMap { k3s.hostConfig[$0] } + [k3s.serverConfig, k3s.config]
    return layers.compactMap { Self.text(of: $0[key]) }.first
  }

  /// Returns the chart value at a dotted path; nil if it is unset or empty.
  private func value(_ path: String) -> String? {
    var nodes: [YAMLNode?] = specs.map { $0["set"]?.mapping?[path] }
    for spec in specs {
      let content = try? YAMLReader.readOne(spec["valuesContent"]?.text ?? "", file: "")
      nodes += [spec["values"], content].map { Self.node(at: path, in: $0?.mapping) }
    }
    return nodes.compactMap(Self.text).first.flatMap { $0.isEmpty ? nil : $0 }
  }

  /// Returns a scalar as text, with one spelling for each Boolean.
  private static func text(of node: YAMLNode?) -> String? {
    if case .bool(let flag)? = node?.value { "\(flag)" } else { node?.scalarText }
  }

  private static func node(at path: String, in mapping: Mapping?) -> YAMLNode? {
    let keys = path.split(separator: ".").map(String.init)
    return keys.dropFirst().reduce(mapping?[keys[0]]) { $0?.mapping?[$1] }
  }
}
