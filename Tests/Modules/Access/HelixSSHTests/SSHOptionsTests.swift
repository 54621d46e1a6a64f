import Glibc
import HelixModel
import Testing

@testable import HelixSSH

@Suite("ssh options of the inventory")
struct SSHOptionsTests {
  private func locatedArguments(_ words: String) -> [Located<String>] {
    words.split(separator: ";").enumerated().map { index, word in
      Located(
        String(word), at: SourceLocation(file: "hosts.yaml", line: 1, column: index + 1))
    }
  }

  private func settings(
    _ words: String, policy: HostKeyPolicy = .strict,
    change: (inout Connection) -> Void = { _ in }
  ) throws -> SSHSettings {
    var connection = Connection(address: "10.0.0.7", sshArguments: locatedArguments(words))
    change(&connection)
    let host = Host(
      name: "n1", connection: connection, groups: [], variables: Mapping(),
      location: SourceLocation(file: "hosts.yaml", line: 1, column: 1))
    let local = LocalUser(name: "me", home: "/home/me", agentSocket: "/run/agent")
    return try SSHSettings(host, local: local, policy: policy)
  }

  @Test("uses OpenSSH's defaults when no options are set")
  func defaults() throws {
    let settings = try settings("")
    #expect(settings.target == "me@10.0.0.7")
    #expect(
      settings.userKnownHostsFiles == ["/home/me/.ssh/known_hosts", "/home/me/.ssh/known_hosts2"])
    #expect(
      settings.globalKnownHostsFiles == ["/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2"])
    #expect(settings.identityFiles.isEmpty)
    #expect(settings.defaultIdentityFiles.first == "/home/me/.ssh/id_ed25519")
    #expect(settings.agentSocket == "/run/agent")
    #expect(settings.hostKeyPolicy == .strict)
    #expect(settings.knownHostsName == ("10.0.0.7", nil))
  }

  @Test("parses every option syntax")
  func optionSyntax() throws {
    let settings = try settings(
      "-o;User=root;-oPort=2222;-i;~/.ssh/a;-o;IdentityFile %d/b;-oIdentitiesOnly=yes"
        + ";-o;UserKnownHostsFile=~/k1 /k2;-o;ConnectTimeout=1m30s;-o;serveraliveinterval = 5"
        + ";-oServerAliveCountMax=2;-4;-C;-o;ControlMaster=auto;-o;ProxyCommand=none"
        + ";-o;GlobalKnownHostsFile=none;-oIdentityAgent=%d/agent")
    #expect(settings.target == "root@[10.0.0.7]:2222")
    #expect(settings.identityFiles == ["/home/me/.ssh/a", "/home/me/b"])
    #expect(settings.identitiesOnly)
    #expect(settings.userKnownHostsFiles == ["/home/me/k1", "/k2"])
    #expect(settings.globalKnownHostsFiles.isEmpty)
    #expect(settings.connectTimeout == .seconds(90))
    #expect(settings.loginTimeout == .seconds(90))
    #expect(settings.serverAliveInterval == .seconds(5))
    #expect(settings.serverAliveCountMax == 2)
    #expect(settings.family == .v4)
    #expect(settings.agentSocket == "/home/me/agent")
    #expect(settings.knownHostsName == ("[10.0.0.7]:2222", "10.0.0.7"))
  }

  @Test("inventory variables override SSH options, and a repeated option keeps its first value")
  func precedence() throws {
    let settings = try settings("-oUser=a;-lb;-oPort=1;-oHostKeyAlias=node") {
      $0.user = "deploy"
      $0.port = 2200
      $0.privateKeyFile = "~/key%d"
      $0.knownHostsFiles = ["hosts/known"]
    }
    #expect(settings.user == "deploy")
    #expect(settings.port == 2200)
    #expect(settings.identityFiles == ["/home/me/key%d"])
    #expect(settings.userKnownHostsFiles == ["hosts/known"])
    #expect(settings.knownHostsName == ("node", nil))
    #expect(try self.settings("-la;-lb").user == "a")
  }

  @Test(
    "expands ~ from passwd in SSH options, and from HOME in Ansible variables"
  )
  func localUser() throws {
    let variables = ["USER": "alice", "LOGNAME": "alice", "HOME": "/github/home"]
    let user = LocalUser.of { variables[$0] }
    let entry = try #require(getpwuid(getuid())).pointee
    #expect(user.name == String(cString: entry.pw_name))
    #expect(user.home == String(cString: entry.pw_dir))
    #expect(user.expand("~/key") == "\(user.home)/key")
    #expect(user.expandAsAnsible("~/key") == "/github/home/key")
    #expect(user.expandAsAnsible("~root/key") == user.expand("~root/key"))
  }

  @Test("accepts new host keys if the command line or the host's options allow it")
  func policies() throws {
    #expect(try settings("", policy: .acceptNew).hostKeyPolicy == .acceptNew)
    #expect(try settings("-oStrictHostKeyChecking=accept-new").hostKeyPolicy == .acceptNew)
    let strict = try settings("-oStrictHostKeyChecking=yes", policy: .acceptNew)
    #expect(strict.hostKeyPolicy == .strict)
    let error = #expect(throws: Diagnostics.self) {
      try settings("-oStrictHostKeyChecking=accept-new;-oUserKnownHostsFile=/dev/null")
    }
    #expect(error?.all.first?.summary == "cannot store new host keys in /dev/null")
  }

  @Test(
    "rejects each invalid option with a specific error",
    arguments: zip(
      [
        "-oStrictHostKeyChecking=no", "-oLocalForward=1:b:2", "-J;a@", "-oProxyComand=x",
        "-oPort=0", "-oConnectTimeout=soon", "-oIdentitiesOnly=maybe", "-o", "-oPort",
        "bastion", "-W;x", "-oHost=x", "-oCiphers=,", "-F",
        "-oConnectTimeout=", "-Cz", "-oStrictHostKeyChecking=perhaps",
      ],
      [
        "host key checking cannot be disabled", "the ssh option LocalForward is not supported",
        "\"a@\" is not a valid jump host", "unknown ssh option \"ProxyComand\"",
        "\"0\" is not a valid port", "\"soon\" is not a valid duration",
        "\"maybe\" is not a valid value",
        "the ssh option \"-o\" has no value", "the ssh option \"Port\" has no value",
        "\"bastion\" is not an ssh option", "the ssh option \"-W\" is not supported",
        "Host cannot be given as an argument", "\",\" lists no algorithms",
        "the ssh option \"-F\" has no value",
        "the ssh option \"ConnectTimeout=\" has no value", "the ssh option \"-z\" is not supported",
        "\"perhaps\" is not a valid value for StrictHostKeyChecking",
      ]))
  func invalidOptions(words: String, summary: String) {
    let problems = problems(of: words)
    #expect(problems.first?.summary == summary)
    #expect(problems.allSatisfy { $0.location?.file == "hosts.yaml" && $0.reason != nil })
  }

  private func problems(of words: String) -> [Diagnostic] {
    var reader = SSHArgumentReader(SSHOptions())
    reader.read(locatedArguments(words))
    return reader.problems
  }

  @Test("reports all errors together and suggests similar option names")
  func multipleErrors() {
    let problems = problems(of: "-oUsr=a;-oPort=x;-oProxyJump=a,,b")
    #expect(problems.map(\.location?.column) == [1, 2, 3])
    #expect(problems[0].remedy == "did you mean \"User\"?")
  }
}
