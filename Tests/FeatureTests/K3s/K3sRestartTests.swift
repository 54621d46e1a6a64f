import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixK3s

/// What a restart with changed files does on a host: a real shell, and programs that play systemd and k3s.
@Suite("restarts with changed files, in a shell")
struct K3sRestartTests {
  private static let config = "etc/rancher/k3s/config.yaml"
  private static let registries = "etc/rancher/k3s/registries.yaml"
  private static let binary = "usr/local/bin/k3s"
  private static let trial = "var/lib/helix-infra/k3s-trial"
  private static let healthy =
    "case \"$*\" in *lease*) date -u +%FT%TZ ;; *) echo ready=True ;; esac"
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    // It is healthy with whatever says nothing bad of itself.
    try host.program(
      "systemctl",
      """
      bad=$(cat "$ROOT/\(Self.config)" "$ROOT/\(Self.registries)" 2>/dev/null | grep -c bad)
      case "$*" in
      *NRestarts*) echo NRestarts=0 ;;
      *LoadState*k3s-agent*) echo LoadState=loaded ;;
      is-active*) [ "$bad" = 0 ] ;;
      esac
      """)
    try host.program(
      "journalctl", "echo 'kubelet exited: failed to parse kubelet flag: unknown flag: --bad'")
    try host.program("sleep", "true")
    try host.program("k3s", Self.healthy)
    try host.write("kubeconfig", to: "var/lib/rancher/k3s/agent/kubelet.kubeconfig")
    try host.write("old\n", to: Self.config)
  }

  private func restart(
    with files: [String: String], release: K3sVersion? = nil, canGoBack: Bool = true, watch: Int = 0
  ) throws -> Instruction {
    let cluster = try K3sCaseCluster("server master-1 server\nagent worker-1 agent")
    let k3s = try K3sCluster(
      try #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    for (path, text) in files { try host.write(text, to: "\(path).next") }
    return K3sRestart(
      node: K3sNode(cluster: k3s, member: k3s.agents[0], role: .agent, location: cluster.here),
      release: release,
      files: files.sorted { $0.key < $1.key }.compactMap {
        NextFile("/\($0.key).next", content: $0.value)
      }, canGoBack: canGoBack, watch: watch
    ).instruction
  }

  /// Every file that has to do with k3s, as the script left it.
  private var files: [String: String] {
    get throws {
      try host.files(below: ["etc/rancher/k3s", "usr/local/bin", "var/lib/helix-infra"])
    }
  }

  @Test(
    "the time limit follows the last start only where that start is a fair measure",
    arguments: [
      ("notify", "", "120"), ("exec", "", "600"), ("simple", "", "600"),
      ("notify", "2001-01-01", "600"), ("notify", "2101-01-01", "120"),
    ])
  func timeLimit(_ type: String, _ startOfHostWithImages: String, _ seconds: String) throws {
    try host.program(
      "systemctl",
      """
      case "$*" in
      *Monotonic*) printf '%s\\n' ExecMainStartTimestampMonotonic=5000000 ActiveEnterTimestampMonotonic=15000000 ;;
      *Type*) echo Type=\(type) ;;
      *ExecMainStartTimestamp*) echo 'ExecMainStartTimestamp=\(startOfHostWithImages) 00:00:00 UTC' ;;
      esac
      """)
    if !startOfHostWithImages.isEmpty {
      try host.write("", to: "var/lib/rancher/k3s/agent/images/app.tar")
    }
    let cluster = try K3sCaseCluster("server master-1 server\nagent worker-1 agent")
    let k3s = try K3sCluster(
      try #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    let restart = K3sRestart(
      node: k3s.node(k3s.agents[0], .agent, at: cluster.here), release: nil, files: [],
      canGoBack: true, watch: 0)
    let ran = try host.run(.run(script: "set -eu\n\(restart.limit)\necho $limit"))
    #expect(ran.output == "\(seconds)\n", "\(ran.all)")
  }

  @Test("new files that are good stay, and nothing is left of the old ones")
  func good() throws {
    let ran = try host.run(
      restart(with: [Self.config: "good\n", Self.registries: "mirrors\n"], watch: 2))
    #expect(ran.status == 0, "\(ran.all)")
    #expect(ran.output.contains("watching worker-1 for 2 s"))
    #expect(try host.read(Self.config) == "good\n" && host.read(Self.registries) == "mirrors\n")
    let files = try files.keys.filter { !$0.hasSuffix("/k3s") && !$0.hasSuffix(".lock") }.sorted()
    #expect(files == [Self.config, Self.registries])
  }

  @Test("new files that are bad are taken back, with their cause, and are doubted from then on")
  func bad() throws {
    let restart = try restart(with: [Self.config: "bad\n", Self.registries: "mirrors\n"])
    let ran = try host.run(restart)
    #expect(ran.status == 81, "\(ran.all)")
    #expect(ran.output.contains("unknown flag: --bad"))
    #expect(try host.read(Self.config) == "old\n")
    #expect(throws: (any Error).self) { try host.read(Self.registries) }
    let state = try host.ask(K3sHostState.fact)
    #expect(!state.hasUnverifiedFiles)
    let taken = try #require(state.rolledBack)
    let cluster = try K3sCaseCluster("server master-1 server\nagent worker-1 agent")
    let k3s = try K3sCluster(
      try #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    let node = K3sNode(cluster: k3s, member: k3s.agents[0], role: .agent, location: cluster.here)
    let same = [(Self.config, "bad\n"), (Self.registries, "mirrors\n")].compactMap {
      NextFile("/\($0.0).next", content: $0.1)
    }
    #expect(taken.doubt(of: same, on: node)?.reason?.contains("kubelet") == true)
    #expect(taken.doubt(of: [same[1]], on: node) == nil)
  }

  @Test("a host that is not healthy with its old files either is told apart from a bad change")
  func badHost() throws {
    try host.write("bad, too\n", to: Self.config)
    let ran = try host.run(restart(with: [Self.registries: "mirrors\n"]))
    #expect(ran.status == 82, "\(ran.all)")
    #expect(throws: (any Error).self) { try host.read(Self.registries) }
    #expect(try host.ask(K3sHostState.fact).rolledBack == nil)
  }

  @Test("where nothing changes, or the data allows no way back, nothing is taken back")
  func noWayBack() throws {
    let ran = try host.run(restart(with: [Self.config: "bad\n"], canGoBack: false))
    #expect(ran.status == 84, "\(ran.all)")
    #expect(try host.read(Self.config) == "bad\n")
    #expect(try host.run(restart(with: [:])).status == 84)
  }

  @Test(
    "the k3s that ran before stays as k3s.prev, and comes back from where an older helix-infra kept it"
  )
  func binary() throws {
    let old = try host.read(Self.binary)
    try host.date(Self.binary, "2001-01-01")
    let restart = try restart(with: [Self.binary: "new"])
    try host.program("k3s.next", Self.healthy + " # new")
    let new = try host.read("\(Self.binary).next")
    let good = try host.run(restart)
    #expect(good.status == 0, "\(good.all)")
    #expect(try host.read("\(Self.binary).prev") == old && host.read(Self.binary) == new)
    // It put the release there, noted its name, and was killed.
    try host.write("v1.29.15+k3s1\n", to: Self.trial)
    #expect(try host.ask(K3sHostState.fact).hasUnverifiedFiles)
    try host.write("bad\n", to: Self.config)
    let bad = try host.run(self.restart(with: [:]))
    #expect(bad.status == 82, "\(bad.all)")
    #expect(try host.read(Self.binary) == old)
  }

  @Test("a release that is not healthy goes back to one that reports its own version")
  func release() throws {
    let old = try host.read(Self.binary)
    let restart = try restart(with: [Self.binary: "new"], release: K3sVersion("v1.30.8+k3s1"))
    try host.program("k3s.next", "exit 1")
    let ran = try host.run(restart)
    #expect(ran.status == 81, "\(ran.all)")
    #expect(try host.read(Self.binary) == old)
  }

  @Test("a way back that was cut short is ended first, whatever the next plan brings")
  func unfinishedWayBack() throws {
    for (files, end, config) in [
      ([:], 81, "old\n"), ([Self.config: "good\n"], 0, "good\n"),
      ([Self.registries: "m\n"], 0, "old\n"),
    ] as [([String: String], Int32, String)] {
      try host.write("bad\n", to: Self.config)
      try host.write("old\n", to: "\(Self.config).old")
      // The script names whole paths, which the folder of this test comes before.
      try host.write("old \(host.path(Self.config))\nback\n", to: Self.trial)
      let ran = try host.run(restart(with: files))
      #expect(ran.status == end, "\(ran.all)")
      #expect(try host.read(Self.config) == config)
      #expect(try !host.ask(K3sHostState.fact).hasUnverifiedFiles)
    }
  }

  /// Kills the script with the n-th command that changes something, as a host does that loses its power.
  @Test("a host that is switched off at any moment ends with all old files or with all new ones")
  func switchedOff() throws {
    for isGood in [true, false] {
      var isOver = false
      var moment = 0
      while !isOver {
        moment += 1
        try? host.remove("var/lib/helix-infra")
        try? host.remove("etc/rancher/k3s")
        try host.write("old\n", to: Self.config)
        try host.write("old mirrors\n", to: Self.registries)
        try host.write("", to: "var/lib/helix-infra/k3s-taken-back")
        let word = isGood ? "good" : "bad"
        let files = [Self.config: "\(word)\n", Self.registries: "\(word) mirrors\n"]
        let restart = try restart(with: files)
        for name in ["mv", "ln", "rm", "chmod"] {
          try host.program(
            name,
            """
            count=$(($(cat "$ROOT/count" 2>/dev/null || echo 0) + 1))
            echo "$count" >"$ROOT/count"
            [ "$count" = \(moment) ] || exec /bin/\(name) "$@"
            /bin/\(name) "$@"
            kill -9 "$PPID"
            """)
        }
        try host.write("0\n", to: "count")
        let cut = try host.run(restart)
        isOver = cut.status != 9 && cut.status != 137 && cut.status != -9
        for name in ["mv", "ln", "rm", "chmod"] { try host.remove("bin/\(name)") }
        // The next plan brings what is not there yet.
        let missing = try files.filter { try host.read($0.key) != $0.value }
        if !isOver { _ = try host.run(self.restart(with: missing)) }
        let ends = try [host.read(Self.config), host.read(Self.registries)]
        let isOld = ends == ["old\n", "old mirrors\n"]
        let isNew = ends == ["\(word)\n", "\(word) mirrors\n"]
        #expect(isOld || (isGood && isNew), "cut at \(moment): \(ends)")
        let left = try self.files.keys.filter { $0.hasSuffix(".old") || $0.hasSuffix(".next") }
        #expect(left.isEmpty, "cut at \(moment): \(left)")
      }
      #expect(moment > 8)
    }
  }
}
