import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the cache of k3s units shared by a host's facts")
struct UnitCacheTests {
  private static let requests = [
    K3sHostState.fact.request, InstalledUnit.fact(.agent).request,
    InstalledUnit.fact(.server).request, CertificateExpiries.sampleFact.request,
  ]

  private func output(of script: String, on host: ShellHost) throws -> [Substring] {
    try K3sHostState.fact.request
      .redacting(host.run(.run(script: "\(FactPrelude.script)\n\(script)")).output)
      .split(separator: "\n").filter { !$0.hasPrefix("now ") }
  }

  @Test(
    "facts have the same output with and without the systemd unit cache",
    arguments: [
      K3sInstallation(command: "server"),
      K3sInstallation(command: "agent", files: [K3sInstallation.config: "data-dir: /srv/k3s\n"]),
      K3sInstallation(service: "k3s-node", command: "agent --data-dir /srv/node"),
      K3sInstallation(service: "unrelated", command: "--version"),
    ])
  func cacheDoesNotChangeOutput(_ adopted: K3sInstallation) throws {
    let host = try adopted.makeHost()
    for request in Self.requests {
      let uncached = try output(of: request.command, on: host)
      #expect(try output(of: request.script, on: host) == uncached, "\(request.id)")
    }
  }

  @Test("reads a unit's settings through its k3s.service alias")
  func readsAliasedUnit() throws {
    let host = try K3sInstallation(service: "k3s-server", command: "server --data-dir /srv/k3s")
      .makeHost()
    try host.remove("etc/systemd/system/k3s-server.service")
    try host.write(host.read("units/k3s-server.service"), to: "units/k3s.service")
    let lines = try output(of: K3sHostState.fact.request.script, on: host)
    #expect(lines.contains { $0.hasPrefix("setting k3s\tdata-dir\t") }, "\(lines)")
  }

  @Test("the state and the unit of k3s need one systemctl show")
  func oneQuery() throws {
    let host = try K3sInstallation(command: "server").makeHost()
    let script =
      "\(K3sHostState.fact.request.script)\n\(InstalledUnit.fact(.server).request.command)"
    #expect(try output(of: script, on: host).contains("argument server"))
    #expect(try host.calls.filter { $0.hasPrefix("show ") }.count == 1)
  }

  @Test("facts do not query systemd again for the data directory or unit roles")
  func noRepeatedQueries() throws {
    let host = try K3sInstallation(command: "server --data-dir /srv/k3s").makeHost()
    let setup = renderScript(unitCache)
    let commands = [K3sHostState.fact.request, CertificateExpiries.sampleFact.request].map(
      \.command)
    let script = "\(setup)\nrm \"$ROOT/calls\"\n\(commands.joined(separator: "\n"))"
    #expect(try output(of: script, on: host).contains("data-dir /srv/k3s"))
    #expect(try host.calls.filter { $0.contains("ExecStart ") } == [])
  }
}
