import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

/// Tests settings from config files in a temporary home directory.
@Suite("settings from ssh_config")
struct SSHConfigTests {
  private let folder: ScratchFolder
  private let local: LocalUser

  init() throws {
    folder = try ScratchFolder()
    try runLocally("/bin/mkdir", "-m", "700", folder.file(".ssh"))
    local = LocalUser(
      name: "me", home: folder.path, agentSocket: "/run/agent",
      systemConfig: folder.file("system"))
  }

  private func settings(
    _ arguments: String = "", name: String = "web-1", policy: HostKeyPolicy = .strict,
    change: (inout Connection) -> Void = { _ in }
  ) throws -> SSHSettings {
    let place = SourceLocation(file: "hosts.yaml", line: 3, column: 5)
    let words = arguments.split(separator: ";").map { Located(String($0), at: place) }
    var connection = Connection(address: name, sshArguments: words)
    change(&connection)
    let host = Host(
      name: "n1", connection: connection, groups: [], variables: Mapping(), location: place)
    return try SSHSettings(host, local: local, policy: policy)
  }

  private func writeUserConfig(_ lines: String) throws {
    try folder.write(lines, to: ".ssh/config")
  }

  @Test("arguments override the user's config, which overrides the system config")
  func configPrecedence() throws {
    try writeUserConfig("Host web-*\n  User mine\n  IdentityFile ~/.ssh/%n\n")
    try folder.write("User all\nPort 2200\nConnectTimeout 3\nIdentityFile /all\n", to: "system")
    let settings = try settings("-oConnectTimeout=4;-i;/first")
    #expect(settings.target == "mine@[web-1]:2200")
    #expect(settings.connectTimeout == .seconds(4))
    #expect(settings.identityFiles == ["/first", "\(folder.path)/.ssh/web-1", "/all"])
    #expect(settings.optionalIdentityFiles == ["\(folder.path)/.ssh/web-1", "/all"])
    #expect(settings.defaultIdentityFiles.isEmpty)
    #expect(try self.settings(name: "db-1").user == "all")
  }

