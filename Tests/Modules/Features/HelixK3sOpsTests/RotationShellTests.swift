import Foundation
import HelixCluster
@testable import HelixK3sOps
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the rotation scripts with the real openssl.
@Suite("rotation scripts")
struct RotationShellTests {
  private let host: ShellHost
  private static let tlsDirectory = "var/lib/rancher/k3s/server/tls"
  private static let newTLSDirectory = "var/lib/rancher/k3s/server/rotate-ca/tls"
  private static let caNames = [
    "server-ca", "client-ca", "request-header-ca", "etcd/server-ca", "etcd/peer-ca",
  ]

  /// Creates a server with the default k3s CAs, each a single self-signed certificate.
  init() throws {
    host = try ShellHost()
    let result = try shell(
      """
      mkdir -p etcd
      for name in \(Self.caNames.joined(separator: " ")); do
        openssl ecparam -name prime256v1 -genkey -noout -out "$name.key"
        openssl req -x509 -new -key "$name.key" -subj "/CN=k3s-${name#etcd/}@1" -days 3650 -out "$name.crt" \\
          -addext keyUsage=critical,digitalSignature,keyCertSign
      done
      """)
    #expect(result.status == 0, "\(result.all)")
  }

  private func shell(_ script: String) throws -> ProcessResult {
    try run(
      script:
        "set -e\nmkdir -p \(host.path(Self.tlsDirectory))\ncd \(host.path(Self.tlsDirectory))\n\(script)"
    )
  }

  private func generateCAs() throws {
    let result = try host.run(.run(script: "set -e\n\(AuthorityRotation.createScript)"))
    try #require(result.status == 0, "\(result.all)")
  }

  private func fileHash(_ file: String) throws -> String {
    try shell(renderScript("\(ScriptLibrary.caHash)\nhelix_ca_hash <\(file)")).output
  }

  @Test(
    "new CAs chain to the previous CAs across repeated rotations", .long
  )
  func newCAsChainToOld() throws {
    let first = host.path("first")
    _ = try shell("cp -r . \(first)")
    for _ in 1...3 {
      try generateCAs()
      let new = host.path(Self.newTLSDirectory)
      let checked = try shell(
        """
        for name in \(Self.caNames.joined(separator: " ")); do
          # A certificate of the new authority, shown with what vouches for it.
          openssl ecparam -name prime256v1 -genkey -noout -out \(new)/leaf.key
          openssl req -new -key \(new)/leaf.key -subj /CN=leaf -out \(new)/leaf.csr
          openssl x509 -req -in \(new)/leaf.csr -CA "\(new)/$name.crt" -CAkey "\(new)/$name.key" \\
            -set_serial 1 -days 1 -out \(new)/leaf.crt 2>/dev/null
          for trust in "\(first)/$name.crt" "$name.crt" "\(new)/$name.crt"; do
            openssl verify -CAfile "$trust" -untrusted "\(new)/$name.crt" \(new)/leaf.crt
          done
        done
        rm \(new)/leaf.*
        # The third certificate is the root that signs itself.
        awk '/BEGIN/ { number++ } number == 3' \(new)/server-ca.crt | openssl x509 -outform DER |
          sha256sum | cut -c1-64 >\(host.path("root"))
        """)
      #expect(checked.status == 0, "\(checked.all)")
      #expect(try fileHash("\(new)/server-ca.crt") == host.read("root"))
      // A resumed run reuses the generated CAs.
      let before = try fileHash("\(new)/server-ca.crt")
      try generateCAs()
      #expect(try fileHash("\(new)/server-ca.crt") == before)
      // Install the new CAs, so that the next rotation replaces them.
      _ = try shell("cp -r \(new)/. .")
    }
  }

  @Test(
    "regenerates CA files truncated by a power loss")
  func powerLoss() throws {
    try generateCAs()
    try host.write("", to: "\(Self.newTLSDirectory)/client-ca.key")
    try host.program("sync", #"[ -e whole ] || echo "$*" >>"$ROOT/synced""#)
    try generateCAs()
    #expect(try host.read("\(Self.newTLSDirectory)/client-ca.key").contains("PRIVATE KEY"))
    #expect(try host.read("synced").contains("tls/client-ca.key"))
  }

  @Test("the CA hash is the SHA-256 of a file with one certificate, and empty for a file with none")
  func singleCertificateHash() throws {
    #expect(try fileHash("server-ca.crt") == shell("sha256sum <server-ca.crt | cut -c1-64").output)
    #expect(
      try shell(renderScript("echo none >none\n\(ScriptLibrary.caHash)\nhelix_ca_hash <none"))
        .output.isEmpty)
  }

