import Foundation
import HelixCluster
@testable import HelixK3sOps
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the etcd scripts with a curl stub that replays recorded responses.
///
/// Fixtures/etcd was recorded on master-1, the leader of a three-member etcd 3.4.23 cluster.
@Suite("calls to etcd")
struct EtcdAPITests {
  /// A variation in etcd's JSON format or listen address.
  enum Variant: CaseIterable {
    case compact
    /// The recorded JSON with a space added after each comma.
    ///
    /// Builds of etcd 3.6 and later may use this format (protobuf-go internal/encoding/json/encode.go).
    case spaced
    case ipv6
  }

  private static let master2 = "15450536391773405949"
  private static let master3 = "9940077604900466876"
  private static let memberListCall = "cluster-member-list"
  private static let leaderMarker = "run/helix-infra-etcd-leader"

  /// A server with a fake etcd.
  ///
  /// Each API call returns the file `etcd/CALL`. The files in `after/CALL/` then replace the responses in `etcd/`.
  private struct Server {
    let host: ShellHost
    let variant: Variant

    init(_ variant: Variant = .compact) throws {
      host = try ShellHost()
      self.variant = variant
      try host.program(
        "curl",
        """
        for url; do :; done
        case $url in *'//\(variant == .ipv6 ? "[::1]" : "127.0.0.1"):'238[12]/*) ;; *) exit 7 ;; esac
        call=$(echo "${url#*:238?/}" | sed 's|^v3/||; s|/|-|g')
        case $* in *DEACTIVATE*) call=disarm ;; esac
        cat "$ROOT/etcd/$call" || exit 22
        [ ! -d "$ROOT/after/$call" ] || cp "$ROOT/after/$call"/* "$ROOT/etcd"
        """)
      try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/member/snap/db")
      try stubResponse("members", as: EtcdAPITests.memberListCall)
      try stubResponse("members-after-removal", as: "cluster-member-remove")
      try stubResponse("status", as: "maintenance-status")
      try stubResponse("range", as: "kv-range")
      try stubResponse("alarms", as: "maintenance-alarm")
      try stubResponse("alarms", as: "disarm")
      try host.write("{}", to: "etcd/maintenance-defragment")
      try host.write("{}", to: "etcd/maintenance-transfer-leadership")
      try stubMetrics()
    }

    func stubResponse(_ recording: String, as call: String, after earlier: String? = nil) throws {
      let file = fixtureDirectory(of: "HelixClusterTests").appending(path: "etcd/\(recording).json")
      let text = try String(contentsOf: file, encoding: .utf8)
      try host.write(
        variant == .spaced ? text.replacing(",", with: ", ") : text,
        to: responsePath(call, after: earlier))
    }

    func stubMetrics(leader: Int = 1, size: String = "1.2e+09", after earlier: String? = nil) throws
    {
      try host.write(
        """
        etcd_debugging_mvcc_current_revision 2.500000001e+09
        etcd_mvcc_db_total_size_in_bytes \(size)
        etcd_mvcc_db_total_size_in_use_in_bytes 1.1e+09
        etcd_network_active_peers{Local="df6d956a48e68b2e",Remote="89f23feab7e870bc"} 0
        etcd_network_active_peers{Local="df6d956a48e68b2e",Remote="d66b54fce4e642fd"} 1
        etcd_server_is_leader \(leader)

        """, to: responsePath("metrics", after: earlier))
    }

    private func responsePath(_ call: String, after earlier: String?) -> String {
      earlier.map { "after/\($0)/\(call)" } ?? "etcd/\(call)"
    }

    func run(_ script: String) throws -> ProcessResult { try host.apply([.run(script: script)]) }

    func callCount(with text: String) throws -> Int { try host.calls.count { $0.contains(text) } }

    func fileExists(_ path: String) -> Bool {
      FileManager.default.fileExists(atPath: host.path(path))
    }
  }

