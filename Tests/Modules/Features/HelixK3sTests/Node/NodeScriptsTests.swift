@testable import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the unit and scripts installed on nodes")
struct NodeScriptsTests {
  private let host: ShellHost

  init() throws {
    host = try ShellHost(directories: [
      "etc/rancher/k3s/config.yaml.d", "etc/systemd/system", "usr/local/bin",
    ])
  }

  @Test("the scripts installed on hosts are POSIX sh")
  func installedScriptsParse() throws {
    let scripts = [
      NodeScripts.kill, NodeScripts.uninstall(.server), NodeScripts.uninstall(.agent),
      JoinDiagnosis.diagnosis.script, K3sQuorum.script,
    ]
    #expect(try syntaxErrors(scripts) == "")
  }

  @Test("recognizes the unit and scripts that helix-infra installed")
  func managedUnit() throws {
    try host.write(NodeScripts.unit(.agent), to: "etc/systemd/system/k3s-agent.service")
    try host.write(NodeScripts.kill, to: "usr/local/bin/k3s-killall.sh")
    let answer = try host.ask(InstalledUnit.fact(.agent))
    #expect(answer.isManaged)
    #expect(answer.scriptChecksums.count == 1 && answer.scriptChecksums.values.first?.count == 64)
  }

  @Test(
    "recognizes links to k3s with the quotes of GNU and uutils stat",
    arguments: ["", #"stat() { command stat "$@" | tr '\047' '\042'; }"#])
  func commandLinks(stub: String) throws {
    try host.output(
      of: "cd /usr/local/bin; ln -s k3s kubectl; ln -s /usr/local/bin/k3s crictl; ln -s k3s2 ctr")
    let links = try host.ask(InstalledUnit.fact(.agent), after: stub).links
    let expected: [String: InstalledUnit.Link] = ["kubectl": .k3s, "crictl": .k3s, "ctr": .other]
    #expect(links == expected)
  }
}