  @Test("ansible_ssh_args overrides host variables, which override ansible_ssh_common_args")
  func ansibleVariablePrecedence() throws {
    try writeUserConfig("User file\nPort 1\n")
    let place = SourceLocation(file: "hosts.yaml", line: 9, column: 5)
    let settings = try settings("-oUser=common;-oPort=3;-i;/late") {
      $0.leadingSSHArguments = ["-oPort=2", "-i", "/early"].map { Located($0, at: place) }
      $0.user = "deploy"
      $0.port = 4
      $0.privateKeyFile = "~/50% off"
      $0.knownHostsFiles = ["known"]
    }
    #expect(settings.target == "deploy@[web-1]:2")
    #expect(settings.identityFiles == ["/early", "\(folder.path)/50% off", "/late"])
    #expect(
      settings.openSSHArguments == [
        "-oPort=2", "-i", "/early", "-o", "Port=4", "-o",
        "IdentityFile=\"\(folder.path)/50%% off\"", "-o", "User=\"deploy\"", "-o",
        "UserKnownHostsFile=\"known\"", "-oUser=common", "-oPort=3", "-i", "/late", "--", "web-1",
      ])
  }

  @Test(
    "OpenSSH resolves the generated ssh arguments to the same settings as helix-infra",
    .enabled(if: SSHClient.isAvailable, "ssh is not installed"))
  func openSSHArguments() throws {
    let key = try folder.write("", to: "a \"50% key\\")
    let settings = try settings("-oHostName=10.0.0.1;-oUserKnownHostsFile=/a%%b /c;-F;none") {
      $0.user = "some body"
      $0.port = 99
      $0.privateKeyFile = key
    }
    let theirs = try #require(try SSHClient.effectiveConfig(settings.openSSHArguments))
    #expect(theirs["user"] == [settings.user])
    #expect(theirs["port"] == [String(settings.port)])
    #expect(theirs["hostname"] == [settings.address])
    #expect(theirs["userknownhostsfile"] == [settings.userKnownHostsFiles.joined(separator: " ")])
    #expect(theirs["identityfile"] == [settings.identityFiles[0].replacing("%", with: "%%")])
  }

  @Test("resolves relative Include paths against ~/.ssh")
  func includes() throws {
    try runLocally("/bin/mkdir", folder.file(".ssh/config.d"))
    try folder.write("Port 2201\n", to: ".ssh/config.d/b.conf")
    try folder.write("Port 2202\n", to: ".ssh/config.d/a.conf")
    try writeUserConfig("Include config.d/*.conf\nInclude ~/.ssh/nowhere\n")
    #expect(try settings().port == 2202)
  }

  @Test("-F replaces the default config files, and -F none disables them")
  func explicitConfigFile() throws {
    try writeUserConfig("Port 1\n")
    try folder.write("Port 2\n", to: "system")
    let other = try folder.write("User other\n", to: "other")
    #expect(try settings("-F;\(other)").target == "other@web-1")
    #expect(try settings("-F;none").target == "me@web-1")
    let error = #expect(throws: Diagnostics.self) { try settings("-F;/nowhere/config") }
    #expect(error?.all.map(\.summary) == ["cannot read the SSH config file /nowhere/config"])
    #expect(error?.all.first?.location?.file == "hosts.yaml")
  }

  @Test("SSH config files can change the host key policy but cannot disable host key checking")
  func policies() throws {
    try writeUserConfig(
      """
      Host off
        StrictHostKeyChecking no
      Host new
        StrictHostKeyChecking accept-new
      Host yes
        StrictHostKeyChecking yes
      """)
    #expect(try settings(name: "off").hostKeyPolicy == .strict)
    #expect(try settings(name: "off", policy: .acceptNew).hostKeyPolicy == .acceptNew)
    #expect(try settings(name: "new").hostKeyPolicy == .acceptNew)
    #expect(try settings(name: "yes", policy: .acceptNew).hostKeyPolicy == .strict)
    #expect(try settings(name: "other", policy: .acceptNew).hostKeyPolicy == .acceptNew)
    #expect(throws: Diagnostics.self) {
      try settings("-oUserKnownHostsFile=/dev/null", name: "new")
    }
  }

  @Test("IdentityAgent accepts a path, an environment variable or none")
  func agents() throws {
    #expect(try settings("-oIdentityAgent=none").agentSocket == nil)
    #expect(try settings("-oIdentityAgent=SSH_AUTH_SOCK").agentSocket == "/run/agent")
    #expect(try settings("-oIdentityAgent=$PATH").agentSocket == LocalUser.variable("PATH"))
    #expect(try settings("-oIdentityAgent=$NO_SUCH_NAME").agentSocket == nil)
    #expect(try settings("-oIdentityAgent=~/a-%r").agentSocket == "\(folder.path)/a-me")
  }

  @Test("follows PreferredAuthentications and omits disabled methods")
  func methods() throws {
    #expect(try settings().methods == LoginMethod.allCases)
    let preferred = try settings(
      "-oPreferredAuthentications=password,gssapi-with-mic,publickey;-oPasswordAuthentication=yes")
    #expect(preferred.methods == [.password, .publicKey])
    #expect(preferred.openSSHReasons.isEmpty)
    let none = try settings("-oPreferredAuthentications=gssapi-with-mic")
    #expect(none.methods.isEmpty)
    #expect(none.openSSHReasons == ["PreferredAuthentications gssapi-with-mic"])
    let off = try settings(
      "-oPubkeyAuthentication=no;-oPasswordAuthentication=no;-oKbdInteractiveAuthentication=no")
    #expect(off.openSSHReasons == ["public key and password logins are disabled"])
  }

  @Test("applies the inventory's password, transport, become method and pinned key")
  func inventory() throws {
    let key = try makePublicKey()
    let place = SourceLocation(file: "hosts.yaml", line: 7, column: 9)
    let settings = try settings {
      $0.password = SecretValue("geheim")
      $0.transport = .ssh
      $0.hostKey = Located(key, at: place)
      $0.becomeMethod = BecomeMethod(method: .doas, password: SecretValue("auch"))
    }
    #expect(settings.password == SecretValue("geheim"))
    #expect(settings.transport == .ssh)
    #expect(settings.becomeMethod.method == .doas)
    #expect(settings.pinnedKey?.algorithm == "ssh-ed25519")
    for wrong in [
      "", "ssh-ed25519", "ssh-rsa \(key.split(separator: " ")[1])", "AAAA", key + "=",
      String(key.prefix(60)), "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5",
    ] {
      let error = #expect(throws: Diagnostics.self) {
        try self.settings { $0.hostKey = Located(wrong, at: place) }
      }
      #expect(error?.all.map(\.summary) == ["host_key is not a valid public key"])
      #expect(error?.all.first?.location == place)
    }
  }

  private func makePublicKey() throws -> String {
    _ = try makeKey(in: folder, "pinned")
    return folder.text(of: "pinned.pub").split(separator: " ").prefix(2).joined(separator: " ")
  }
}