  @Test("removing a dead etcd member is idempotent", arguments: Variant.allCases)
  func removal(_ variant: Variant) throws {
    let server = try Server(variant)
    try server.stubResponse(
      "members-after-removal", as: Self.memberListCall, after: "cluster-member-remove")
    for _ in 1...2 {
      let result = try server.run(EtcdAPI.removalScript(ofMember: "master-3"))
      #expect(result.status == 0, "\(result.all)")
      #expect(try server.host.read("etcd/\(Self.memberListCall)").contains(Self.master3) == false)
    }
    #expect(try server.callCount(with: #"{"ID":"\#(Self.master3)"}"#) == (variant == .ipv6 ? 2 : 1))
  }

  @Test("refuses to remove a running etcd member", arguments: Variant.allCases)
  func runningMember(_ variant: Variant) throws {
    let server = try Server(variant)
    for name in ["master-1", "master-2"] {
      let result = try server.run(EtcdAPI.removalScript(ofMember: name))
      #expect(
        result.status == 1 && result.errors.contains("k3s is running on its host"), "\(result.all)")
    }
    #expect(try server.callCount(with: "member/remove") == 0)
  }

  @Test("removes a stopped member that etcd's metrics still show as active")
  func outdatedMetric() throws {
    let server = try Server()
    let list = "etcd/\(Self.memberListCall)"
    // The curl stub refuses connections to the peer ports.
    try server.host.write(server.host.read(list).replacing("http:", with: "https:"), to: list)
    _ = try server.run(EtcdAPI.removalScript(ofMember: "master-2"))
    #expect(try server.callCount(with: #"{"ID":"\#(Self.master2)"}"#) == 1)
  }

  @Test("removing an etcd member fails if the member is still listed afterwards")
  func ineffectiveRemoval() throws {
    let result = try Server().run(EtcdAPI.removalScript(ofMember: "master-3"))
    #expect(result.status == 1 && result.errors.contains("still an etcd member"), "\(result.all)")
  }

  @Test("retries a member removal that etcd has rejected")
  func retriesRejectedRemoval() throws {
    let server = try Server()
    try server.stubResponse(
      "members-after-removal", as: Self.memberListCall, after: "cluster-member-remove")
    try FileManager.default.removeItem(atPath: server.host.path("etcd/cluster-member-remove"))
    try server.host.program("sleep", #"echo '{}' >"$ROOT/etcd/cluster-member-remove""#)
    let result = try server.run(EtcdAPI.removalScript(ofMember: "master-3"))
    #expect(result.status == 0, "\(result.all)")
  }

  @Test("removing an etcd member fails if the member list is empty")
  func unreadableMembers() throws {
    let server = try Server()
    try server.host.write("{}", to: "etcd/\(Self.memberListCall)")
    #expect(try server.run(EtcdAPI.removalScript(ofMember: "master-3")).status == 1)
  }

  @Test("transfers etcd leadership to another member", arguments: Variant.allCases)
  func leadership(_ variant: Variant) throws {
    let server = try Server(variant)
    try server.stubMetrics(leader: 0, after: "maintenance-transfer-leadership")
    #expect(try server.run(EtcdLeadership.transferScript).status == 0)
    #expect(try server.host.read("etcd/metrics").contains("is_leader 0"))
    #expect(try server.callCount(with: Self.master2) == 0 && !server.fileExists(Self.leaderMarker))
  }

  @Test("records the failure in a file if every etcd leadership transfer fails")
  func ineffectiveTransfer() throws {
    let server = try Server()
    #expect(try server.run(EtcdLeadership.transferScript).status == 0)
    #expect(
      try server.callCount(with: "transfer-leadership") == 2 && server.fileExists(Self.leaderMarker)
    )
  }

  @Test("marks the leadership transfer as failed if the members cannot be listed")
  func leaderWithoutAPI() throws {
    let server = try Server()
    try server.host.remove("etcd/\(Self.memberListCall)")
    #expect(try server.run(EtcdLeadership.transferScript).status == 0)
    #expect(server.fileExists(Self.leaderMarker))
  }

  private func defragmentationSteps() throws -> [Step] {
    let fixture = try #require(K3sCase.all.first { $0.name == "defragment" })
    return try planCluster(fixture.cluster, fixture.observation()).graph.steps
  }

  private func defragment(_ server: Server) throws -> ProcessResult {
    try server.host.apply(
      Array(try #require(try defragmentationSteps().last).instructions.prefix(1)))
  }

  @Test("defragmentation clears the NOSPACE alarm", arguments: Variant.allCases)
  func clearsNoSpaceAlarm(_ variant: Variant) throws {
    let server = try Server(variant)
    try server.stubResponse("no-alarms", as: "maintenance-alarm", after: "disarm")
    let result = try defragment(server)
    #expect(result.status == 0, "\(result.all)")
    #expect(try server.host.read("etcd/maintenance-alarm") == "{}\n")
  }

  @Test(
    "defragmentation fails if the NOSPACE alarm remains or alarms cannot be listed",
    arguments: [true, false])
  func remainingAlarm(isReadable: Bool) throws {
    let server = try Server()
    if !isReadable { try server.host.remove("etcd/maintenance-alarm") }
    let result = try defragment(server)
    #expect(result.status == 1 && result.errors.contains("alarm"), "\(result.all)")
  }

  @Test("defragmentation fails if a fragmented database does not shrink", arguments: [true, false])
  func requiresDatabaseToShrink(shrinks: Bool) throws {
    let server = try Server()
    try server.stubResponse("no-alarms", as: "maintenance-alarm")
    try server.stubMetrics(size: "4.4e+09")
    if shrinks { try server.stubMetrics(size: "3.3e+09", after: "maintenance-defragment") }
    let result = try defragment(server)
    #expect((result.status == 0) == shrinks, "\(result.all)")
  }

  @Test("only the last defragmentation step fails if another member has a NOSPACE alarm")
  func alarmOfAnotherMember() throws {
    let server = try Server()
    try server.host.write(
      #"{"alarms":[{"memberID":"\#(Self.master2)","alarm":"NOSPACE"}]}"#,
      to: "etcd/maintenance-alarm")
    let steps = try defragmentationSteps()
    let first = try server.host.apply(try #require(steps.first).instructions)
    #expect(first.status == 0, "\(first.all)")
    #expect(try server.host.apply(try #require(steps.last).instructions).status == 1)
  }

  @Test(
    "reads the cluster token's hash from the name of the bootstrap key in etcd",
    arguments: Variant.allCases)
  func tokenKey(_ variant: Variant) throws {
    let result = try Server(variant).run(
      renderScript("\(ScriptLibrary.tokenInEtcd)\nhelix_token_in_etcd"))
    #expect(result.output == "0123456789ab", "\(result.all)")
  }

  @Test("reads an etcd revision above 2^31 exactly, even with mawk")
  func revision() throws {
    let inventory = try K3sCaseCluster("server master-1 server").inventory
    let cluster = try K3sCluster(
      try #require(inventory.cluster), inventory: inventory, managed: [])
    let recovery = QuorumRecovery(
      cluster: cluster, lostNodeNames: [], location: cluster.version.location)
    let query = try #require(recovery.requiredFacts.first { $0.request.id == "k3s-etcd-revision" })
    #expect(try Server().run(query.request.command).output == "revision 2500000001\n")
  }

  @Test("wget bypasses the proxy for requests to localhost")
  func wgetWithoutProxy() throws {
    let host = try ShellHost()
    try host.program("wget", #"case " $* " in *" --no-proxy "*) echo direct ;; *) exit 4 ;; esac"#)
    let result = try host.apply([
      .run(
        script: renderScript(
          """
          command() { [ "$2" = wget ]; }
          \(ScriptLibrary.http)
          helix_http 127.0.0.1 2381 /health
          """))
    ])
    #expect(result.output == "direct\n", "\(result.all)")
  }
}
