import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixLinodeAPI

@Suite("Linode's API")
struct LinodeClientTests {
  private let linode: FakeLinode
  private let client: LinodeClient
  private let template = MachineTemplate(
    pool: "burst", cluster: "helix", region: "eu-central", type: "g6-nanode-1",
    image: "linode/debian12", firewall: "helix-helix", authorizedKeys: [],
    digest: "0123456789abcdef")
  private let caHash = String(repeating: "ab", count: 32)

  init() throws {
    linode = try FakeLinode(checking: Test.current?.name.hasPrefix("matchesOpenAPI") ?? false)
    client = try LinodeClient(
      environment: ["LINODE_URL": linode.address], token: SecretValue(FakeLinode.token))
  }

  private func createMachine(_ name: String, cluster: String? = nil) async throws {
    try await client.create(
      name, from: template, cluster: cluster ?? caHash, userData: SecretValue("#!/bin/sh\n"))
  }

  @Test("powers a machine off and on")
  func power() async throws {
    func listed() async throws -> LinodeMachine? {
      try await client.machines(cluster: "helix", pools: ["burst"]).machines.first
    }
    try await client.write(LinodeFirewall(label: "helix-helix", networks: ["10.0.0.1/32"]))
    try await createMachine("burst-1")
    let id = try #require(try await listed()).id
    try await client.power(.shutdown, machine: id)
    #expect(try await listed()?.status == "offline")
    try await client.power(.boot, machine: id)
    #expect(try await listed()?.status == "running")
  }

  @Test("creates, lists and deletes a machine, and tolerates a repeated deletion")
  func machineLifecycle() async throws {
    try await client.write(LinodeFirewall(label: "helix-helix", networks: ["10.0.0.1/32"]))
    try await createMachine("burst-1")
    let (machines, others) = try await client.machines(cluster: "helix", pools: ["burst"])
    let machine = try #require(machines.first)
    #expect(machines.count == 1 && others.isEmpty)
    #expect(machine.name == "burst-1" && machine.pool == "burst")
    #expect(machine.cluster == LinodeMachine.caHashPrefix(caHash))
    #expect(machine.template == template.digest)
    #expect(abs(Double(machine.created) - Date().timeIntervalSince1970) < 600)
    let answer = try await client.answer(.machines(cluster: "helix", pools: ["burst"]))
    let listed = try JSONReader.read(answer).mapping?["machines"]?.list?.first
    var same = try #require(listed.flatMap { LinodeMachine($0) })
    same.status = machine.status  // The machine may have booted between the two queries.
    #expect(same == machine)
    try await client.write(LinodeFirewall(label: "helix-helix", networks: ["fd00::1/128"]))
    try await client.deleteMachine(machine.id)
    try await client.deleteMachine(machine.id)
    #expect(linode.machines.isEmpty)
  }

  @Test(
    "API requests that manage a machine conform to Linode's OpenAPI specification",
    .needsPublicData(.linode),
    .enabled(
      if: (try? run("python3", ["-c", "import jsonschema, yaml"]))?.status == 0,
      "needs the Python packages jsonschema and PyYAML"))
  func matchesOpenAPI() async throws {
    try await machineLifecycle()
  }

  @Test(
    "creates exactly one machine despite lost responses, server errors and rate limits",
    arguments: [
      ["POST linode/instances lost"], ["POST linode/instances 502"],
      ["POST linode/instances proxy", "GET networking/firewalls proxy"],
      ["POST linode/instances limit 0"],
      ["POST linode/instances limit 0", "POST linode/instances lost", "GET linode/instances 500"],
      ["GET networking/firewalls 503", "GET networking/firewalls lost"],
    ])
  func createdOnce(faults: [String]) async throws {
    try linode.injectFaults(faults)
    try await createMachine("burst-1")
    #expect(linode.machines == ["burst-1"])
    let left = try String(contentsOf: linode.state.appending(path: "faults"), encoding: .utf8)
    #expect(left.isEmpty, "\(left)")
  }

  @Test("discards only a machine of its own cluster and pool")
  func discardsOwnMachine() async throws {
    try await createMachine("burst-1")
    try await client.discard("burst-1", from: template, cluster: String(repeating: "cd", count: 32))
    try await client.discard("burst-2", from: template, cluster: caHash)
    #expect(linode.machines == ["burst-1"])
    try await client.discard("burst-1", from: template, cluster: caHash)
    #expect(linode.machines.isEmpty)
  }

  @Test("reports whether a region exists", arguments: ["eu-central", "eu-centrall"])
  func region(id: String) async throws {
    #expect(try await client.answer(.region(id)) == #"{"exists":\#(id == "eu-central")}"#)
  }

  @Test("waits at most 30 s for the rate limit, and ignores its window if a machine is busy")
  func retryDelays() {
    let delays = [(429, "Too many requests"), (400, "Linode busy.")].map { status, reason in
      let refusal = LinodeAPIError(
        request: LinodeRequest(path: ""), status: status,
        reasons: [.init(field: nil, reason: reason)])
      return LinodeHTTP.retryDelay(after: refusal, "60", 1)
    }
    #expect(delays == [30, 1])
  }

