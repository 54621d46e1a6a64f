@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the objects of a disabled component")
struct ComponentObjectsTests {
  private static let manifests = "var/lib/rancher/k3s/server/manifests"

  @Test("an API that fails or returns no list is not taken for an empty one", arguments: [0, 1])
  func unreadableAPI(status: Int) throws {
    let server = try FakeKubectl { _ in
      "#!/bin/sh\necho '{\"kind\":\"List\"} List' >&2; exit \(status)\n"
    }
    try server.host.write("", to: "\(Self.manifests)/traefik.yaml")
    let found = try server.ask(ComponentObjects.fact(of: "traefik"))
    #expect(found.hasManifest && !found.isComplete && !found.lacksAddon)
    #expect(try !server.ask(ComponentObjects.fact(of: "servicelb")).isComplete)
  }

  @Test("reports a manifest without an Addon", arguments: ["sh", "busybox sh"])
  func missingAddon(shell: String) throws {
    let server = try FakeKubectl { _ in
      "#!/bin/sh\ncase $* in *addons*) echo List ;; *) echo ok ;; esac\n"
    }
    try server.host.write("", to: "\(Self.manifests)/traefik.yaml")
    let found = try server.ask(ComponentObjects.fact(of: "traefik"), in: shell)
    #expect(found.lacksAddon && !found.isComplete)
  }

