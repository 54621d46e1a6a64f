import ArgumentParser
import HelixApp
import HelixK3sOps

/// The token that servers and agents join the cluster with.
struct TokenCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "token", abstract: "Change the cluster's token.",
    subcommands: [TokenRotateCommand.self])
}

/// Gives the cluster the token that its secret has now.
struct TokenRotateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate", abstract: "Give the cluster the token that its secret has now.",
    discussion: """
      First give the secret that k3s.token names its new value. Plans, asks for approval and applies: \
      keeps the old and the new token on every server, changes the token of the cluster, restarts the \
      servers and then the agents one by one, and saves a snapshot. Needs all servers running. If it is \
      interrupted, run it again.
      """)

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("token rotate") }

  func run() async throws {
    try await options.apply("token rotate", RotateToken())
  }
}

/// The key with which k3s encrypts Secrets in its datastore.
struct SecretsEncryptCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "secrets-encrypt",
    abstract: "Change the key that encrypts Secrets in the cluster.",
    subcommands: [SecretsEncryptRotateKeysCommand.self])
}

/// Encrypts all Secrets of the cluster with a new key.
struct SecretsEncryptRotateKeysCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate-keys", abstract: "Encrypt all Secrets of the cluster with a new key.",
    discussion: """
      Plans, asks for approval and applies: saves a snapshot, then does what k3s calls prepare, rotate \
      and reencrypt, and restarts the servers one by one after each. Needs all servers running. If it is \
      interrupted, run it again: it goes on where the servers are.
      """)

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("secrets-encrypt rotate-keys") }

  func run() async throws {
    try await options.withInterface { ui in
      try await ApplyRun("secrets-encrypt rotate-keys", settings: options.settings(), ui: ui)
        .rotateSecretsKey()
    }
  }
}

/// The certificates of the cluster, and the authorities that sign them.
struct CertificateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "certificate", abstract: "Make certificates or certificate authorities anew.",
    subcommands: [CertificateRotateCommand.self, CertificateRotateCACommand.self])
}

/// Makes the certificates of all nodes anew.
struct CertificateRotateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate", abstract: "Make the certificates of all nodes anew.",
    discussion: """
      Plans, asks for approval and applies: saves a snapshot, then restarts k3s on one node after the \
      other with new certificates, signed by the same authorities. Nodes that it has done within \
      the last hour are left alone, so an interrupted run goes on where it was.
      """)

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("certificate rotate") }

  func run() async throws {
    try await options.apply("certificate rotate", RotateCertificates())
  }
}

/// Replaces the cluster's certificate authorities.
struct CertificateRotateCACommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate-ca", abstract: "Replace the cluster's certificate authorities.",
    discussion: """
      Plans, asks for approval and applies: saves a snapshot, makes new authorities that the old ones vouch \
      for, and restarts the servers and then the agents one by one, each with a token that names the new \
      ones. Certificates of the old authorities stay good. Needs all servers running. If it is interrupted, \
      run it again.
      """)

  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("certificate rotate-ca") }

  func run() async throws {
    try await options.apply("certificate rotate-ca", RotateAuthorities())
  }
}
