import HelixCluster
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("plans that add a component to disable")
struct ComponentRemovalTests {
  private static let servers: [String] = ["master-1", "master-2", "master-3"]
  private static let chart = "manifest\nobject HelmChart kube-system/traefik-crd\n"
  private static let routes = chart + "crd ingressroutes.traefik.io 2 delete\ncomplete\n"
  private static let snapshot = "master-1/k3s-component-snapshot#save"

  /// Returns servers that disable nothing yet, and report `found` for every component.
  private func scenario(
    _ lines: String = "server-config disable [traefik]", found: String? = routes,
    servers: [String] = servers, profile: String = "server", installed: String = ""
  ) throws -> K3sScenario {
    var scenario = try K3sScenario(
      servers.map { "server \($0) \(profile)" }.joined(separator: "\n"), lines)
    for server in servers {
      scenario.answers["\(server)/k3s-config"] = """
        mode 600 root
        |node-name: \(server)
        |server: https://192.0.2.99:6443
        |token-file: /etc/rancher/k3s/token
        |\(installed)
        end

        """
      scenario.answers["\(server)/k3s-component"] = found
    }
    return scenario
  }

  private func removals(_ plan: Plan) -> [Change] {
    plan.changes.filter { $0.address.kind == "k3s-component" }
  }

  private func savesSnapshot(_ plan: Plan) -> Bool {
    plan.graph.steps.contains { $0.id.address.kind == "k3s-component-snapshot" }
  }