  @Test("selects manifests by name and by directory, as k3s does", arguments: ["sh", "busybox sh"])
  func selection(shell: String) throws {
    let host = try ShellHost()
    let selected: [String] = ["a/shop.JSON", "shop.yaml", "shop/b/c.yml"]
    for file in selected + ["a/shop/d.yaml", "shop.old.yaml", "shop.yaml.skip", "shops.yaml"] {
      try host.write("", to: "\(Self.manifests)/\(file)")
    }
    let result = try host.run(
      script: renderScript(
        "\(ComponentObjects.manifests(of: "shop"))\nhelix_component_manifests -L"), in: shell)
    #expect(
      result.output.split(separator: "\n").map(String.init).sorted()
        == selected.map { host.path("\(Self.manifests)/\($0)") })
  }

  /// Returns the metadata that k3s adds to an object of a manifest.
  private func owned(_ name: String, by addon: String) -> String {
    """
    metadata: { name: \(name), labels: { objectset.rio.cattle.io/hash: a },
      annotations: { objectset.rio.cattle.io/owner-name: \(addon),
        objectset.rio.cattle.io/owner-gvk: 'k3s.cattle.io/v1, Kind=Addon' } }
    """
  }

  private func deploy(_ file: String, types: String, _ objects: [String], to api: RealAPI) throws {
    try api.server.host.write("", to: "\(Self.manifests)/\(file).yaml")
    let addon = """
      { apiVersion: k3s.cattle.io/v1, kind: Addon,
        metadata: { name: \(file.split(separator: "/").last ?? ""), annotations: { addon.k3s.cattle.io/gvks: '\(types)' } } }
      """
    try create([addon] + objects, in: api)
  }

  private func create(_ objects: [String], in api: RealAPI) throws {
    try api.kubectl("create -f -", input: objects.map { "---\n\($0)\n" }.joined())
  }

  @Test(
    "lists a chart's CRDs with the number of their objects on a real API server", RealAPI.required,
    .long, arguments: RealAPI.versions)
  func chart(version: String) throws {
    let api = try RealAPI(version)
    let (name, group) = (api.namespace, "\(api.namespace).example.org")
    try api.createCRD("Addon", "addons", "k3s.cattle.io")
    try api.createCRD("Route", "routes", group)
    try api.createCRD("Route", "routes", "other.\(group)")
    try api.createCRD("Filter", "filters", group)
    try api.createCRD("Gate", "gates", group)
    try api.createCRD("HelmChart", "helmcharts", "charts.\(group)")
    let release = "meta.helm.sh/release-namespace=\(name) meta.helm.sh/release-name"
    try api.kubectl("annotate crd routes.\(group) filters.\(group) gates.\(group) \(release)=crds")
    try api.kubectl("annotate crd routes.other.\(group) \(release)=other")
    try api.kubectl("annotate crd gates.\(group) helm.sh/resource-policy=keep")
    let chart = "apiVersion: charts.\(group)/v1, kind: HelmChart"
    try deploy(
      name, types: "charts.\(group)/v1, Kind=HelmChart",
      ["{ \(chart), \(owned("crds", by: name)) }", "{ \(chart), \(owned("other", by: "other")) }"],
      to: api)
    try create(
      [
        ("Route", "a", group), ("Route", "b", group), ("Gate", "a", group),
        ("Route", "c", "other.\(group)"),
      ]
      .map { "{ apiVersion: \($0.2)/v1, kind: \($0.0), metadata: { name: \($0.1) } }" }, in: api)

    let fact = ComponentObjects.fact(of: name)
    for shell in ["sh", "busybox sh"] {
      let found = try api.server.ask(fact, in: shell)
      #expect(found.isComplete && found.objects == ["HelmChart \(name)/crds"])
      #expect(
        found.deletedTypes.map { "\($0.objectCount) \($0.name)" }
          == ["0 filters.\(group)", "2 routes.\(group)"])
      #expect(found.keptTypes.map { "\($0.objectCount) \($0.name)" } == ["1 gates.\(group)"])
    }
    try api.kubectl("delete helmcharts.charts.\(group) crds")
    let gone = try api.server.ask(fact)
    #expect(gone.isComplete && gone.objects == [])
    try api.kubectl("delete addons.k3s.cattle.io \(name)")
    #expect(try !api.server.ask(fact).isComplete, "k3s would find the objects without the Addon")
    try api.server.host.write("", to: "\(Self.manifests)/\(name).yaml.skip")
    #expect(try api.server.ask(fact).isComplete)
  }

  @Test(
    "lists a directory's objects, a Namespace's claims and ServiceLB's DaemonSets on a real API server",
    RealAPI.required, .long, arguments: RealAPI.versions)
  func directory(version: String) throws {
    let api = try RealAPI(version)
    let name = api.namespace
    try api.createCRD("Addon", "addons", "k3s.cattle.io")
    let pods = """
      spec: { selector: { matchLabels: { a: b } },
        template: { metadata: { labels: { a: b } }, spec: { containers: [{ name: a, image: a }] } } }
      """
    let daemonSet = "apiVersion: apps/v1, kind: DaemonSet"
    try deploy(
      "shop/\(name)-a", types: "/v1, Kind=Namespace;apps/v1, Kind=DaemonSet",
      [
        "{ apiVersion: v1, kind: Namespace, \(owned("\(name)-shop", by: "\(name)-a")) }",
        "{ \(daemonSet), \(owned("web", by: "\(name)-a")), \(pods) }",
        "{ \(daemonSet), metadata: { name: svclb, labels: { svccontroller.k3s.cattle.io/nodeselector: 'false' } }, \(pods) }",
      ], to: api)
    try deploy(
      "shop/\(name)-b", types: "/v1, Kind=ConfigMap",
      ["{ apiVersion: v1, kind: ConfigMap, \(owned("web", by: "\(name)-b")) }"], to: api)
    let claim = """
      ---
      { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: db, namespace: \(name)-shop },
        spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } }
      """
    let created = try api.server.perform(
      "printf '%s\\n' \(shellQuoted(claim)) | /usr/local/bin/k3s kubectl create -f -")
    try #require(created.status == 0, "\(created.all)")

    let found = try api.server.ask(ComponentObjects.fact(of: "shop"))
    #expect(
      found.objects == ["ConfigMap \(name)/web", "DaemonSet \(name)/web", "Namespace \(name)-shop"])
    #expect(found.isComplete && found.claims == ["\(name)-shop/db"])
    let serviceLB = try api.server.ask(ComponentObjects.fact(of: "servicelb"))
    #expect(serviceLB.objects == ["DaemonSet \(name)/svclb"])
    let absent = try api.server.ask(ComponentObjects.fact(of: "coredns"))
    #expect(absent.isComplete && !absent.hasManifest && absent.objects == [])
  }
}
