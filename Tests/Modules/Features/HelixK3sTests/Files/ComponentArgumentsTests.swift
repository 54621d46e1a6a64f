import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("arguments of Kubernetes components")
struct ComponentArgumentsTests {
  private func componentArguments(_ lines: String, _ role: K3sNodeRole = .server) throws
    -> ComponentArguments
  {
    let cluster = try K3sCaseCluster(
      "\(lines)\nserver master-1 server\nserver master-2 server\nagent worker-1 agent")
    let k3s = try K3sCluster(
      try #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    let member = role == .server ? k3s.servers[0] : k3s.agents[0]
    return ComponentArguments(
      K3sNode(
        cluster: k3s, member: member, role: role, location: cluster.placeholderLocation,
        operation: .apply))
  }

  /// The contents of a fake k3s binary, with flag names concatenated as in a real Go binary.
  private static let fakeBinaryContents =
    "\u{0}eviction-max-pod-grace-periodmax-openmax-podsmaximum-dead-containerseviction-hardeviction-softnode-labels\u{0}--max-pods must"

  @Test(
    "reports a flag that is not in the unpacked k3s binary and suggests the closest match",
    arguments: [
      ("max-pods=80", [:]), ("max-podz=80", ["max-podz": "max-pods"]),
      ("--eviction-hrad=x", ["eviction-hrad": "eviction-hard"]),
      ("node-lables=a=b", ["node-lables": "node-labels"]), ("quite-other=1", ["quite-other": ""]),
      ("max-pod=80", ["max-pod": "max-pods"]), ("pod-grace=1", ["pod-grace": ""]),
      // The running k3s already accepts this flag.
      ("known-before=2", [:]),
    ])
  func unknownFlag(_ argument: String, _ expected: [String: String]) throws {
    let host = try ShellHost()
    try host.write(Self.fakeBinaryContents, to: "var/lib/rancher/k3s/data/current/bin/k3s")
    try host.write("kubelet-arg:\n  - known-before=1\n", to: "etc/rancher/k3s/config.yaml")
    let arguments = try componentArguments("config kubelet-arg [\(argument)]")
    let found = try host.ask(#require(arguments.unknownFlagsFact))
    #expect(found == expected)
    let warning = arguments.warning(found)
    #expect((warning == nil) == expected.isEmpty)
    if let suggestion = expected.values.first, !suggestion.isEmpty {
      #expect(
        warning?.remedy
          == "did you mean \(suggestion)? correct it in cluster.yaml or the host's k3s_config")
    }
    // A host without k3s has no binary to search.
    #expect(try ShellHost().ask(#require(arguments.unknownFlagsFact)).isEmpty)
  }

  @Test(
    "allows a service account issuer change only if servers still accept each other's tokens",
    arguments: [
      ("https://a", "https://b", false), ("https://a", "https://a,https://b", true),
      ("https://a,https://b", "https://b,https://a", true),
      ("https://b,https://a", "https://b", true),
      ("https://a,https://b", "https://b", false),
      ("", "https://kubernetes.default.svc.cluster.local", true),
      ("", "https://b", false),
    ])
  func issuers(_ before: String, _ after: String, _ isAllowed: Bool) throws {
    func list(_ texts: String) -> [String] {
      texts.split(separator: ",").map { "service-account-issuer=\($0)" }
    }
    let arguments = try componentArguments(
      "server-config kube-apiserver-arg [\(list(after).joined(separator: ","))]")
    let refusal = try arguments.unsafeRollingChangeError(
      from: K3sSettings(["kube-apiserver-arg": .list(list(before))]), PlainFingerprints())
    #expect((refusal == nil) == isAllowed, "\(String(describing: refusal))")
  }

  @Test("refuses to change encryption-provider-config and warns about a new cpu-manager-policy")
  func encryptionConfigAndCPUPolicy() throws {
    let encrypted = try componentArguments(
      "server-config kube-apiserver-arg [encryption-provider-config=/etc/keys.yaml]")
    #expect(
      try encrypted.unsafeRollingChangeError(from: K3sSettings(), PlainFingerprints())?.remedy?
        .text.contains(
          "encrypt-data") == true)
    let pinned = try componentArguments("config kubelet-arg [cpu-manager-policy=static]", .agent)
    #expect(try pinned.unsafeRollingChangeError(from: K3sSettings(), PlainFingerprints()) == nil)
    #expect(
      try pinned.warnings(from: K3sSettings(), PlainFingerprints()).first?.remedy?.text.contains(
        "cpu_manager_state") == true)
    let same = K3sSettings(["kubelet-arg": .list(["cpu-manager-policy=static"])])
    #expect(try pinned.warnings(from: same, PlainFingerprints()).isEmpty)
  }
}
