import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("Manifests that cannot work")
struct ManifestChecksTests {
  private static let noProxy: String = "flannel-backend: none, disable-kube-proxy: yes"
  private static let values: String =
    "{ kubeProxyReplacement: true, k8sServiceHost: 10.0.0.10, k8sServicePort: 6443 }"

  /// Returns the warnings or the errors for a project with one manifest file.
  private func summaries(_ text: String, file: String = "a.yaml", config: String = "") -> [String] {
    let cluster = """
      cluster: home
      k3s:
        version: v1.29.1+k3s2
        servers: server
        token: { secret: k3s-token }
        endpoint: 10.0.0.10
        server-config: { \(config) }
      manifests: { files: ["\(file)"] }
      """
    let files = [
      "inventory/hosts.yaml": "server: { hosts: { server-1: } }", "inventory/cluster.yaml": cluster,
      file: text,
    ]
    do throws(Diagnostics) {
      return try InventoryReader.read(folder: "inventory", reader: MemoryReader(files: files))
        .warnings.map(\.summary)
    } catch { return error.all.map { "error: \($0.summary)" } }
  }

  private func helmObject(_ kind: String, _ spec: String) -> String {
    "---\napiVersion: helm.cattle.io/v1\nkind: \(kind)\nmetadata: { name: cni }\nspec: { \(spec) }\n"
  }

  private func chart(_ spec: String = "") -> String {
    helmObject("HelmChart", "chart: cilium, \(spec)")
  }

  @Test("warns about Jinja syntax only in a .j2 file")
  func template() {
    let text = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\ndata: { a: '{{ b }}' }\n"
    let summary = "the template a.j2 is not rendered"
    #expect(summaries(text) == [])
    #expect(summaries(text, file: "a.j2") == [summary])
    #expect(summaries("{% if a %}\n" + text, file: "a.j2").contains("error: \(summary)"))
  }

  @Test("rejects a URL")
  func url() {
    #expect(
      summaries("", file: "https://a.invalid/a.yaml") == ["error: a manifest path cannot be a URL"])
  }

  @Test("warns about Cilium with flannel, unless they are chained")
  func flannel() {
    #expect(summaries(chart()) == ["the manifests install Cilium, but flannel is enabled"])
    #expect(summaries(chart("values: { cni: { chainingMode: flannel } }")) == [])
    #expect(summaries(chart(), config: "flannel-backend: none") == [])
  }

  @Test("warns if Cilium lacks the values for a cluster without kube-proxy")
  func withoutProxy() {
    for key in ["kubeProxyReplacement", "k8sServiceHost", "k8sServicePort"] {
      let text = chart("set: \(Self.values.replacing(key, with: "other"))")
      #expect(
        summaries(text, config: Self.noProxy) == [
          "Cilium is not configured to run without kube-proxy"
        ])
    }
    let content = "valuesContent: '\(Self.values)'"
    for text in [
      chart(content), chart("set: \(Self.values)"), chart("valuesSecrets: [{ name: a }]"),
      chart() + helmObject("HelmChartConfig", content),
    ] {
      #expect(summaries(text, config: Self.noProxy) == [], "\(text)")
    }
  }

  @Test("warns if Cilium and kube-vip need each other to reach the API")
  func kubeVIP() {
    let text =
      chart("set: \(Self.values)") + """
        ---
        apiVersion: apps/v1
        kind: DaemonSet
        metadata: { name: vip }
        spec: { template: { spec: { containers: [{ image: kube-vip, env: [{ name: OTHER }] }] } } }
        """
    #expect(summaries(text, config: Self.noProxy) == ["Cilium and kube-vip wait for each other"])
    for (old, new) in [("10.0.0.10", "127.0.0.1"), ("OTHER", "KUBERNETES_SERVICE_HOST")] {
      #expect(summaries(text.replacing(old, with: new), config: Self.noProxy) == [])
    }
  }
}
