import Foundation
import HelixApp
@testable import HelixCLI
import HelixCluster
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec
@testable import HelixSupportBundle
import TestSupport
import Testing

@Suite("support-bundle")
struct SupportBundleTests {
  private let root: ScratchFolder

  /// Creates a project with unreachable hosts.
  ///
  /// Connections fail without using the network.
  init() throws {
    root = try ScratchFolder()
    try root.write(
      """
      all:
        vars:
          ansible_ssh_common_args: -o ProxyCommand=false
          ansible_become_password: canaryAAAAAA
        children:
          master: { hosts: { master-1: { ansible_host: 192.0.2.1 } } }
          worker: { hosts: { worker-1: { ansible_host: 192.0.2.2 } } }
      """, to: "inventory/hosts.yaml")
    try root.write(
      """
      cluster: helix
      k3s: { version: v1.29.4+k3s1, servers: master, agents: worker, token: { secret: k3s-token } }
      rollout:
        hooks: { before: "curl -u me:canaryBBBBBB https://example.org" }
      """, to: "inventory/cluster.yaml")
    try root.write("canaryCCCCCC\n", to: "secrets/k3s-token")
    try root.write("canaryDDDDDD\n", to: "secrets/old-token")
  }

  private var supportBundle: HelixCommand {
    HelixCommand(
      [helixInfra, "support-bundle"], in: URL(fileURLWithPath: root.path),
      environment: ["PATH": "/usr/bin:/bin", "HOME": root.path, "LINODE_TOKEN": "canaryEEEEEE"])
  }

  /// Unpacks an archive with the system's tar, and returns its files.
  private func unpack(_ archive: String) throws -> [String: String] {
    let ran = try run(
      "/bin/tar", ["-xzf", root.file(archive), "--strip-components=1", "-C", root.folder("out")])
    try #require(ran.status == 0, "\(ran.all)")
    return Dictionary(
      uniqueKeysWithValues: root.files(below: "out").map { ($0, root.text(of: "out/\($0)")) })
  }