  @Test(
    "the CA hash of one certificate covers the exact end of its file",
    arguments: ["", #"\n\n"#, #"\r\n"#])
  func certificateEnding(ending: String) throws {
    let expected = try shell(
      #"printf '%s\#(ending)' "$(cat server-ca.crt)" | tee other.crt | sha256sum | cut -c1-64"#)
    #expect(try fileHash("other.crt") == expected.output)
  }

  private func instructions(_ name: String, of fixture: String) throws -> [Instruction] {
    let fixture = try #require(K3sCase.all.first { $0.name == fixture })
    let steps = try planCluster(fixture.cluster, fixture.observation()).graph.steps
    return try #require(steps.first { $0.id.name == name }).instructions
  }

  @Test("records the old and new CA hashes only once, even if the step is repeated")
  func recordedHashes() throws {
    for case .feed(let feed) in try instructions("note-master-1", of: "rotate-ca") {
      let record = Instruction.run(script: "echo new | {\n\(feed.script)\n}")
      #expect(try host.apply([record, record]).status == 0)
    }
    #expect(
      try host.read("var/lib/helix-infra/k3s-authorities") == fileHash("server-ca.crt") + "new\n")
  }

  @Test("saves the old and new tokens and passes them to curl only on stdin")
  func savesTokensAndUsesStdin() throws {
    try host.write("K10abc::server:old-value\n", to: "var/lib/rancher/k3s/server/token")
    try host.program("curl", #"case $* in *' -K - '*) cat >"$ROOT/request" ;; *) exit 7 ;; esac"#)
    let result = try host.apply(
      instructions("keep-master-1", of: "token-changes")
        + instructions("rotate", of: "token-changes"))
    try #require(result.status == 0, "\(result.all)")
    #expect(try host.read("var/lib/helix-infra/k3s-tokens") == "old-value\nk3s-token-value\n")
    #expect(
      try host.read("request") == #"""
        user = "server:old-value"
        data = "{\"newToken\":\"k3s-token-value\"}"

        """#)
    #expect(try host.calls.last?.hasSuffix(" https://127.0.0.1:6443/v1-k3s/token") == true)
    #expect(try host.calls.allSatisfy { !$0.contains("-value") })
  }

  /// Before v1.29.6, a server with a `bind-address` does not listen on loopback.
  @Test(
    "rotations connect to the address and port that k3s listens on, without a proxy",
    arguments: [
      ("127.0.0.1", "127.0.0.1"), ("192.0.2.11", "192.0.2.11"), ("[2001:db8::1]", "[2001:db8::1]"),
      ("0.0.0.0", "127.0.0.1"), ("[::]", "127.0.0.1"),
    ])
  func listener(bound: String, expected: String) throws {
    try host.write("    server: https://\(bound):7443\n", to: "etc/rancher/k3s/k3s.yaml")
    try host.write("K10abc::server:old-value\n", to: "var/lib/rancher/k3s/server/token")
    try host.program(
      "curl", "case $* in *' https://\(expected):7443/v1-k3s/token') ;; *) exit 7 ;; esac")
    for program in ["sleep", "journalctl"] { try host.program(program, "true") }
    try host.program(
      "k3s",
      """
      [ "${K3S_URL-} ${NO_PROXY-}" = 'https://\(expected):7443 *' ] || { echo 'connection refused' >&2; exit 1; }
      echo '{"stage": "prepare", "hashmatch": true}'
      """)
    let steps =
      try instructions("store", of: "rotate-ca-after-a-restore")
      + instructions("rotate", of: "token-changes")
      + [.run(script: SecretsKeyRotation.Command.prepare.script)]
    for instruction in steps {
      let result = try host.apply([instruction])
      #expect(result.status == 0, "\(result.all)")
    }
  }

  @Test("each stage of a Secrets key rotation resumes after an interrupted run")
  func resumesEachStage() throws {
    // `prepare` and `rotate` take effect but exit with an error, as when the client times out.
    try host.program(
      "k3s",
      """
      stage=\(host.path("stage"))
      case $2 in
      status) printf '{\\n\\t"stage": "%s",\\n\\t"activekey": "aescbckey"\\n}\\n' "$(cat "$stage")" ;;
      prepare | rotate) echo "$2" >"$stage"; exit 1 ;;
      reencrypt) echo reencrypt_active >"$stage"; (sleep 1; echo reencrypt_finished >"$stage") & ;;
      esac
      """)
    try host.write("start", to: "stage")
    for command in SecretsKeyRotation.Command.allCases {
      let script = BackgroundScript("stage", script: command.script, timeout: 60)
      for _ in 1...2 {
        let result = try host.run(.launch(script))
        #expect(result.status == 0, "\(result.all)")
        #expect(try host.read("stage") == "\(command.resultingStage)\n")
      }
    }
    #expect(
      try host.calls.filter { !$0.contains("status") }.map { $0.split(separator: " ")[1] }
        == ["prepare", "rotate", "reencrypt"])
  }

  @Test("a stage that k3s completes at once does not pause")
  func completedStage() throws {
    try host.program(
      "k3s",
      """
      case $2 in
      status) printf '{"stage": "%s"}\\n' "$(cat \(host.path("stage")))" ;;
      *) echo "$2" >\(host.path("stage")) ;;
      esac
      """)
    try host.program("sleep", "exit 1")
    try host.write("start", to: "stage")
    let result = try host.run(.run(script: SecretsKeyRotation.Command.prepare.script))
    #expect(try result.status == 0 && host.read("stage") == "prepare\n", "\(result.all)")
  }
}
