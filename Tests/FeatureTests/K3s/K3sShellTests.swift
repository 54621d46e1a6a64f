import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixK3s

/// Runs fact and step scripts in a real shell, with a temporary directory as the host's root.
@Suite("k3s scripts in a shell")
struct K3sShellTests {
  private let host: ShellHost
  private let canary = "canary-c0ffee-token"

  init() throws {
    host = try ShellHost(directories: [
      "etc/rancher/k3s/config.yaml.d", "etc/systemd/system", "usr/local/bin",
    ])
  }

  @Test("a restore keeps the unit's flags, decompresses the snapshot and detects completion")
  func restore() throws {
    let fixture = try #require(K3sCase.all.first { $0.name == "restore-a-snapshot" })
    let steps = try planCluster(fixture.cluster, fixture.observation()).graph.steps
    let reset = try #require(steps.first { $0.id.name == "reset" }?.instructions.last?.script)
    let host = try ShellHost()
    let folder = "/var/lib/rancher/k3s/server/db/snapshots"
    try host.write(
      "server: https://192.0.2.12:6443\nlog: /var/log/k3s.log\ndisable: [traefik]\n",
      to: "etc/rancher/k3s/config.yaml")
    try host.write("secret\n", to: "etc/rancher/k3s/token")
    // The k3s stub prints its config, the snapshot and the completion message.
    try host.program(
      "k3s",
      #"""
      cat "$3"
      for word in "$@"; do case $word in *=*snapshot*) cat "${word#*=}" ;; esac; done
      echo 'restart without --cluster-reset flag now' >&2
      """#)
    try host.program(
      "systemctl",
      "echo 'ExecStart={ path=/usr/local/bin/k3s ; argv[]=/usr/local/bin/k3s server --server https://a"
        + " --flannel-backend none --cluster-init ; ignore_errors=no ; }'")
    let pattern = /snapshot=\/[^\n]*/
    let script = """
      mkdir -p /var/lib/rancher/k3s/server/db/etcd \(folder)
      echo packed | gzip >\(folder)/s.zip
      \(reset.replacing(pattern, with: "snapshot=\(folder)/s.zip"))
      """
    let ran = try host.run(.run(script: script))
    #expect(
      ran.status == 0 && ran.output.hasPrefix("disable:\n  - traefik\npacked\n"), "\(ran.all)")
    let call = try #require(try host.calls.first { $0.hasPrefix("server") })
    #expect(call.contains(" --flannel-backend none --cluster-reset "), "\(call)")
    #expect(!call.contains("https://a") && !call.contains("cluster-init"))
  }

  @Test("the scripts installed on hosts are POSIX sh")
  func leftScriptsParse() throws {
    let scripts = [
      NodeScripts.kill, NodeScripts.uninstall(.server), NodeScripts.uninstall(.agent),
      JoinDiagnosis.diagnosis.script, K3sQuorum.script,
    ]
    #expect(try unreadable(scripts) == "")
  }

  @Test("every fact runs and parses on a host without k3s")
  func factsOnAnyHost() throws {
    #expect(try host.ask(InstalledBinary.fact) == nil)
    #expect(try host.ask(TokenFile.fact) == nil)
    #expect(try !host.ask(InstalledConfig.fact).exists)
    #expect(try host.ask(InstalledUnit.fact(.server)).text == nil)
    #expect(try host.ask(K3sHostState.fact).serverCA == nil)
    #expect(try host.ask(NodeList.fact) == nil)
    #expect(try !host.ask(MachineFacts.fact).machine.isEmpty)
    #expect(try host.ask(ClockReading.fact).host > 1_700_000_000)
    #expect(try host.ask(TakenPort.fact([1])) == [])
    #expect(try host.ask(EndpointProbe.fact(["127.0.0.1:1"])) == ["127.0.0.1:1": .nothing])
  }

  @Test(
    "measures free space on the file systems that k3s will write to",
    arguments: ["sh", "bash", "busybox sh"])
  func room(shell: String) throws {
    let disks = """
      df() {
        echo Filesystem
        for at; do
          case $at in
          -*) ;;
          */var/lib/rancher) echo 'a 1 1 300000 1% /data' ;;
          *) echo 'b 1 1 900000 1% /' ;;
          esac
        done
      }
      """
    #expect(try host.ask(MachineFacts.fact, after: disks, in: shell).data.free == 900_000)
    try host.root.folder("var/lib/rancher")
    let machine = try host.ask(MachineFacts.fact, after: disks, in: shell)
    #expect(machine.data.free == 300_000 && machine.binary.free == 900_000)
    #expect(machine.obstacle(to: .install) != nil && machine.obstacle(to: .upgrade) == nil)
  }

  @Test("a node password is rejected only if the journal reports it", arguments: ["", "0123"])
  func rejectedPassword(invocation: String) throws {
    for line in ["Node password rejected", "started"] {
      let stubs = """
        systemctl() { printf '%s\\n' Id=k3s-agent.service ActiveState=activating InvocationID=\(invocation); }
        journalctl() { echo \(line); }
        """
      let isRejected = !invocation.isEmpty && line != "started"
      #expect(try host.ask(K3sHostState.fact, after: stubs).passwordIsRejected == isRejected)
    }
  }

  @Test(
    "parses the properties of both units in any order",
    arguments: ["sh", "bash", "busybox sh"])
  func units(shell: String) throws {
    let said = """
      systemctl() {
        [ "$1" = show ] || { echo disabled; return 1; }
        printf '%s\\n' MainPID=0 InvocationID= Id=k3s.service ActiveState=failed \
          UnitFileState=enabled '' UnitFileState=disabled Id=k3s-agent.service \
          ActiveState=inactive MainPID=0
      }
      """
    let state = try host.ask(K3sHostState.fact, after: said, in: shell)
    // `systemctl is-enabled` takes precedence over the cached UnitFileState.
    #expect(
      state.unit(.server) == K3sHostState.Unit(name: "k3s", activity: "failed", isEnabled: false))
    #expect(
      state.unit(.agent)
        == K3sHostState.Unit(name: "k3s-agent", activity: "inactive", isEnabled: false))
    let silent = try host.ask(K3sHostState.fact, after: "systemctl() { return 1; }", in: shell)
    #expect(silent.unit(.server).activity == "unknown")
  }

  @Test(
    "parses the etcd voting status that a server reports", arguments: ["sh", "bash", "busybox sh"])
  func votes(shell: String) throws {
    let none = try EtcdStatus(shellOutput(K3sQuorum.script, in: shell))
    #expect(none == EtcdStatus(etcd: .absent, isLearner: false, isReady: false, voters: nil))
    try host.root.folder("var/lib/rancher/k3s/server/db/etcd/member")
    try host.root.program(
      """
      #!/bin/sh
      case "$*" in
      *readyz*) exit 0 ;;
      *jobs*) [ "$HELIX_JOBS" != hidden ] || exit 1; printf 'job m1 Complete\\njob m2 \\njob m3 SuccessCriteriaMet Complete\\njob m2 \\n' ;;
      *) printf 'True:MemberNotLearner m1 True\\n: w1 True\\nTrue:MemberNotLearner m2 Unknown\\nFalse:MemberIsLearner m3 True\\nFalse:Unhealthy m4 True\\nFalse:NotAMember m5 True\\n' ;;
      esac
      """, "usr/local/bin/k3s")
    let said = """
      systemctl() { return 0; }
      curl() {
        case "$*" in
        */health) echo '{"health":"true","reason":""}' ;;
        */metrics) echo 'etcd_server_is_learner 0' ;;
        esac
      }
      """
    var word = EtcdStatus(
      etcd: .healthy, isLearner: false, isReady: true,
      voters: ["m1": true, "m2": false, "m4": false], upgrading: ["m2"])
    word.unhealthy = ["m4"]
    #expect(try EtcdStatus(shellOutput(K3sQuorum.script, after: said, in: shell)) == word)
    // If upgrade Jobs cannot be listed, the server is not ready, because a Job could restart any server.
    let hidden = "export HELIX_JOBS=hidden\n\(said)"
    let blind = try #require(EtcdStatus(shellOutput(K3sQuorum.script, after: hidden, in: shell)))
    #expect(!blind.isReady && blind.voters?.count == 3 && blind.upgrading.isEmpty)
    let down = "systemctl() { return 3; }\ncurl() { return 22; }"
    #expect(
      try EtcdStatus(shellOutput(K3sQuorum.script, after: down, in: shell))
        == EtcdStatus(etcd: .unhealthy, isLearner: false, isReady: false, voters: nil))
  }

  @Test(
    "parses the etcd member list and ignores the fallback that lists only the local server",
    arguments: ["sh", "bash", "busybox sh"])
  func members(shell: String) throws {
    try host.root.folder("var/lib/rancher/k3s/server/db/etcd/member")
    try host.write("m1-3a5f17c2", to: "var/lib/rancher/k3s/server/db/etcd/name")
    // k3s pkg/etcd/etcd.go, `infoHandler`: etcd's MemberListResponse, encoded with Go's encoding/json.
    let said = { (answer: String) in
      """
      systemctl() { return 3; }
      curl() {
        case "$*" in
        */health) echo '{"health":"true","reason":""}' ;;
        */metrics) printf 'etcd_server_is_leader 1\netcd_server_is_learner 0\n' ;;
        *https://127.0.0.1:6443/db/info) printf %s '{"members":[\(answer)]}' ;;
        esac
      }
      """
    }
    let m1 = #"{"ID":1,"name":"m1-3a5f17c2","peerURLs":["https://192.0.2.11:2380"]}"#
    let m2 =
      #"{"ID":2,"name":"m-2-0b1c2d3e","peerURLs":["https://192.0.2.12:2380"],"isLearner":true}"#
    let m3 = #"{"ID":3,"peerURLs":["https://192.0.2.13:2380"]}"#
    var expected = EtcdStatus(etcd: .healthy, isLearner: false, isReady: false, voters: nil)
    expected.isLeader = true
    expected.member = "m1-3a5f17c2"
    expected.members = ["m1-3a5f17c2": true, "m-2-0b1c2d3e": false, "unnamed": true]
    let three = said([m1, m2, m3].joined(separator: ","))
    #expect(try EtcdStatus(shellOutput(K3sQuorum.script, after: three, in: shell)) == expected)
    // If etcd does not respond, older k3s versions list only the local server, without an ID.
    expected.members = nil
    let alone = said(#"{"name":"m1-3a5f17c2","clientURLs":["https://127.0.0.1:2379"]}"#)
    #expect(try EtcdStatus(shellOutput(K3sQuorum.script, after: alone, in: shell)) == expected)
    // A tombstone means that the member was removed while running and will rejoin.
    expected.member = nil
    try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/tombstone")
    #expect(try EtcdStatus(shellOutput(K3sQuorum.script, after: alone, in: shell)) == expected)
  }

  private func shellOutput(
    _ script: String, after prelude: String = "", in shell: String
  ) throws -> String {
    try host.run(script: "\(prelude)\n\(script)", in: shell).output
  }

  #if os(Linux)
    @Test("a port that another process listens on is reported with the process's name")
    func takenPort() throws {
      let listener = try Listener()
      let name = try String(contentsOfFile: "/proc/self/comm", encoding: .utf8)
        .trimmingCharacters(in: .newlines)
      #expect(
        try host.ask(TakenPort.fact([listener.port])) == [
          TakenPort(port: listener.port, process: name)
        ])
    }
  #endif

  @Test("parses files with CRLF line endings")
  func windowsLineEnds() throws {
    let config = "# by hand\ntoken: \(canary)\n\ntls-san:\n- 192.0.2.10\ndisable: [traefik]\n"
    let registries = "mirrors:\n  docker.io:\n    endpoint: [https://mirror.example]\n"
    let seen = try ["\n", "\r\n"].map { lineEnd in
      try host.write(config.replacing("\n", with: lineEnd), to: "etc/rancher/k3s/config.yaml")
      try host.write(
        registries.replacing("\n", with: lineEnd), to: "etc/rancher/k3s/registries.yaml")
      let shown = try #require(try host.ask(InstalledRegistries.fact)).shown.description
      #expect(shown.contains("endpoint: [https://mirror.example]"))
      return try host.ask(InstalledConfig.fact).settings
    }
    #expect(seen[0]?["tls-san"] == .list(["192.0.2.10"]))
    #expect(seen[0]?["token"] != nil && seen[0] == seen[1])
  }

  @Test("`key+` appends to a list, even in the file that sets `key`")
  func additions() {
    let file = "node-label:\n  - a=b\nnode-label+:\n  - c=d\ntls-san+: [192.0.2.10]\n"
    let settings = K3sConfigReader.entries(file).map(K3sSettings().overlaid)
    #expect(settings?["node-label"] == .list(["a=b", "c=d"]))
    #expect(settings?["tls-san"] == .list(["192.0.2.10"]) && settings?.values.count == 2)
    let host = K3sSettings(["node-label+": .list(["e=f"]), "flannel-iface": .text("eth1")])
    let both = settings?.overlaid(by: host)
    #expect(both?["node-label"] == .list(["a=b", "c=d", "e=f"]) && both?["flannel-iface"] != nil)
  }

  @Test("a secret in the config never leaves the host, however it is written")
  func secretsInConfigStay() throws {
    try host.write(
      """
      # token: \(canary)
      token: "\(canary)"   # the \(canary)
      'agent-token': \(canary)
      etcd-s3-secret-key:
        \(canary)
      etcd-s3-access-key: '\(canary)'
      vpn-auth: \(canary)  # the \(canary)
      datastore-endpoint: >-
        mysql://\(canary)
        @tcp(db)/k3s
      disable: [traefik, "servicelb"]
      tls-san:
      # \(canary)
      - 192.0.2.10
      secrets-encryption: true
      """, to: "etc/rancher/k3s/config.yaml")
    try host.write(
      "token: \(canary)\nnode-label+:\n- a=b\n", to: "etc/rancher/k3s/config.yaml.d/a.yaml")
    let (answer, raw) = try host.askRaw(InstalledConfig.fact)
    #expect(!raw.contains(canary))
    let settings = try #require(answer.settings)
    #expect(settings["disable"] == .list(["traefik", "servicelb"]))
    #expect(settings["tls-san"] == .list(["192.0.2.10"]))
    #expect(settings["secrets-encryption"] == .text("true"))
    let fingerprint = try fingerprint(of: canary)
    for key in ["token", "agent-token", "etcd-s3-access-key", "vpn-auth"] {
      #expect(settings[key]?.words == [.hidden(fingerprint)], "\(key)")
    }
    #expect(answer.overlays == ["a.yaml node-label+ token"])
    for odd in ["\u{FEFF}token: \(canary)", "  token: \(canary)", "server: x # token: \(canary)"] {
      try host.write("\(odd)\n", to: "etc/rancher/k3s/config.yaml")
      let (_, raw) = try host.askRaw(InstalledConfig.fact)
      #expect(!raw.contains(canary), "\(odd)")
    }
  }

  @Test("reports the CA hash and password fingerprint of short and full tokens")
  func tokenForms() throws {
    let hash = String(repeating: "ab", count: 32)
    let fingerprint = try fingerprint(of: canary)
    try host.write(canary + "\n", to: "etc/rancher/k3s/token")
    var (answer, raw) = try host.askRaw(TokenFile.fact)
    #expect(answer?.caHash == nil && answer?.password == fingerprint && !raw.contains(canary))
    try host.write("K10\(hash)::server:\(canary)\n", to: "etc/rancher/k3s/token")
    (answer, raw) = try host.askRaw(TokenFile.fact)
    #expect(answer?.caHash == hash && answer?.password == fingerprint && !raw.contains(canary))
  }

  @Test("a secret in a unit's flags or environment never leaves the host")
  func secretsInUnitStay() throws {
    try host.write(
      """
      [Service]
      Environment=K3S_TOKEN=\(canary)
      ExecStart=/usr/local/bin/k3s \\
          server \\
      \t'--cluster-init' \\
      \t'--token' \\
      \t'\(canary)' \\
      \t'--agent-token=\(canary)' \\
      \t'--disable' 'traefik'

      """, to: "etc/systemd/system/k3s.service")
    try host.write("K3S_TOKEN='\(canary)'\n", to: "etc/systemd/system/k3s.service.env")
    let (answer, raw) = try host.askRaw(InstalledUnit.fact(.server))
    #expect(!raw.contains(canary))
    #expect(answer.variables == ["K3S_TOKEN"])
    #expect(answer.text == "[Service]\nEnvironment=‹redacted›\nExecStart=‹redacted›\n")
  }

  @Test("recognizes the unit and scripts that helix-infra installed")
  func ownUnit() throws {
    try host.write(NodeScripts.unit(.agent), to: "etc/systemd/system/k3s-agent.service")
    try host.write(NodeScripts.kill, to: "usr/local/bin/k3s-killall.sh")
    let answer = try host.ask(InstalledUnit.fact(.agent))
    #expect(answer.isOurs)
    #expect(answer.scripts.count == 1 && answer.scripts.values.first?.count == 64)
  }

  @Test("rewrites only the server address and names in a kubeconfig")
  func kubeconfig() throws {
    try host.write(
      """
      apiVersion: v1
      clusters:
      - cluster:
          certificate-authority-data: REFUQQ==
          server: https://127.0.0.1:6443
        name: default
      contexts:
      - context:
          cluster: default
          user: default
        name: default
      current-context: default
      users:
      - name: default
        user:
          client-key-data: a2V5

      """, to: "etc/rancher/k3s/k3s.yaml")
    let rewrite = KubeconfigRewrite(server: "https://192.0.2.10:6443", name: "helix")
    let text = try host.run(script: rewrite.script).output
    #expect(!text.contains("default") && !text.contains("127.0.0.1"))
    #expect(text.contains("server: https://192.0.2.10:6443\n  name: helix\n"))
    #expect(text.contains("- name: helix\n") && text.contains("current-context: helix\n"))
    let served = try #require(try host.ask(KubeconfigContent.served(rewrite)))
    try host.write(text, to: "kept")
    let path = host.path("kept")
    let kept = try #require(try host.ask(KubeconfigContent.kept(at: path, name: "helix")))
    #expect(kept.values == served.values && kept.values.count == 3)
    #expect(kept.hasOwnEntry && kept.clusters == 1)
  }
}

extension K3sShellTests {
  private func fingerprint(of text: String) throws -> String {
    let script = "HELIX_KEY=key\n\(FactPrelude.script)\nprintf '%s' \(text) | helix_fingerprint"
    return try run(script: script).output.trimmingCharacters(in: .newlines)
  }
}

#if os(Linux)
  /// A socket that listens on a loopback port until it is deinitialized.
  private final class Listener {
    let port: Int
    private let descriptor: Int32

    init() throws {
      descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
      var address = sockaddr_in()
      address.sin_family = sa_family_t(AF_INET)
      address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
      var size = socklen_t(MemoryLayout<sockaddr_in>.size)
      let opened = withUnsafeMutablePointer(to: &address) { [descriptor] pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
          bind(descriptor, pointer, size) == 0 && listen(descriptor, 1) == 0
            && getsockname(descriptor, pointer, &size) == 0
        }
      }
      port = Int(UInt16(bigEndian: address.sin_port))
      try #require(opened)
    }

    deinit { close(descriptor) }
  }
#endif