  /// Python's parser decodes the parts as cloud-init does (cloudinit/user_data.py, `convert_string`).
  @Test(
    "sends user data from which a MIME parser reads every byte",
    arguments: ["a", "Büro — a=41 \r\n=\n"])
  func userData(text: String) async throws {
    let document = UserData.document([("a", TemplateText(text)), ("b", "#!/bin/sh\n")])
    try await client.create(
      "burst-1", from: template, cluster: caHash, userData: SecretValue(document.displayText))
    let parser = """
      import email, sys
      for part in email.message_from_string(open(sys.argv[1], "rb").read().decode()).get_payload():
          sys.stdout.buffer.write(part.get_payload(decode=True) + b"|")
      """
    let file = linode.state.appending(path: "user-data-101")
    #expect(try run("python3", ["-c", parser, file.path]).output == "\(text)|#!/bin/sh\n|")
    #expect(try Data(contentsOf: file).count == UserData.estimatedSize(of: document))
  }

  @Test("stops retrying a failing API before cluster-autoscaler times out")
  func retryLimit() async throws {
    try linode.injectFaults(Array(repeating: "GET linode/types 502", count: 9))
    let why = await #expect(throws: Diagnostic.self) {
      try await client.type("g6-nanode-1", region: "eu-central")
    }
    #expect(why?.reason?.contains("a planned fault") == true)
    #expect(linode.requests.count == 4, "\(linode.requests)")
  }

  @Test("concurrent requests to create the same machine return the same ID")
  func concurrentCreation() async throws {
    let (client, template, caHash) = (client, template, caHash)
    let create = { @Sendable in
      try await client.create(
        "burst-1", from: template, cluster: caHash, userData: SecretValue("#!/bin/sh\n"))
    }
    async let one = create()
    async let other = create()
    #expect(try await one == other)
    #expect(linode.machines == ["burst-1"])
  }

  @Test("does not adopt another cluster's machine with the same label")
  func labelInUse() async throws {
    try await createMachine("burst-1", cluster: String(repeating: "cd", count: 32))
    let why = await #expect(throws: Diagnostic.self) { try await createMachine("burst-1") }
    #expect(why?.summary == "Linode label burst-1 is already in use")
  }

  @Test("lists machines in pages of 500 without duplicates")
  func pagination() async throws {
    let shape = try JSONSerialization.jsonObject(
      with: Data(
        contentsOf: repository.appending(path: "Tests/Support/Doubles/LinodeAPI/instance.json")))
    for (count, requests) in [(750, 2), (500, 1)] {
      var instances: [String: Any] = [:]
      for number in 1...count {
        var instance = try #require(shape as? [String: Any])
        instance["id"] = number
        instance["label"] = "burst-\(number)"
        instance["status"] = "running"
        instance["tags"] = [
          "helix-cluster:helix", "helix-ca:ab", "helix-pool:burst", "helix-template:1",
        ]
        instances[String(number)] = instance
      }
      let state: [String: Any] = ["next": 1000, "instances": instances, "firewalls": [:]]
      linode.kill()
      try JSONSerialization.data(withJSONObject: state)
        .write(to: linode.state.appending(path: "state.json"))
      try? FileManager.default.removeItem(at: linode.state.appending(path: "log"))
      try linode.start()
      let client = try LinodeClient(
        environment: ["LINODE_URL": linode.address], token: SecretValue(FakeLinode.token))
      let (machines, _) = try await client.machines(cluster: "helix", pools: ["burst"])
      #expect(Set(machines.map(\.id)).count == count && machines.count == count)
      #expect(linode.requests.count == requests, "\(linode.requests)")
    }
  }

  @Test("creates a firewall and updates its allowed networks")
  func firewall() async throws {
    let query = LinodeQuery.firewall("helix-home")
    #expect(try await client.answer(query) == "null")
    let networks = ["10.0.0.1/32", "fd00::1/128"]
    try await client.write(LinodeFirewall(label: "helix-home", networks: networks))
    let answer = try JSONReader.read(try await client.answer(query)).mapping
    #expect(answer?["networks"]?.list?.compactMap(\.text) == networks)
    try await client.write(LinodeFirewall(label: "helix-home", networks: []))
    #expect(try await client.answer(query) == #"{"networks":[]}"#)
  }

  @Test(
    "creates a machine with the network interface type that the account allows",
    arguments: [
      ("legacy_config_only", "legacy_config"),
      ("linode_default_but_legacy_config_allowed", "legacy_config"), ("linode_only", "linode"),
    ])
  func interfaces(setting: String, generation: String) async throws {
    try linode.setInterfaces(setting)
    try await createMachine("burst-1")
    #expect(linode.interfaces == ["burst-1 \(generation) helix-helix"])
  }

  @Test("does not switch the network interface type when machine creation fails for another reason")
  func unrelatedRejection() async throws {
    try linode.injectFaults(["POST linode/instances 400"])
    await #expect(throws: Diagnostic.self) { try await createMachine("burst-1") }
    #expect(linode.requests.count { $0.hasPrefix("POST") } == 1)
  }

  @Test("refuses to create a machine while the firewall is disabled")
  func disabledFirewall() async throws {
    try linode.disableFirewalls()
    let client = try LinodeClient(
      environment: ["LINODE_URL": linode.address], token: SecretValue(FakeLinode.token))
    let userData = SecretValue("#!/bin/sh\n")
    let why = await #expect(throws: Diagnostic.self) {
      try await client.create("burst-1", from: template, cluster: caHash, userData: userData)
    }
    #expect(why?.summary == "Linode firewall helix-helix is disabled")
    #expect(linode.machines.isEmpty)
    #expect(try await client.answer(.firewall("helix-helix")) == #"{"disabled":true}"#)
    try await client.write(LinodeFirewall(label: "helix-helix", networks: []))
    #expect(try await client.answer(.firewall("helix-helix")) == #"{"networks":[]}"#)
    try await client.create("burst-1", from: template, cluster: caHash, userData: userData)
    #expect(linode.machines == ["burst-1"])
  }

  @Test(
    "checks an image's cloud-init support even if the token lacks the images scope",
    arguments: [
      ("linode/debian12", "cloud-init"), ("linode/debian9", "no-cloud-init"),
      ("linode/debian99", "not-found"), ("private/1", "unverified"),
    ])
  func imageCloudInitSupport(id: String, support: String) async throws {
    let query = try #require(LinodeQuery(LinodeQuery.image(id).description))
    #expect(try await client.answer(query) == #"{"support":"\#(support)"}"#)
  }

  @Test("returns the exact regional price of an instance type, and rejects an unknown type")
  func regionalPrice() async throws {
    #expect(try await client.type("g6-nanode-1", region: "eu-central").price == 7500)
    #expect(try await client.type("g6-nanode-1", region: "br-gru").price == 10_500)
    let why = await #expect(throws: Diagnostic.self) {
      try await client.type("g6-huge-1", region: "eu-central")
    }
    #expect(why?.summary == "unknown Linode type \"g6-huge-1\"")
  }

  @Test("reports a rejected token without showing its value")
  func rejectedToken() async throws {
    let client = try LinodeClient(
      environment: ["LINODE_URL": linode.address], token: SecretValue("canary0f-a-token"))
    let why = await #expect(throws: Diagnostic.self) {
      try await client.machines(cluster: "helix", pools: [])
    }
    #expect(why?.summary == "Linode rejected the API token")
    #expect(!"\(String(describing: why))".contains("canary0f"))
    #expect(!linode.requests.joined().contains("canary0f"))
  }

  @Test("distinguishes a token that lacks an OAuth scope from an invalid token")
  func missingScope() async throws {
    try Data("linodes:read_write".utf8).write(to: linode.state.appending(path: "scopes"))
    let why = await #expect(throws: Diagnostic.self) { try await createMachine("burst-1") }
    #expect(why?.reason?.contains("required: firewall:read_only") == true)
    #expect(why?.remedy?.text.contains("firewall:read_write") == true)
  }

  @Test("replaces a machine that is still being deleted, instead of adopting it")
  func labelOfDeletedMachine() async throws {
    let id = try await client.create(
      "burst-1", from: template, cluster: caHash, userData: SecretValue("#!/bin/sh\n"))
    try await client.deleteMachine(id)
    #expect(linode.requests.count { $0.hasPrefix("DELETE") } == 2, "the machine was not busy")
    try await createMachine("burst-1")
    #expect(linode.machines == ["burst-1"])
  }

  @Test("waits and retries when machine creation hits the rate limit")
  func rateLimit() async throws {
    for number in 1...11 { try await createMachine("burst-\(number)") }
    #expect(linode.machines.count == 11)
    #expect(linode.requests.count { $0.hasPrefix("POST") } == 12)
  }

  @Test("splits networks across firewall rules when they exceed the limit per rule")
  func manyNetworks() async throws {
    let networks = (0...255).map { "10.0.0.\($0)/32" }
    try await client.write(LinodeFirewall(label: "helix-home", networks: networks))
    let answer = try JSONReader.read(try await client.answer(.firewall("helix-home"))).mapping
    #expect(answer?["networks"]?.list?.compactMap(\.text) == networks)
  }

  @Test("does not follow redirects, which would leak the token")
  func redirect() async throws {
    let other = try FakeLinode()
    try linode.injectFaults(["GET linode/instances redirect \(other.address)"])
    let why = await #expect(throws: Diagnostic.self) {
      try await client.machines(cluster: "helix", pools: [])
    }
    #expect(
      why?.summary == "the Linode API returned a redirect", "\(String(describing: why))")
    #expect(other.requests.isEmpty)
  }

  @Test("rejects oversized user data before sending any request")
  func oversizedUserData() async throws {
    await #expect(throws: Diagnostic.self) {
      try await client.create(
        "burst-1", from: template, cluster: caHash,
        userData: SecretValue([UInt8](repeating: 35, count: 16_385)))
    }
    #expect(linode.requests.isEmpty)
  }
}