  @Test(
    "counts the deleted objects once, and saves a snapshot before any server restarts",
    arguments: ["", "turns before: true | after: true", "runs v1.29.0+k3s1\nupgrade ssh"])
  func traefik(extra: String) throws {
    var scenario = try scenario("server-config disable [traefik]\n\(extra)")
    scenario.answers["master-3/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state") + "newer /etc/rancher/k3s/token\n"
    let plan = try scenario.plan()
    #expect(plan.counts[.delete] == 1 && plan.refusals == [])
    let removal = try #require(removals(plan).first)
    #expect(
      removal.disruption?.hasSuffix(
        "deletes 1 CRD and 2 custom resources, and a rollback does not bring them back") == true)
    #expect(removal.fields.last?.note == "2 ingressroutes.traefik.io")
    #expect(try plan.runs("master-1/k3s-service#restart", after: "master-3/k3s-service#restart"))
    for server in Self.servers {
      #expect(try plan.runs("\(server)/k3s-service#restart", after: Self.snapshot))
    }
    #expect(try plan.runs("\(removal.steps[0])", after: "master-1/k3s-service#restart"))
    if extra.contains("upgrade") {
      #expect(try plan.runs(Self.snapshot, after: "cluster/snapshot#save"))
    }
  }

  @Test(
    "an unattended run restarts no server with a setting that deletes claims, or may do so",
    arguments: [(chart + "claim shop/db\ncomplete\n", true), (chart, true), (routes, false)])
  func unattended(found: String, isDeferred: Bool) throws {
    let plan = try scenario(found: found).plan(approval: .unattended)
    #expect(plan.lossesWithoutConsent.isEmpty != isDeferred)
    #expect(plan.pendingChanges.isEmpty == isDeferred, "\(plan.pendingChanges.map(\.address))")
  }

  @Test(
    "finds the new entries in every spelling",
    arguments: [
      ("server-config disable traefik", ["master-1/traefik"]),
      ("config disable coredns, traefik", ["master-1/traefik"]),
      ("server-config disable+ [traefik,runtimes]", ["master-1/runtimes", "master-1/traefik"]),
      (
        "server-config disable coredns\nhost-config master-2 disable+ traefik", ["master-2/traefik"]
      ),
      ("host-config master-3 disable [traefik]", ["master-3/traefik"]),
      ("server-config disable [coredns]\nconfig kubelet-arg [max-pods=9]", []),
    ] as [(String, [String])])
  func spellings(lines: String, expected: [String]) throws {
    let plan = try scenario(lines, installed: "disable: [coredns]").plan()
    #expect(removals(plan).map { "\($0.address.scope.name)/\($0.address.name)" } == expected)
  }

  @Test(
    "saves a snapshot only if a user's objects may be deleted",
    arguments: [
      ("traefik", chart + "crd a.traefik.io 0 delete\ncomplete", true, false),
      ("traefik", chart + "crd a.k8s.io 1 keep\ncomplete", true, true),
      ("traefik", chart + "claim kube-system/acme\ncomplete", true, true),
      ("traefik", "manifest\ncomplete", false, false),
      ("traefik", "", true, true),
      ("gateway-api-crd", "", true, true),
      ("coredns", "manifest\nobject Service kube-system/kube-dns\ncomplete", true, false),
      ("local-storage", "", true, false), ("metrics-server", "", true, false),
      ("runtimes", "", true, false), ("servicelb", "", true, false),
      ("shop", "manifest\nobject Namespace shop\ncomplete", true, true),
      ("shop", "manifest", true, true), ("shop", "", false, false),
    ] as [(String, String, Bool, Bool)])
  func snapshotRule(component: String, found: String, isNamed: Bool, isSaved: Bool) throws {
    let plan = try scenario("config disable \(component)", found: found, servers: ["master-1"])
      .plan()
    #expect(removals(plan).map(\.address.name) == (isNamed ? [component] : []))
    #expect(savesSnapshot(plan) == isSaved && plan.restartedHosts == ["master-1"])
  }

  /// The scenario throws if the plan asks for a fact that has no answer.
  @Test("reads no objects for a new cluster, a new server or an unchanged list")
  func noRequest() throws {
    #expect(try removals(scenario(found: nil, profile: "fresh").plan()).isEmpty)
    let grown = try scenario(
      "config disable traefik\nserver master-4 fresh", found: nil, installed: "disable: traefik")
    #expect(try removals(grown.plan()).isEmpty)
  }

  @Test(
    "names a removal that is already in the host's config only if k3s restarts",
    arguments: [true, false])
  func pendingRestart(isPending: Bool) throws {
    var scenario = try scenario(
      "config disable traefik\nnode master-1 ready voter args=[\"server\"]", servers: ["master-1"],
      installed: "disable: traefik")
    scenario.answers["master-1/k3s-state"] =
      try K3sScenario.profile("server", "k3s-state")
      + (isPending ? "newer /etc/rancher/k3s/config.yaml\n" : "")
    let plan = try scenario.plan()
    #expect(removals(plan).count == (isPending ? 1 : 0) && savesSnapshot(plan) == isPending)
  }

  @Test(
    "has nothing left to delete only if another server has deleted the Addon",
    arguments: [
      ("no-addon", "traefik", false), ("no-addon", "coredns", true), ("", "traefik", true),
    ])
  func partialRollout(found: String, disabled: String, isSaved: Bool) throws {
    let node = #"node master-1 ready voter args=["server","--disable","\#(disabled)"]"#
    var scenario = try scenario("config disable traefik\n\(node)", found: "manifest\n\(found)\n")
    scenario.answers["master-1/k3s-component"] = "complete\n"
    let plan = try scenario.plan()
    #expect(removals(plan).isEmpty != isSaved && savesSnapshot(plan) == isSaved)
    #expect(plan.restartedHosts.contains("master-2"))
  }

  @Test("copies SQLite before the restart, and not while a hook uses the API")
  func sqlite() throws {
    var scenario = try scenario(
      "config disable traefik\nnode master-1 ready\nturns before: true", servers: ["master-1"])
    scenario.answers["master-1/k3s-state"] = try K3sScenario.profile("server", "k3s-state")
      .replacing("datastore etcd", with: "datastore sqlite")
      .replacing("etcd healthy", with: "etcd absent")
    let plan = try scenario.plan()
    #expect(try plan.requireStep(Self.snapshot).title == "save a SQLite snapshot on master-1")
    let hook = try #require(plan.graph.steps.first { $0.title.hasPrefix("mark the after hook") })
    #expect(try plan.runs("\(hook.id)", after: Self.snapshot))
    #expect(try plan.runs("master-1/k3s-service#restart", after: Self.snapshot))
  }

  @Test("refuses to start a stopped cluster if that may delete a user's objects")
  func stoppedCluster() throws {
    func plan(_ component: String) throws -> Plan {
      try scenario("config disable \(component)", found: "manifest", profile: "stopped-server")
        .plan()
    }
    let refused = try plan("traefik")
    #expect(
      refused.refusals.map(\.summary)
        == ["cannot disable traefik while no server of helix is responding"])
    #expect(!refused.graph.steps.contains { $0.id.address.kind == "k3s-service" })
    #expect(try plan("coredns").refusals == [] && removals(plan("coredns")).count == 1)
  }
}
