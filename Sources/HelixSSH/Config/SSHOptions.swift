import HelixModel

/// What arguments and configuration files say about one host, in OpenSSH's own words.
///
/// Nil means that nothing has been said yet: as in OpenSSH, the first value of an option counts.
struct SSHOptions: Hashable, Sendable {
  /// A private key file and who named it.
  struct Identity: Hashable, Sendable {
    var path: Located<String>
    /// Named by an argument, so that it must be there.
    var isRequired: Bool
  }

  /// What is said about checking host keys.
  enum StrictHostKeyChecking: String, Hashable, Sendable {
    case yes, ask, no
    case acceptNew = "accept-new"
  }

  /// How to reach a host that is not directly accessible.
  enum Proxy: Hashable, Sendable {
    case none
    /// `ProxyJump none`, after which a command still counts.
    case noJump
    case command(Located<String>)
    case jump(Located<ProxyJump>)
  }

  /// Something that only the system's `ssh` can do; nil where it is said not to be done.
  struct OpenSSHOnlyOption: Hashable, Sendable {
    var keyword: String
    var reason: String?
  }

  var user: String?
  var port: Int?
  var hostName: Located<String>?
  var hostKeyAlias: String?
  var identityFiles: [Identity] = []
  var certificateFiles: [Located<String>] = []
  var identitiesOnly: Bool?
  /// `none`, `SSH_AUTH_SOCK`, `$NAME` or a path.
  var identityAgent: Located<String>?
  var userKnownHostsFiles: [Located<String>]?
  var globalKnownHostsFiles: [Located<String>]?
  var strictHostKeyChecking: StrictHostKeyChecking?
  var batchMode: Bool?
  var connectTimeout: Duration?
  var connectionAttempts: Int?
  var serverAliveInterval: Duration?
  var serverAliveCountMax: Int?
  var family: AddressFamily?
  var pubkeyAuthentication: Bool?
  var passwordAuthentication: Bool?
  var kbdInteractiveAuthentication: Bool?
  var gssapiAuthentication: Bool?
  var preferredAuthentications: String?
  var algorithms: AlgorithmChoice = [:]
  var proxy: Proxy?
  /// Patterns of keywords that may be unknown.
  var ignoreUnknown: String?
  /// `-F`: the only configuration file to read, or `none`.
  var configFile: Located<String>?
  private(set) var openSSHOnlyOptions: [OpenSSHOnlyOption] = []
}

extension SSHOptions {
  /// What only the system's `ssh` supports, as messages.
  var needsOpenSSH: [String] { openSSHOnlyOptions.compactMap(\.reason) }

  /// Whether a keyword may be unknown, as `IgnoreUnknown` says.
  func ignores(_ keyword: String) -> Bool {
    guard let ignoreUnknown else { return false }
    return ConfigPattern.judge(ignoreUnknown.lowercased(), keyword.lowercased()) == .matches
  }

  /// Sets an option that has no value yet.
  mutating func keep<Value>(_ path: WritableKeyPath<SSHOptions, Value?>, _ value: Value) {
    if self[keyPath: path] == nil { self[keyPath: path] = value }
  }

  /// Adds a private key file unless it is there already.
  mutating func add(_ identity: Identity) {
    let isKnown = identityFiles.contains {
      $0.path.value == identity.path.value && $0.isRequired == identity.isRequired
    }
    if !isKnown { identityFiles.append(identity) }
  }

  /// Adds a certificate unless it is there already.
  mutating func add(certificate: Located<String>) {
    if !certificateFiles.contains(where: { $0.value == certificate.value }) {
      certificateFiles.append(certificate)
    }
  }

  /// Remembers what only the system's `ssh` can do, or that it is not to be done.
  mutating func keep(_ option: OpenSSHOnlyOption) {
    if !openSSHOnlyOptions.contains(where: { $0.keyword == option.keyword }) {
      openSSHOnlyOptions.append(option)
    }
  }
}

/// Which sort of address to use.
enum AddressFamily: String, Hashable, Sendable {
  case any
  case v4 = "inet"
  case v6 = "inet6"
}
