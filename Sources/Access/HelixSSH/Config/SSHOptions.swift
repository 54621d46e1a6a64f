import HelixModel

/// The ssh_config options of one host, collected from arguments and config files.
///
/// Nil means that an option is not set yet. As in OpenSSH, the first value of an option takes precedence.
struct SSHOptions: Hashable, Sendable {
  /// An `IdentityFile` entry.
  struct Identity: Hashable, Sendable {
    var path: Located<String>
    /// Whether the file must exist, which is true if it was passed as an argument.
    var isRequired: Bool
  }

  enum StrictHostKeyChecking: String, Hashable, Sendable {
    case yes, ask, no
    case acceptNew = "accept-new"
  }

  /// The proxy for a host that is not directly reachable.
  enum Proxy: Hashable, Sendable {
    case none
    /// `ProxyJump none`, which a later `ProxyCommand` can still override.
    case noJump
    case command(Located<String>)
    case jump(Located<ProxyJump>)
  }

  /// An option that only the system's `ssh` supports.
  ///
  /// `reason` is nil if the option is disabled.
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
  /// The `IdentityAgent` value: `none`, `SSH_AUTH_SOCK`, `$NAME` or a path.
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
  /// The patterns of unknown keywords to ignore.
  var ignoreUnknown: String?
  /// The value of `-F`, which is either `none` or the only config file to read.
  var configFile: Located<String>?
  private(set) var openSSHOnlyOptions: [OpenSSHOnlyOption] = []
}

extension SSHOptions {
  /// A message for each option that requires the system's `ssh`.
  var openSSHReasons: [String] { openSSHOnlyOptions.compactMap(\.reason) }

  /// Returns whether `IgnoreUnknown` matches a keyword.
  func ignores(_ keyword: String) -> Bool {
    guard let ignoreUnknown else { return false }
    return ConfigPattern.evaluate(ignoreUnknown.lowercased(), keyword.lowercased()) == .matches
  }

  /// Sets an option unless it already has a value.
  mutating func setIfUnset<Value>(_ path: WritableKeyPath<SSHOptions, Value?>, _ value: Value) {
    if self[keyPath: path] == nil { self[keyPath: path] = value }
  }

  /// Adds a private key file unless it is already listed.
  mutating func add(_ identity: Identity) {
    let isKnown = identityFiles.contains {
      $0.path.value == identity.path.value && $0.isRequired == identity.isRequired
    }
    if !isKnown { identityFiles.append(identity) }
  }

  /// Adds a certificate unless it is already listed.
  mutating func add(certificate: Located<String>) {
    if !certificateFiles.contains(where: { $0.value == certificate.value }) {
      certificateFiles.append(certificate)
    }
  }

  /// Records an OpenSSH-only option unless its keyword is already set.
  mutating func setIfUnset(_ option: OpenSSHOnlyOption) {
    if !openSSHOnlyOptions.contains(where: { $0.keyword == option.keyword }) {
      openSSHOnlyOptions.append(option)
    }
  }
}

/// The IP address family to connect with.
enum AddressFamily: String, Hashable, Sendable {
  case any
  case v4 = "inet"
  case v6 = "inet6"
}
