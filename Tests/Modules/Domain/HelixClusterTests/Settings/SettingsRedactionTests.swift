import Foundation
@testable import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("secrets in the settings of a host")
struct SettingsRedactionTests {
  private static let config = K3sInstallation.config
  private static let tokenFileLine = "token-file: /etc/rancher/k3s/token\n"

  /// Returns the answers to the host's settings facts for a cluster with the given declarations.
  private func settingsFactsOutput(of adopted: K3sInstallation, declaring lines: String = "") throws
    -> String
  {
    let facts = try SettingsFacts(K3sScenario("server master-1 server", lines).redaction)
    let host = try adopted.makeHost()
    return try (facts.requests(.server) + [facts.registries]).map {
      $0.redacting(try host.run(.run(script: "\(FactPrelude.script)\n\($0.script)")).output)
    }.joined()
  }

  @Test(
    "redacts a secret that an older helix-infra wrote and the inventory no longer declares",
    arguments: [
      "client-id=canary", "client-id=canary's, canary", "client-id=a,b $canary", "v=7341",
      "--client-id=canary", "client-id=canary,b", "canary", "--audit-log-path=/canary",
      "listen-metrics-urls=http://a,http://canary", "--service-account-issuer=https://canary",
      "--encryption-provider-config=/canary", "feature-gates=canary,b", "--v=7341",
    ])
  func redactsLegacySecret(value: String) throws {
    let text = "kubelet-arg:\n  - '\(value)'\n  - removed=plain\n\(Self.tokenFileLine)"
    let report = try settingsFactsOutput(
      of: legacyInstallation(text, applied: text.replacing(value, with: "‹secret argument›")),
      declaring: "config kubelet-arg [client-id=b,v=2]")
    #expect(
      !report.contains("canary") && !report.contains("v=7341") && !report.contains("unreadable"),
      "\(report)")
    #expect(report.contains("removed=plain"), "\(report)")
  }

  @Test(
    "ordinary quoted arguments stay visible in a config file from an older helix-infra",
    arguments: [false, true])
  func showsLegacyPlainArguments(isFirstServer: Bool) throws {
    let arguments = "kubelet-arg:\n  - 'eviction-hard=a<5%'\n  - '--id=a,b'\n"
    let (named, server) = (
      "etcd-s3-secret-key: '‹secret s3›'\n\(arguments)", "server: https://a:6443\n"
    )
    let host = legacyInstallation(
      "etcd-s3-secret-key: 'canary'\n\(arguments)\(server)\(Self.tokenFileLine)",
      applied: (isFirstServer ? "cluster-init: true\n" + named : named + server)
        + Self.tokenFileLine)
    let report = try settingsFactsOutput(
      of: host, declaring: "server-config etcd-s3-secret-key {s3}")
    #expect(
      report.contains("eviction-hard=a<5%") && report.contains("--id=a,b")
        && !report.contains("canary"), "\(report)")
  }

  private func legacyInstallation(_ config: String, applied: String) -> K3sInstallation {
    let record = "\(shortDigest(applied))\tmaster-1/k3s-config\t\(K3sPaths.config)\n"
    return K3sInstallation(
      command: "server", files: [Self.config: config, "var/lib/helix-infra/applied": record])
  }

  @Test("redacts an adopted node's component arguments, except harmless ones such as max-pods")
  func redactsAdoptedNodeArguments() throws {
    let host = K3sInstallation(
      command:
        "server --kubelet-arg id=canary canary --etcd-s3-proxy=u:canary@p --tokn canary --kubelet-arg=max-pods=110",
      files: [Self.config: "kubelet-arg: [\"policy=static\", other=canary]\ntokn: canary\n"])
    let report = try settingsFactsOutput(
      of: host, declaring: "config kubelet-arg [id=public,other=public]")
    #expect(
      !report.contains("canary") && report.contains("policy=static")
        && report.contains("max-pods=110"), "\(report)")
  }

  @Test("redacts a setting declared as secret even if the host's file lacks the `# secret` comment")
  func declaredSecret() throws {
    let host = K3sInstallation(
      command: "server", files: [Self.config: "kubelet-arg: id=canary\n\(Self.tokenFileLine)"])
    #expect(
      try !settingsFactsOutput(of: host, declaring: "config kubelet-arg {argument}").contains(
        "canary"))
  }

  @Test(
    "redacts the secret value of an argument that is declared with both a secret and a plain value")
  func repeatedArgument() throws {
    let host = K3sInstallation(
      command: "server",
      files: [Self.config: "kubelet-arg: [id=canary, id=b]\n\(Self.tokenFileLine)"])
    let lines = "config kubelet-arg [{argument},id=b]"
    #expect(try !settingsFactsOutput(of: host, declaring: lines).contains("canary"))
  }

  @Test(
    "compares the Node's redacted arguments by their fingerprints",
    arguments: [("x<1", true), ("x<2", false)])
  func comparesRedactedArguments(running: String, isSame: Bool) throws {
    let host = try K3sInstallation(
      command: #"server --kubelet-arg --id=canary"\&x<1 --etcd-arg=id=canary"#
    ).makeHost()
    let value = #"canary\"\\\u0026"# + running.replacing("<", with: #"\u003c"#)
    let row =
      "node\ta" + String(repeating: "\t", count: 13)
      + #"["server","--kubelet-arg","--id","\#(value)","--etcd-arg","id=canary"]"#
    try host.program("k3s", "printf '%s\\n' '\(row)'")
    let (list, raw) = try host.askRaw(NodeList.fact)
    let settings = try EffectiveSettings(host.ask(InstalledUnit.fact(.server)), .server)
    #expect(!raw.contains("canary"))
    #expect(
      try settings.differences(from: #require(list?.nodes["a"]).arguments)
        == (isSame ? [] : ["kubelet-arg"]), "\(raw)")
  }

  @Test(
    "redacts a token that an alias or two stray quotes put into a public setting",
    arguments: [
      "token: &a canary\ntls-san: *a\n", "node-label: &a canary\ntoken: *a\n",
      "node-name: \"a\ntoken: canary\nnode-label: b\"\n",
      "tls-san:\n  - 'a\ntoken: canary\nnode-label: b'\n",
      "  node-name: 'a\n  token: canary\n  node-label: b'\n",
    ])
  func tokenInPublicSetting(config: String) throws {
    let report = try settingsFactsOutput(
      of: K3sInstallation(command: "server", files: [Self.config: config]))
    #expect(!report.contains("canary") && report.contains("token"), "\(report)")
  }

  @Test(
    "redacts a token in a Node's arguments that k3s did not recognize",
    arguments: [
      #""--token=canary""#, #""--node-name","a","-t=canary""#, #""canary""#,
      #""-t","canary",\#t"--x""#,
    ])
  func tokenInNodeArguments(words: String) throws {
    let host = try K3sInstallation(command: "server").makeHost()
    let row = "node\ta" + String(repeating: "\t", count: 13) + #"["server",\#(words)]"#
    try host.program("k3s", "printf '%s\\n' '\(row)'")
    let (_, raw) = try host.askRaw(NodeList.fact)
    #expect(!raw.contains("canary") && raw.contains("server"), "\(raw)")
  }

  @Test("declaring an existing value as a secret updates config.yaml without restarting k3s")
  func addsSecretMarker() throws {
    var scenario = try K3sScenario("server master-1 server", "config kubelet-arg {argument}")
    scenario.secrets["argument"] = "id=it's"
    try scenario.setConfig(of: "master-1", adding: "kubelet-arg: id=it's")
    #expect(try scenario.plan().changedAddresses == ["master-1/k3s-config"])
    try scenario.setConfigFile(
      of: "master-1", to: #require(try scenario.writtenContent(K3sPaths.config, on: "master-1")))
    #expect(try scenario.plan().changedAddresses == [])
  }

  @Test(
    "hides the whole password in a registry's endpoint",
    arguments: [
      "https://ops:P@canary@host", "https://ops:canary/canary@host", "ops:canary@host",
      "'https://o:canary #@host'", "ops:canary//x@host",
    ])
  func redactsEndpointPassword(url: String) throws {
    let files = [
      "etc/rancher/k3s/registries.yaml": "mirrors:\n  a:\n    endpoint:\n      - \(url)\n"
    ]
    let report = try settingsFactsOutput(of: K3sInstallation(command: "server", files: files))
    #expect(!report.contains("canary") && report.contains("…@host"), "\(report)")
  }
}