// MARK: - Options that require OpenSSH

extension SSHConfigTests {
  @Test(
    "reports each option that requires OpenSSH",
    arguments: [
      ("BindAddress 10.0.0.1", "BindAddress 10.0.0.1"),
      ("BindInterface eth0", "BindInterface eth0"),
      ("KnownHostsCommand /bin/keys %H", "KnownHostsCommand /bin/keys %H"),
      ("VerifyHostKeyDNS ask", "VerifyHostKeyDNS ask"), ("VerifyHostKeyDNS no", nil),
      ("PKCS11Provider /p.so", "PKCS11Provider /p.so"), ("PKCS11Provider none", nil),
      ("SecurityKeyProvider internal", nil), ("ProxyUseFdpass yes", "ProxyUseFdpass yes"),
      ("CanonicalizeHostname yes", "CanonicalizeHostname yes"),
      ("HostbasedAuthentication no", nil), ("RevokedHostKeys /r", "RevokedHostKeys /r"),
      ("RequiredRSASize 2048", nil), ("RequiredRSASize 3072", "RequiredRSASize 3072"),
      ("PubkeyAcceptedAlgorithms +ssh-rsa", nil),
      ("PubkeyAcceptedAlgorithms ssh-ed25519", "PubkeyAcceptedAlgorithms ssh-ed25519"),
      ("Ciphers chacha20-poly1305@openssh.com,aes256-ctr", nil),
      ("Ciphers aes256-cbc", "Ciphers aes256-cbc leaves no algorithm that libssh2 supports"),
      ("KexAlgorithms -*", "KexAlgorithms -* leaves no algorithm that libssh2 supports"),
      ("GSSAPIAuthentication yes", nil), ("ForwardAgent yes", nil), ("SendEnv LANG", nil),
      ("Match exec \"exit 0\"\n  Port 1", "Match exec at @:1:1"),
      ("Match user nobody exec \"exit 0\"\n  Port 1", nil),
    ])
  func reportsOpenSSHOnlyOptions(lines: String, reason: String?) throws {
    let path = folder.file(".ssh/config")
    try writeUserConfig(lines + "\n")
    let settings = try settings()
    #expect(settings.openSSHReasons == (reason.map { [$0.replacing("@", with: path)] } ?? []))
    #expect(settings.port == 22)
  }

  @Test("ssh arguments take precedence over config files for options that require OpenSSH")
  func openSSHOnlyArguments() throws {
    try writeUserConfig("VerifyHostKeyDNS yes\nBindAddress 10.0.0.1\n")
    #expect(
      try settings("-oVerifyHostKeyDNS=no;-oForwardAgent=yes;-A;-b;10.0.0.2").openSSHReasons
        == ["ForwardAgent yes", "the argument -A", "BindAddress 10.0.0.2"])
  }

  @Test("rejects OpenSSH-only options when the transport is libssh2")
  func forcedLibssh2() throws {
    let error = #expect(throws: Diagnostics.self) {
      try settings("-b;10.0.0.2;-oSendEnv=LANG") { $0.transport = .libssh2 }
    }
    #expect(error?.all.map(\.summary) == ["libssh2 does not support all ssh options of n1"])
    #expect(error?.all.first?.reason == "BindAddress 10.0.0.2; SendEnv LANG")
    #expect(try settings { $0.transport = .libssh2 }.transport == .libssh2)
  }

  @Test("reads each SSH config file only once for all hosts")
  func readOnce() throws {
    try writeUserConfig("Port 1\n")
    let files = ConfigFileCache()
    let place = SourceLocation(file: "hosts.yaml", line: 3, column: 5)
    func port(_ name: String) throws -> Int {
      let host = Host(
        name: "n1", connection: Connection(address: name), groups: [], variables: Mapping(),
        location: place)
      return try SSHSettings(host, local: local, policy: .strict, files: files).port
    }
    #expect(try port("web-1") == 1)
    try writeUserConfig("Port 2\n")
    #expect(try port("web-2") == 1)
    #expect(try settings().port == 2)
  }

  @Test("configured algorithm lists filter and reorder the defaults")
  func algorithms() throws {
    let choice = try settings(
      "-oCiphers=aes256-ctr,aes128-*;-oMACs=-*-512*;-oKexAlgorithms=^ecdh-*"
    )
    .algorithms
    #expect(
      choice.applied(.cipher, to: Algorithms.Purpose.cipher.defaults)
        == ["aes256-ctr", "aes128-gcm@openssh.com", "aes128-ctr"])
    #expect(
      choice.applied(.mac, to: Algorithms.Purpose.mac.defaults)
        == ["hmac-sha2-256-etm@openssh.com", "hmac-sha2-256"])
    #expect(
      choice.applied(.keyExchange, to: Algorithms.Purpose.keyExchange.defaults).first
        == "ecdh-sha2-nistp256")
    #expect(choice.applied(.hostKey, to: ["ssh-ed25519"]) == ["ssh-ed25519"])
  }
}

