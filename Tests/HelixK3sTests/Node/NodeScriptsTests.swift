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
}
