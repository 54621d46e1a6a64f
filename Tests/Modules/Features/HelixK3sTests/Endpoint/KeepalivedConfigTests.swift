@testable import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("keepalived files that a user has edited")
struct KeepalivedConfigTests {
  private static let address = "192.0.2.100"
  private static let config = """
    # Written by helix-infra: …
    vrrp_instance k3s {
      nopreempt
      unicast_src_ip 192.0.2.1
      virtual_ipaddress {
        \(address) dev eth0
      }
    }

    """
  private let host: ShellHost
  private let stateFact = VirtualIPState.fact(Self.address)

  init() throws {
    host = try ShellHost.withSystemd()
    try host.stub("timeout", "")
  }

  private func install(_ config: String) throws {
    try host.install(config, at: "/etc/keepalived/keepalived.conf")
  }

  private func stateOutput() throws -> String {
    try host.stub("ip", "")
    return try host.apply("set +e\n" + stateFact.request.command).output
  }

  private func undeclaredAddress() throws -> String? {
    let fact = VirtualIPUse.fact(endpoint: nil, .standard)
    return try fact.parse(FactAnswer(status: 0, output: host.output(of: fact.request.command)))
      .address
  }

  @Test(
    "does not show, overwrite or delete a file with the user's additions",
    arguments: [
      config + "vrrp_instance web {\n}\n", config + "include other.conf\n",
      config + "includer other.conf\n", config + "static_ipaddress {\n 192.0.2.101\n}\n",
      config + "@master-1 vrrp_instance web {\n@master-1 }\n", "# Mine\n" + config,
      config.replacing("ipaddress {", with: "ipaddress { 192.0.2.101"),
      config.replacing("nopreempt", with: "virtual_ipaddress_excluded { 192.0.2.101 }"),
      config.replacing("nopreempt", with: "virtual_routes {\n 198.51.100.0/24 dev eth0\n}"),
      config.replacing("nopreempt", with: "authentication {\n auth_pass hunter2\n}"),
    ])
  func additions(config: String) throws {
    try install(config)
    let lines = FactLines(try stateOutput())
    #expect(lines["ownership"] == (config.hasPrefix("# Mine") ? "unmanaged" : "edited"))
    #expect(lines.all("config").isEmpty)
    #expect(try undeclaredAddress() == nil)
    try host.output(of: renderScript("\(ScriptLibrary.keepalived)\nhelix_remove_keepalived"))
    #expect(host.root.text(of: "etc/keepalived/keepalived.conf") == config)
    #expect(try !host.calls.contains { $0.contains("disable") })
  }

  @Test(
    "finds the address regardless of formatting, and hides a password in a comment",
    arguments: [
      ("\n", "\r\n"), (" {", "\n{"), ("ipaddress {", "ipaddress {\n ! API\n # auth_pass hunter2"),
      (address, "\"\(address)\""), (" dev eth0", "#API"),
    ])
  func formatting(old: String, new: String) throws {
    try install(Self.config.replacing(old, with: new))
    #expect(try undeclaredAddress() == Self.address)
    let output = try stateOutput()
    #expect(output.contains("nopreempt") && !output.contains("hunter2"))
  }

  @Test("an edited file for another address does not provide the virtual IP")
  func otherAddress() throws {
    try install(Self.config.replacing(Self.address, with: "192.0.2.200") + "include other.conf\n")
    #expect(FactLines(try stateOutput())["ownership"] == "unmanaged")
  }

  @Test("reads truncated files, so that apply can repair them")
  func truncatedFiles() throws {
    try install("# Written by helix-infra")
    try host.install("exit 0", at: "/etc/keepalived/k3s-api")
    let state = try stateFact.parse(FactAnswer(status: 0, output: stateOutput()))
    #expect(state.config == "# Written by helix-infra\n" && state.healthCheckScript == "exit 0\n")
  }

  @Test(
    "a holder keeps its configured source address while the interface has it",
    .needsRootOrUserNamespace,
    arguments: [("192.0.2.1", "192.0.2.1"), ("192.0.2.9", "198.51.100.1")])
  func sourceAddress(configured: String, expected: String) throws {
    try install(Self.config.replacing("src_ip 192.0.2.1", with: "src_ip \(configured)"))
    let result = try host.applyIsolated(
      """
      ip link add eth0 type veth
      for one in 198.51.100.1/24 192.0.2.1/24 \(Self.address)/32; do ip address add $one dev eth0; done
      set +e
      \(stateFact.request.command)
      """)
    #expect(FactLines(result.output)["source"] == expected, "\(result.all)")
  }
}