  @Test("if no host is reachable, archives the redacted local data and lists the missing parts")
  func withoutHosts() throws {
    let secrets = "canaryAAAAAA canaryBBBBBB canaryCCCCCC canaryDDDDDD canaryEEEEEE"
    try root.write("{}\n", to: ".helix-infra/runs/20260101T000000Z-1.jsonl")
    try root.write(
      #"{"text":"hook printed \#(secrets)"}"#, to: ".helix-infra/runs/20260102T000000Z-1.jsonl")
    let before = root.files(below: ".")
    let ran = try supportBundle("-o", "b.tar.gz")
    try #require(ran.status == 0, "\(ran.all)")
    #expect(
      ran.output
        == "Wrote b.tar.gz. Missing: master-1, worker-1, events.txt; see missing.txt in the archive.\n"
    )
    #expect(root.files(below: ".").filter { !before.contains($0) } == [".gitignore", "b.tar.gz"])
    #expect(try root.mode(of: "b.tar.gz") == 0o600)
    let files = try unpack("b.tar.gz")
    #expect(
      files.keys.sorted() == [
        "facts.json", "last-run.jsonl", "missing.txt", "status.json", "status.txt", "version.txt",
      ])
    #expect(files["last-run.jsonl"]?.contains("hook printed ‹secret in the inventory›") == true)
    #expect(files["missing.txt"]?.contains("# worker-1\nworker-1") == true, "\(files)")
    #expect(!files.values.contains { $0.contains("canary") }, "\(files)")
  }

  @Test("includes the cluster's last run, even if the record has no inventory")
  func lastRunOfCluster() throws {
    try FileManager.default.moveItem(
      atPath: root.file("inventory"), toPath: root.folder("clusters") + "/helix")
    for (day, name) in [(1, "helix"), (2, "other")] {
      try root.write(
        #"{"changes":{},"cluster":"\#(name)","event":"run-started","parallelism":1,"steps":1,"time":"2026-01-01T00:00:00.000Z","version":1}"#,
        to: ".helix-infra/runs/2026010\(day)T000000Z-1.jsonl")
    }
    let ran = try supportBundle("-o", "b.tar.gz", "-i", "clusters/helix")
    try #require(ran.status == 0, "\(ran.all)")
    #expect(try unpack("b.tar.gz")["last-run.jsonl"]?.contains(#""helix""#) == true)
  }

  @Test("support-bundle does not overwrite an existing file")
  func existingFile() throws {
    try root.write("mine", to: "b.tar.gz")
    let ran = try supportBundle("-o", "b.tar.gz")
    #expect(ran.status == 1 && ran.errors.contains("why: file exists"), "\(ran.all)")
    #expect(throws: Diagnostic.self) { try TarArchive(time: 0).create(at: root.file("b.tar.gz")) }
    #expect(root.text(of: "b.tar.gz") == "mine")
  }

  @Test("warns about missing and unreadable secrets, even unused ones")
  func unreadableSecret() throws {
    try FileManager.default.removeItem(atPath: root.file("secrets/k3s-token"))
    try root.write("two\nlines\n", to: "secrets/unused")
    let ran = try supportBundle("-o", "b.tar.gz")
    try #require(ran.status == 0, "\(ran.all)")
    #expect(ran.output.hasSuffix("review it before you share it.\n"), "\(ran.all)")
    let missing = try unpack("b.tar.gz")["missing.txt"] ?? ""
    for text in ["a secret may not be redacted", "k3s-token", "secrets/unused"] {
      #expect(missing.contains(text), "\(missing)")
    }
  }

  @Test("the logs command never runs SOPS_AGE_KEY_CMD, which could prompt the user")
  func logsIsNotInteractive() throws {
    try root.program("#!/bin/sh\necho asked >\(root.file("asked"))\n", "bin/key")
    let environment = [
      "PATH": "/usr/bin:/bin", "HOME": root.path, "SOPS_AGE_KEY_CMD": root.file("bin/key"),
    ]
    let directory = URL(fileURLWithPath: root.path)
    let ran = try run(helixInfra, ["logs", "master-1"], in: directory, environment: environment)
    #expect(ran.status == 255 && !root.files(below: ".").contains("asked"), "\(ran.all)")
    _ = try run(helixInfra, ["support-bundle"], in: directory, environment: environment)
    #expect(root.files(below: ".").contains("asked"))
  }

  @Test("writes a valid tar archive for long file names and any file size")
  func archive() throws {
    let long = SupportBundle.file("journals", HostName(String(repeating: "../h", count: 25)), "log")
    let files = [long: "ä\n", "empty": "", "block": String(repeating: "x", count: 512)]
    var archive = TarArchive(time: 1_700_000_000)
    for (path, text) in files { archive.add("top/\(path)", text) }
    try archive.create(at: root.file("a.tar.gz"))
    #expect(try unpack("a.tar.gz") == files)
  }

  @Test("redacts an adopted node's credentials in its configuration and journal")
  func adoptedNode() throws {
    try writeAdoptedNode()
    let inventory = try Project.inventory(root.file("inventory"), reader: DiskSourceReader())
    let cluster = try K3sCluster(#require(inventory.cluster), inventory: inventory, managed: [])
    let observation = try observe(
      [SupportFacts.credentials.request] + RedactedNodeConfig.requests(.server, in: cluster))
    let config = try RedactedNodeConfig.text(of: "master-1", .server, in: observation)
    var bundle = SupportBundle()
    bundle.credentials["master-1"] = try SupportFacts.credentials.value(
      in: observation, of: "master-1")
    bundle.files["config"] = config
    bundle.files["journal"] = """
      started canary01 canary02 canary03 canary04 canary05 canary06 canary07 canary08 canary09
      canary@10 canary11 canary12 canary13 canary14 canary15 canary16 canary17 canary18 canary19
      canary20 canary21
      """
    let store = SecretsContext(inventory).store(directory: root.file("secrets"))
    let known = KnownSecrets(inventory, in: store, environment: [:])
    let text = bundle.redactedFiles(known, SupportBundleText()).map(\.text).joined()
    #expect(!text.contains("canary"), "\(text)")
    for kept in [
      "  - eviction-hard=nodefs.available<90%\n", "tokn: ‹redacted›\n", "started ‹secret on ",
      " --tokn=‹redacted› --node-label a=b\n", "HTTPS_PROXY=‹redacted›\n", "10-s3.yaml\n",
    ] {
      #expect(text.contains(kept), "\(kept) is not in \(text)")
    }
  }

  @Test(
    "event collection drops a truncated first line and reports query errors")
  func events() throws {
    let cut = "nary\n" + String(repeating: "x", count: 2 << 20)
    #expect(try !SupportFacts.events.parse(FactAnswer(status: 0, output: cut)).contains("nary"))
    let error = #expect(throws: Diagnostic.self) {
      try SupportFacts.events.parse(FactAnswer(status: 1, output: "etcdserver: no leader\n"))
    }
    #expect(error?.reason == "etcdserver: no leader")
  }

  private func writeAdoptedNode() throws {
    let command =
      "/usr/local/bin/k3s server --token canary01 --agent-token-file \(root.file("agent"))"
      + " --tokn=canary-typo --node-label a=b"
    let unit = "etc/systemd/system/k3s.service"
    let files = [
      "agent": "canary02",
      "etc/rancher/k3s/config.yaml": """
      # token: canary03
      vpn-auth: name=tailscale,joinKey=canary04
      tokn: canary-typo
      canary-stray-line
      kubelet-arg:
        - eviction-hard=nodefs.available<90%
      etcd-s3-access-key: "canary05"
      """,
      "etc/rancher/k3s/config.yaml.d/10-s3.yaml": "etcd-s3-secret-key: >-\n  canary06\n",
      "etc/rancher/k3s/registries.yaml": """
      configs:
        one: { auth: { username: me, password: canary07 } }
        two:
          auth:
            auth: \(Base64.encode(Array("me:canary08".utf8)))
      """,
      "\(unit).env": """
      K3S_DATASTORE_ENDPOINT="postgres://me:canary09@db/k3s"
      HTTPS_PROXY=http://me:canary%4010@proxy:3128
      #K3S_TOKEN=canary11
      AWS_SECRET_ACCESS_KEY='canary12'
      """,
      unit: "[Service]\nEnvironment=\"ODD=canary13\"\nExecStart=\(command)\n",
      "var/lib/rancher/k3s/server/token": "K10ab12::server:canary14\n",
      "var/lib/rancher/k3s/server/cred/passwd": "canary15,node,node,k3s:agent\n",
      "var/lib/helix-infra/k3s-tokens": "canary16\ncanary17\n",
      "etc/rancher/node/password": "canary18\n", "etc/rancher/k3s/token": "canary19\n",
      "var/lib/helix-infra/k3s-files/a.path": "secret \(root.file("own"))\n",
      "own": "users:\n  - user:\n      token: canary20\n", "own.old": "canary21,admin,1\n",
    ]
    for (path, text) in files { try root.write(text, to: path) }
    // Stub systemctl with the output format of systemd 257.
    try root.program(
      """
      #!/bin/sh
      case " $* " in *' k3s.service '*) ;; *) [ "$1" = show ]; exit ;; esac
      [ "$1" = show ] || exec cat \(root.file(unit))
      for property; do
        case $property in
        Id) echo Id=k3s.service ;;
        MainPID) echo MainPID=0 ;;
        ExecStart) echo 'ExecStart={ path=/usr/local/bin/k3s ; argv[]=\(command) ; ignore_errors=no ; status=0/0 }' ;;
        Environment) echo Environment=ODD=canary13 ;;
        EnvironmentFiles) echo 'EnvironmentFiles=\(root.file(unit)).env (ignore_errors=yes)' ;;
        esac
      done
      """, "bin/systemctl")
  }

  /// Gathers facts using the scratch directory as the host's root file system.
  private func observe(_ requests: [FactRequest]) throws -> Observation {
    let script = ObservationScript(requests, nonce: "nonce")
    let text = String(
      decoding: script.text(key: SecretValue("key"), now: 0).reveal(), as: UTF8.self)
    let relocated = ["/etc/rancher", "/etc/systemd", "/usr/local/bin", "/var/lib"].reduce(text) {
      $0.replacing($1, with: root.path + $1)
    }
    let ran = try run(script: "PATH=\(root.path)/bin:$PATH\n\(relocated)")
    return Observation(hosts: [
      "master-1": .answered(try script.answers(in: ran.output, key: SecretValue("key")))
    ])
  }
}
