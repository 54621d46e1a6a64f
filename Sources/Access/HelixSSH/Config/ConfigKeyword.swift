/// An ssh_config keyword and how it is handled.
struct ConfigKeyword: Sendable {
  typealias Path<Value> = WritableKeyPath<SSHOptions, Value?> & Sendable

  enum Kind: Sendable {
    case host, match, include
    case text(any Path<String>)
    case locatedText(any Path<Located<String>>)
    case flag(any Path<Bool>)
    case time(any Path<Duration>)
    case count(any Path<Int>, minimum: Int)
    case files(any Path<[Located<String>]>)
    case algorithms(Algorithms.Purpose)
    case port, family, strictHostKeyChecking, batchMode, pubkeyAuthentication, alias
    case identity, certificate, proxyCommand, proxyJump
    case pubkeyAcceptedAlgorithms, requiredRSASize
    /// A keyword that requires the system's `ssh`, unless its value is in the given set.
    case openSSHOnly(unless: Set<String>)
    /// A keyword that requires the system's `ssh` if passed as an argument, and is ignored in config files.
    case openSSHOnlyIfArgument
    /// A keyword that changes the session type.
    ///
    /// It is ignored in config files and rejected as an argument.
    case session
    /// A keyword that has no effect.
    ///
    /// helix-infra manages its own sessions and logging, and does not use forwarding.
    case ignored
  }

  let name: String
  let kind: Kind
}

import HelixModel

extension ConfigKeyword {
  /// Looks up a keyword case-insensitively; returns nil if no version of ssh supports it.
  static func named(_ name: String) -> ConfigKeyword? { byName[name.lowercased()] }

  /// The names of all keywords that are not deprecated.
  static let names = groups.flatMap(\.names)

  private static let byName: [String: ConfigKeyword] = {
    var table: [String: ConfigKeyword] = [:]
    for (kind, names) in groups {
      for name in names { table[name.lowercased()] = ConfigKeyword(name: name, kind: kind) }
    }
    for (old, name) in aliases {
      if let keyword = table[name.lowercased()] { table[old] = keyword }
    }
    for name in obsoleteKeywords { table[name] = ConfigKeyword(name: name, kind: .ignored) }
    return table
  }()

  private static let groups: [(kind: Kind, names: [String])] = [
    (.host, ["Host"]), (.match, ["Match"]), (.include, ["Include"]),
    (.text(\.user), ["User"]), (.port, ["Port"]), (.locatedText(\.hostName), ["HostName"]),
    (.alias, ["HostKeyAlias"]), (.identity, ["IdentityFile"]),
    (.certificate, ["CertificateFile"]), (.flag(\.identitiesOnly), ["IdentitiesOnly"]),
    (.locatedText(\.identityAgent), ["IdentityAgent"]),
    (.files(\.userKnownHostsFiles), ["UserKnownHostsFile"]),
    (.files(\.globalKnownHostsFiles), ["GlobalKnownHostsFile"]),
    (.strictHostKeyChecking, ["StrictHostKeyChecking"]), (.batchMode, ["BatchMode"]),
    (.time(\.connectTimeout), ["ConnectTimeout"]),
    (.count(\.connectionAttempts, minimum: 1), ["ConnectionAttempts"]),
    (.time(\.serverAliveInterval), ["ServerAliveInterval"]),
    (.count(\.serverAliveCountMax, minimum: 0), ["ServerAliveCountMax"]),
    (.family, ["AddressFamily"]),
    (.pubkeyAuthentication, ["PubkeyAuthentication"]),
    (.flag(\.passwordAuthentication), ["PasswordAuthentication"]),
    (.flag(\.kbdInteractiveAuthentication), ["KbdInteractiveAuthentication"]),
    (.flag(\.gssapiAuthentication), ["GSSAPIAuthentication"]),
    (.text(\.preferredAuthentications), ["PreferredAuthentications"]),
    (.algorithms(.hostKey), ["HostKeyAlgorithms"]), (.algorithms(.keyExchange), ["KexAlgorithms"]),
    (.algorithms(.cipher), ["Ciphers"]), (.algorithms(.mac), ["MACs"]),
    (.pubkeyAcceptedAlgorithms, ["PubkeyAcceptedAlgorithms"]),
    (.requiredRSASize, ["RequiredRSASize"]),
    (.proxyCommand, ["ProxyCommand"]), (.proxyJump, ["ProxyJump"]),
    (.text(\.ignoreUnknown), ["IgnoreUnknown"]),
    (.openSSHOnly(unless: []), ["BindAddress", "BindInterface", "RefuseConnection"]),
    (
      .openSSHOnly(unless: ["none"]),
      [
        "CanonicalizePermittedCNAMEs", "KnownHostsCommand", "PKCS11Provider", "RevokedHostKeys",
      ]
    ),
    (.openSSHOnly(unless: ["none", "internal"]), ["SecurityKeyProvider"]),
    (
      .openSSHOnly(unless: ["no", "false"]),
      [
        "CanonicalizeHostname", "HostbasedAuthentication", "ProxyUseFdpass", "VerifyHostKeyDNS",
      ]
    ),
    (.openSSHOnlyIfArgument, ["ForwardAgent", "SendEnv", "SetEnv"]),
    (
      .session,
      [
        "DynamicForward", "ForkAfterAuthentication", "LocalCommand", "LocalForward",
        "RemoteCommand", "RemoteForward", "SessionType", "StdinNull", "Tunnel", "TunnelDevice",
      ]
    ),
    (.ignored, ignoredKeywords),
  ]

