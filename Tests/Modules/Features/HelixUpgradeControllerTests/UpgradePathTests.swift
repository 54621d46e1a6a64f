import HelixModel
@testable import HelixRollout
import TestSupport
import Testing

@Suite("the upgrade path between two k3s versions")
struct UpgradePathTests {
  private static let versionLocation = SourceLocation(
    file: "inventory/cluster.yaml", line: 3, column: 12)

  private static func nextUpgradeStep(
    servers: [String], agents: [String] = [], wanted: String, through: [String] = []
  ) throws -> UpgradePath.Next {
    UpgradePath.next(
      servers: try nodeVersions("master", servers), agents: try nodeVersions("worker", agents),
      wanted: try locatedVersion(wanted), by: .inventory(through: try through.map(locatedVersion)))
  }

  private static func nodeVersions(_ name: String, _ tags: [String]) throws -> [UpgradePath
    .NodeVersion]
  {
    try tags.enumerated().map { number, tag in
      UpgradePath.NodeVersion("\(name)-\(number + 1)", try #require(K3sVersion(tag)))
    }
  }

  private static func locatedVersion(_ tag: String) throws -> Located<K3sVersion> {
    Located(try #require(K3sVersion(tag)), at: versionLocation)
  }

  private static func describe(_ next: UpgradePath.Next) -> String {
    switch next {
    case .upToDate: "arrived"
    case .hop(let hop): "\(hop.from) to \(hop.to), \(hop.description)"
    case .refused(let why): "\(why.summary) | \(why.reason ?? "") | \(why.remedy?.text ?? "")"
    }
  }

  @Test(
    "computes the next upgrade from the oldest version that any node runs",
    arguments: [
      (["v1.29.15+k3s1"], ["v1.29.15+k3s1"], [], "v1.29.15+k3s1", "arrived"),
      (["v1.29.1+k3s2"], [], [], "v1.29.15+k3s1", "v1.29.1+k3s2 to v1.29.15+k3s1, hop 1 of 1"),
      (
        ["v1.28.5+k3s1", "v1.28.5+k3s1"], ["v1.28.5+k3s1"], ["v1.29.15+k3s1"], "v1.30.14+k3s2",
        "v1.28.5+k3s1 to v1.29.15+k3s1, hop 1 of 2"
      ),
      // An interrupted upgrade: the servers are upgraded, but one agent is not.
      (
        ["v1.29.15+k3s1"], ["v1.28.5+k3s1", "v1.29.15+k3s1"], ["v1.29.15+k3s1"], "v1.30.14+k3s2",
        "v1.28.5+k3s1 to v1.29.15+k3s1, hop 1 of 2"
      ),
      // An upgrade that was interrupted between two servers.
      (
        ["v1.29.15+k3s1", "v1.28.5+k3s1"], [], ["v1.29.15+k3s1"], "v1.30.14+k3s2",
        "v1.28.5+k3s1 to v1.29.15+k3s1, hop 1 of 2"
      ),
      (
        ["v1.29.15+k3s1"], ["v1.29.15+k3s1"], ["v1.29.15+k3s1"], "v1.30.14+k3s2",
        "v1.29.15+k3s1 to v1.30.14+k3s2, hop 1 of 1"
      ),
      // An intermediate version is ignored if all nodes are already newer.
      (
        ["v1.29.15+k3s1"], [], ["v1.29.1+k3s2"], "v1.30.14+k3s2",
        "v1.29.15+k3s1 to v1.30.14+k3s2, hop 1 of 1"
      ),
      ([], [], [], "v1.30.14+k3s2", "arrived"),
    ] as [([String], [String], [String], String, String)])
  func hops(
    servers: [String], agents: [String], through: [String], wanted: String, expected: String
  ) throws {
    let next = try Self.nextUpgradeStep(
      servers: servers, agents: agents, wanted: wanted, through: through)
    #expect(Self.describe(next) == expected)
  }

  @Test("no node is downgraded, not even an agent")
  func downgrade() throws {
    let next = try Self.nextUpgradeStep(
      servers: ["v1.29.1+k3s1"], agents: ["v1.29.1+k3s2"], wanted: "v1.29.1+k3s1")
    guard case .refused(let why) = next else {
      Issue.record("\(next)")
      return
    }
    #expect(why.summary == "cannot downgrade worker-1 from v1.29.1+k3s2 to v1.29.1+k3s1")
    #expect(why.place == .source(Self.versionLocation))
  }

  @Test(
    "refuses to skip a minor version, and suggests intermediate versions",
    arguments: [
      (["v1.28.5+k3s1"], [], [], "v1.30.14+k3s2", "through: [v1.29.15+k3s1]"),
      (["v1.27.5+k3s1"], [], [], "v1.30.14+k3s2", "through: [v1.28.15+k3s1, v1.29.15+k3s1]"),
      (
        ["v1.28.5+k3s1"], [], ["v1.29.15+k3s1"], "v1.31.14+k3s1",
        "through: [v1.29.15+k3s1, v1.30.14+k3s2]"
      ),
      (["v1.33.1+k3s1"], [], [], "v1.35.4+k3s1", "through: [v1.33.10+k3s1, v1.34.13+k3s1]"),
      // The fix suggests the version that the servers already run.
      (["v1.29.9+k3s1"], ["v1.28.5+k3s1"], [], "v1.30.14+k3s2", "through: [v1.29.9+k3s1]"),
      (["v1.30.9+k3s1"], ["v1.28.5+k3s1"], [], "v1.30.14+k3s2", "k3s-agent-uninstall.sh"),
    ] as [([String], [String], [String], String, String)])
  func skippedMinorVersion(
    servers: [String], agents: [String], through: [String], wanted: String, fix: String
  ) throws {
    let next = try Self.nextUpgradeStep(
      servers: servers, agents: agents, wanted: wanted, through: through)
    guard case .refused(let why) = next else {
      Issue.record("\(next)")
      return
    }
    #expect(try #require(why.remedy?.text).contains(fix))
  }

  private static let intermediateVersions = [
    "v1.30.14+k3s2", "v1.31.14+k3s1", "v1.32.13+k3s1", "v1.33.13+k3s2", "v1.34.13+k3s1",
    "v1.35.10+k3s1", "v1.36.6+k3s1",
  ]

  @Test(
    "suggests every intermediate version from v1.29 to the newest, and allows each of those upgrades"
  )
  func fullPath() throws {
    let newest = "v1.37.2+k3s1"
    let first = try Self.nextUpgradeStep(servers: ["v1.29.15+k3s1"], wanted: newest)
    #expect(
      Self.describe(first).contains(
        "through: [\(Self.intermediateVersions.joined(separator: ", "))]"))
    for (from, to) in zip(
      ["v1.29.15+k3s1"] + Self.intermediateVersions, Self.intermediateVersions + [newest])
    {
      let next = try Self.nextUpgradeStep(
        servers: [from, from], wanted: newest, through: Self.intermediateVersions)
      #expect(Self.describe(next).hasPrefix("\(from) to \(to), hop 1 of"))
    }
  }

  @Test(
    "refuses a k3s upgrade if etcd needs an intermediate version first",
    arguments: [
      ("v1.32.3+k3s1", "v1.33.13+k3s2", "through: [v1.32.13+k3s1]"),
      ("v1.33.1+k3s1", "v1.34.13+k3s1", "through: [v1.33.10+k3s1]"),
      ("v1.36.1+k3s1", "v1.37.2+k3s1", "through: [v1.36.6+k3s1]"),
    ])
  func refusesUnsupportedEtcdUpgrade(from: String, to: String, fix: String) throws {
    let refused = Self.describe(try Self.nextUpgradeStep(servers: [from, from], wanted: to))
    #expect(refused.contains("includes etcd 3.") && refused.contains(fix), "\(refused)")
    // The check no longer applies once a server runs the new etcd.
    let inProgress = Self.describe(try Self.nextUpgradeStep(servers: [to, from], wanted: to))
    #expect(inProgress == "\(from) to \(to), hop 1 of 1")
  }

  @Test(
    "v1.33.11 is the first k3s version with etcd 3.6",
    arguments: [(8, 5), (9, 5), (10, 5), (11, 6)])
  func firstWithEtcd36(patch: Int, etcdMinor: Int) {
    let version = K3sVersion(major: 1, minor: 33, patch: patch, build: 1)
    #expect(KnownReleases.etcd(of: version).minor == etcdMinor)
  }

  @Test("random upgrade paths never upgrade etcd from an unsupported patch version")
  func randomPaths() throws {
    var random = SeededGenerator(seed: 11)
    for _ in 0..<2000 {
      let start = K3sVersion(
        major: 1, minor: .random(in: 28...37, using: &random),
        patch: .random(in: 0...14, using: &random),
        build: 1)
      let end = K3sVersion(
        major: 1, minor: .random(in: start.minor...38, using: &random),
        patch: .random(in: 0...14, using: &random), build: 1)
      guard start < end else { continue }
      let location = Self.versionLocation
      let stops = KnownReleases.intermediateVersions(from: start, to: end)
      let next = UpgradePath.next(
        servers: [.init("a", start)], agents: [], wanted: Located(end, at: location),
        by: .inventory(through: stops.map { Located($0, at: location) }))
      guard case .hop(let hop) = next else { continue }
      for (from, to) in zip(
        [start, hop.to] + hop.remainingVersions, [hop.to] + hop.remainingVersions)
      {
        #expect(UpgradePath.isOneHop(from: from, to: to), "\(start) to \(end)")
        let (running, new) = (KnownReleases.etcd(of: from), KnownReleases.etcd(of: to))
        let isReady =
          running.minor == new.minor || new.minor == 6 && running >= .init(minor: 5, patch: 26)
          || new.minor == 7 && running >= .init(minor: 6, patch: 11) || new.minor > 7
        #expect(isReady || running.minor > new.minor, "\(from) to \(to)")
      }
    }
  }

  /// Checks two rules from etcd's upgrade guides and its blog post on "zombie members".
  ///
  /// Members may differ by at most one etcd minor version. Before a minor upgrade, all members must have the fix that
  /// stops removed members from reappearing.
  @Test(
    "etcd upgrades stay safe when runs are interrupted, servers are replaced or the target changes"
  )
  func interruptedUpgrades() throws {
    var random = SeededGenerator(seed: 28)
    for _ in 0..<400 {
      var servers = [K3sVersion](
        repeating: K3sVersion(
          major: 1, minor: .random(in: 28...36, using: &random), patch: 1, build: 1),
        count: [1, 3, 5].randomElement(using: &random)!)
      for _ in 0..<12 {
        let end = try #require(KnownReleases.newest(ofMinor: .random(in: 29...37, using: &random)))
        let oldest = try #require(servers.min())
        let through = oldest < end ? KnownReleases.intermediateVersions(from: oldest, to: end) : []
        let next = UpgradePath.next(
          servers: servers.enumerated().map { .init("master-\($0.offset)", $0.element) },
          agents: [],
          wanted: Located(end, at: Self.versionLocation),
          by: .inventory(through: through.map { Located($0, at: Self.versionLocation) }))
        guard case .hop(let hop) = next else { continue }
        // Simulate an interruption or power loss after some servers are upgraded.
        for index in servers.indices.prefix(.random(in: 0...servers.count, using: &random))
        where servers[index] < hop.to {
          let new = KnownReleases.etcd(of: hop.to)
          for other in servers.map(KnownReleases.etcd) where other.minor < new.minor {
            #expect(new.minor - other.minor == 1, "\(servers) to \(hop.to)")
            let isSafe =
              new.minor == 6
              ? other >= .init(minor: 5, patch: 26) : other >= .init(minor: 6, patch: 11)
            #expect(
              isSafe || servers.contains { KnownReleases.etcd(of: $0).minor >= new.minor },
              "\(servers)")
          }
          servers[index] = hop.to
        }
        // A replacement server joins with the version of an existing server.
        if let release = servers.randomElement(using: &random) {
          servers[servers.indices.randomElement(using: &random)!] = release
        }
      }
    }
  }
}