// MARK: - Jump hosts and proxies

extension SSHConfigTests {
  @Test(
    "does not apply the target host's -i and -o arguments to its jump hosts")
  func jumps() throws {
    try writeUserConfig(
      """
      Host outer
        HostName 10.0.0.1
        User ops
        ProxyCommand nc %h %p as %r for %n
      Host inner
        HostName inner.example.org
        Port 2201
        IdentityFile ~/inner
        HostKeyAlias in
      """)
    let settings = try settings("-J;outer,dba@inner:2202;-oConnectTimeout=3;-i;/k;-F;none")
    #expect(settings.jumps.map(\.target) == ["me@outer", "dba@[inner]:2202"])
    let through = try self.settings("-J;outer,dba@inner:2202;-oConnectTimeout=3;-i;/k")
    #expect(through.jumps.map(\.target) == ["ops@10.0.0.1", "dba@[inner.example.org]:2202"])
    #expect(through.jumps.map(\.hostKeyAlias) == [nil, "in"])
    #expect(through.jumps.map(\.identityFiles) == [[], ["\(folder.path)/inner"]])
    #expect(through.jumps.map(\.connectTimeout) == [.seconds(10), .seconds(10)])
    #expect(through.jumps.map(\.proxyCommand) == ["nc 10.0.0.1 22 as ops for outer", nil])
    #expect(through.jumps[1].jumps == [through.jumps[0]])
    #expect(through.proxyCommand == nil)
    #expect(
      through.jumps.map(\.openSSHArguments) == [
        ["--", "outer"], ["-l", "dba", "-p", "2202", "-J", "outer", "--", "inner"],
      ])
  }

  @Test("follows a jump host's own ProxyJump")
  func nestedJumpHosts() throws {
    try writeUserConfig(
      """
      Host inner
        ProxyJump outer
      Host web-*
        ProxyJump inner
      Host outer
        BindAddress 10.0.0.9
      """)
    let settings = try settings { $0.transport = .ssh }
    #expect(settings.jumps.map(\.address) == ["outer", "inner"])
    #expect(settings.jumps.map(\.host) == ["outer", "inner"])
    #expect(settings.jumps.allSatisfy { $0.transport == .ssh && $0.password == nil })
    #expect(settings.openSSHReasons == ["BindAddress 10.0.0.9 (jump host outer) (jump host inner)"])
  }

  @Test("rejects a loop of jump hosts")
  func jumpHostLoops() throws {
    try writeUserConfig("Host *\n  ProxyJump bastion\n")
    let own = #expect(throws: Diagnostics.self) { try settings() }
    #expect(own?.all.map(\.summary) == ["the jump hosts of web-1 form a loop"])
    #expect(
      own?.all.first?.reason
        == "web-1 is reached through bastion is reached through bastion")
    #expect(own?.all.first?.location?.line == 2)
    try writeUserConfig("Host a\n  ProxyJump b\nHost b\n  ProxyJump c\nHost c\n  ProxyJump a\n")
    let three = #expect(throws: Diagnostics.self) { try settings(name: "a") }
    #expect(
      three?.all.first?.reason
        == "a is reached through b is reached through c is reached through a")
  }

  @Test("expands ProxyCommand tokens and supports ProxyCommand none")
  func proxyCommands() throws {
    try writeUserConfig(
      "Host db\n  ProxyCommand none\nHost *\n  ProxyCommand nc -x '%h:%p' %% %r %n %k\n")
    #expect(
      try settings("-oHostName=10.0.0.1;-p;99;-l;ops").proxyCommand
        == "nc -x '10.0.0.1:99' % ops web-1 web-1")
    #expect(try settings(name: "db").proxyCommand == nil)
    #expect(throws: Diagnostics.self) { try settings("-oProxyCommand=nc %z") }
  }
}