  private static let ignoredKeywords = [
    "AddKeysToAgent", "CanonicalDomains", "CanonicalizeFallbackLocal",
    "CanonicalizeMaxDots", "CASignatureAlgorithms", "ChannelTimeout", "CheckHostIP",
    "ClearAllForwardings", "Compression", "ControlMaster", "ControlPath", "ControlPersist",
    "EnableEscapeCommandline", "EnableSSHKeysign", "EscapeChar", "ExitOnForwardFailure",
    "FingerprintHash", "ForwardX11", "ForwardX11Timeout", "ForwardX11Trusted", "GatewayPorts",
    "GSSAPIClientIdentity", "GSSAPIDelegateCredentials",
    "GSSAPIKexAlgorithms", "GSSAPIKeyExchange", "GSSAPIRenewalForcesRekey",
    "GSSAPIServerIdentity", "GSSAPITrustDNS", "HashKnownHosts", "HostbasedAcceptedAlgorithms",
    "IPQoS", "KbdInteractiveDevices", "LogLevel", "LogVerbose",
    "NoHostAuthenticationForLocalhost", "NumberOfPasswordPrompts", "ObscureKeystrokeTiming",
    "PermitLocalCommand", "PermitRemoteOpen", "RekeyLimit", "RequestTTY", "StreamLocalBindMask",
    "StreamLocalBindUnlink", "SyslogFacility", "Tag", "TCPKeepAlive", "UpdateHostKeys",
    "VersionAddendum", "VisualHostKey", "WarnWeakCrypto", "XAuthLocation",
  ]

  /// Keyword aliases that OpenSSH still accepts.
  private static let aliases = [
    "challengeresponseauthentication": "KbdInteractiveAuthentication",
    "skeyauthentication": "KbdInteractiveAuthentication",
    "tisauthentication": "KbdInteractiveAuthentication",
    "dsaauthentication": "PubkeyAuthentication", "identityfile2": "IdentityFile",
    "keepalive": "TCPKeepAlive", "smartcarddevice": "PKCS11Provider",
    "hostbasedkeytypes": "HostbasedAcceptedAlgorithms",
    "pubkeyacceptedkeytypes": "PubkeyAcceptedAlgorithms",
    // Legacy keyword names from Debian's OpenSSH.
    "protocolkeepalives": "ServerAliveInterval", "setuptimeout": "ServerAliveInterval",
  ]

  /// Keywords that OpenSSH once supported and now ignores.
  private static let obsoleteKeywords = [
    "protocol", "cipher", "fallbacktorsh", "globalknownhostsfile2", "rhostsauthentication",
    "userknownhostsfile2", "useroaming", "usersh", "useprivilegedport", "afstokenpassing",
    "kerberosauthentication", "kerberostgtpassing", "rsaauthentication",
    "rhostsrsaauthentication", "compressionlevel",
  ]
}
