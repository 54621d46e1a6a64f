import Foundation
import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Plans and applies the kubeconfig with real shell scripts, and reads the result with kubectl.
@Suite("the local kubeconfig")
struct KubeconfigTests {
  private let host: ShellHost
  private let folder: ScratchFolder
  private var path: String { folder.file("config") }
  private static let address = "https://192.0.2.10:6443"

  init() throws {
    host = try ShellHost()
    folder = try ScratchFolder()
    try host.write(Self.kubeconfigText(named: "default"), to: "etc/rancher/k3s/k3s.yaml")
  }

  /// Returns a kubeconfig in the layout of `WriteClientKubeConfig` in k3s's pkg/clientaccess/kubeconfig.go.
  private static func kubeconfigText(
    named name: String, server: String = "https://127.0.0.1:6443", ca: String = "b3Vycw==",
    key: String = "a2V5"
  ) -> String {
    """
    apiVersion: v1
    clusters:
    - cluster:
        certificate-authority-data: \(ca)
        server: \(server)
      name: \(name)
    contexts:
    - context:
        cluster: \(name)
        user: \(name)
      name: \(name)
    current-context: \(name)
    kind: Config
    users:
    - name: \(name)
      user:
        client-key-data: \(key)

    """
  }

  private func planKubeconfig(merge: Bool = true) throws -> (Change, Plan) {
    let cluster = try K3sCaseCluster(
      """
      endpoint 192.0.2.10
      config kubelet-arg [image-gc-high-threshold=55]
      server-config disable [traefik,servicelb]
      server-config secrets-encryption true
      server master-1 server
      kubeconfig \(path) \(merge ? "merge" : "")
      """)
    let rewrite = KubeconfigRewrite(server: Self.address, name: "helix")
    let answers = [
      "k3s-kubeconfig": try host.askRaw(KubeconfigContent.serverFact(rewrite)).1,
      "kubeconfig": try host.askRaw(KubeconfigContent.localFact(at: path, name: "helix")).1,
    ]
    let plan = try planCluster(
      cluster, cluster.observation { _, fact in answers[fact.rawValue] })
    let change = try #require(plan.changes.first { $0.address.kind == "kubeconfig" })
    try #require(change.status == .planned, "\(plan.refusals)")
    return (change, plan)
  }

  /// Applies the plan with the real executor, and returns its warnings.
  ///
  /// Also asserts that planning again finds no change.
  @discardableResult
  private func apply(merge: Bool = true) async throws -> [String] {
    let (change, plan) = try planKubeconfig(merge: merge)
    #expect(change.action != .none)
    // Steps of other resources must not run, because only /etc is relocated.
    try #require(plan.graph.steps.allSatisfy { $0.id.address == change.address })
    let shell = ServerShell(root: host.root.path, directory: "/etc/")
    let runner = LocalTaskRunner(name: shell.host, remote: shell)
    await runner.apply(plan)
    #expect(try planKubeconfig(merge: merge).0.action == .none)
    return plan.warnings.map(\.summary).filter { $0.contains(path) }
  }

  @discardableResult
  private func kubectl(_ arguments: String...) throws -> String {
    let result = try run("/usr/bin/env", ["kubectl", "config", "--kubeconfig", path] + arguments)
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  private func currentNamespace() throws -> String {
    try kubectl("view", "-o", #"jsonpath={.contexts[?(@.name=="helix")].context.namespace}"#)
  }

  private var backups: [String] { folder.files(below: "").filter { $0 != "config" } }

  @Test(
    "warns and backs up the kubeconfig before replacing another cluster's entry of the same name",
    arguments: [
      kubeconfigText(named: "helix", server: "https://192.0.2.8:6443", ca: "b3RoZXI="),
      """
      kind: Config
      clusters: [{ name: helix, cluster: { server: "https://192.0.2.8:6443" } }]
      users: [{ name: helix, user: { token: the-only-copy } }]
      """,
      #"{"kind":"Config","users":[{"name":"helix","user":{"token":"the-only-copy"}}]}"#,
      // The file also contains the managed cluster, under the name "copy".
      """
      kind: Config
      clusters:
        - name: copy
          cluster: { server: "\(address)", certificate-authority-data: b3Vycw== }
        - name: helix
          cluster:
            server: https://192.0.2.8:6443
      """,
    ])
  func backsUpConflictingCluster(existing: String) async throws {
    try folder.write(existing, to: "config")
    #expect(try await apply().count == 1)
    let backup = try #require(backups.first)
    #expect(folder.text(of: backup) == existing)
    #expect(try folder.mode(of: backup) == 0o600)
  }

  @Test("with merge off, backs up a kubeconfig that contains another cluster of the same name")
  func backsUpWithoutMerge() async throws {
    try folder.write(
      Self.kubeconfigText(named: "helix", server: "https://192.0.2.8:6443", ca: "b3RoZXI="),
      to: "config")
    #expect(try await apply(merge: false).count == 1)
    #expect(backups.count == 1)
  }

  @Test(
    "makes no backup when updating the same cluster's entry or adding a new entry",
    arguments: [
      kubeconfigText(named: "helix", server: "https://192.0.2.8:6443"),
      kubeconfigText(named: "helix", server: address, ca: "b3RoZXI="),
      kubeconfigText(named: "other", server: "https://192.0.2.8:6443", ca: "b3RoZXI="),
    ])
  func sameCluster(existing: String) async throws {
    try folder.write(existing, to: "config")
    #expect(try await apply() == [])
    #expect(backups == [])
  }

  @Test(
    "ignores the context's namespace when comparing, and preserves it on update", .needsKubectl,
    arguments: [true, false])
  func keepsNamespace(merge: Bool) async throws {
    try await apply(merge: merge)
    try kubectl("set-context", "helix", "--namespace", "media")
    #expect(try planKubeconfig(merge: merge).0.action == .none)
    try host.write(
      Self.kubeconfigText(named: "default", key: "bmV3"), to: "etc/rancher/k3s/k3s.yaml")
    #expect(try await apply(merge: merge) == [])
    #expect(try currentNamespace() == "media")
  }

  @Test("plans no change for a symbolic link to a current kubeconfig")
  func symbolicLink() async throws {
    try await apply()
    try FileManager.default.moveItem(atPath: path, toPath: folder.file("target"))
    try FileManager.default.createSymbolicLink(atPath: path, withDestinationPath: "target")
    #expect(try planKubeconfig().0.action == .none)
  }

  @Test(
    "writes the cluster's entries even if the file has a copy under another name",
    arguments: ["helix", "other"])
  func copyUnderAnotherName(otherCluster: String) async throws {
    let existing = try KubeconfigMerger().merge(
      Self.kubeconfigText(named: "default", server: Self.address),
      into: Self.kubeconfigText(
        named: otherCluster, server: "https://192.0.2.8:6443", ca: "b3RoZXI="))
    try folder.write(existing, to: "config")
    try await apply()
    #expect(backups.count == (otherCluster == "helix" ? 1 : 0))
  }

  @Test("a merge keeps the fields that the user has added, but no other credentials")
  func ownFields() throws {
    let merged = try KubeconfigMerger().merge(
      Self.kubeconfigText(named: "helix", server: Self.address),
      into: """
        kind: Config
        clusters: [{ name: helix, cluster: { server: old, proxy-url: "socks5://a:1", insecure-skip-tls-verify: true } }]
        users: [{ name: helix, user: { as: viewer, token: old } }]
        """)
    #expect(merged.contains("socks5://a:1") && merged.contains("as: viewer"), "\(merged)")
    #expect(!merged.contains(": old") && !merged.contains("insecure"), "\(merged)")
  }

  @Test("plans no change for an equivalent kubeconfig in JSON", .needsKubectl)
  func json() async throws {
    try await apply()
    try folder.write(try kubectl("view", "--raw", "-o", "json"), to: "config")
    #expect(try planKubeconfig().0.action == .none)
  }

  @Test("names the kubeconfig entries after the cluster even if write-kubeconfig-name is set")
  func replacesCustomEntryName() async throws {
    try host.write(Self.kubeconfigText(named: "site-a"), to: "etc/rancher/k3s/k3s.yaml")
    try await apply(merge: false)
    #expect(folder.text(of: "config") == Self.kubeconfigText(named: "helix", server: Self.address))
  }
}
