import ArgumentParser
import HelixApp
import HelixK3sOps

/// The subcommands for the cluster's join token.
struct TokenCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "token", abstract: "Rotate the cluster token.",
    discussion: """
      See docs/guides/rotate-credentials.md.

      Examples:
        helix-infra token rotate
      """,
    subcommands: [TokenRotateCommand.self])
}

/// Rotates the cluster token to the value currently stored in the token secret.
struct TokenRotateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate", abstract: "Rotate the cluster token to the current value of its secret.",
    discussion: """
      First store the new token in the secret that k3s.token refers to. If the secret still holds \
      the current token, the command exits with 1. In the first hour after a rotation, an \
      unchanged secret is not an error.

      Shows a plan and asks for approval. Then saves the old and new tokens on every server, \
      rotates the cluster token, performs a rolling restart of the servers and then the agents, \
      and saves an etcd snapshot. All servers must be running. If the rotation is interrupted, \
      run it again to resume.

      Examples:
        helix-infra token rotate
      """)

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply("token rotate", RotateToken())
  }
}

/// The subcommands for the key that encrypts Secrets in the k3s datastore.
struct SecretsEncryptCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "secrets-encrypt",
    abstract: "Rotate the key that encrypts Kubernetes Secrets at rest.",
    discussion: """
      See docs/guides/rotate-credentials.md.

      Examples:
        helix-infra secrets-encrypt rotate-keys
      """,
    subcommands: [SecretsEncryptRotateKeysCommand.self])
}

/// Encrypts all Secrets of the cluster with a new key.
struct SecretsEncryptRotateKeysCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate-keys", abstract: "Re-encrypt all Kubernetes Secrets with a new key.",
    discussion: """
      Shows a plan and asks for approval. Then saves an etcd snapshot and runs the k3s stages \
      prepare, rotate and reencrypt, with a rolling restart of the servers after each stage. All \
      servers must be running. If the rotation is interrupted, run it again to resume.

      Examples:
        helix-infra secrets-encrypt rotate-keys
      """)

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.withInterface { ui in
      try await ApplyRun("secrets-encrypt rotate-keys", settings: options.settings(), ui: ui)
        .rotateSecretsKey()
    }
  }
}

/// The subcommands for the cluster's certificates and CAs.
struct CertificateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "certificate", abstract: "Rotate certificates or certificate authorities (CAs).",
    discussion: """
      See docs/guides/rotate-credentials.md.

      Examples:
        helix-infra certificate rotate
        helix-infra certificate rotate-ca
      """,
    subcommands: [CertificateRotateCommand.self, CertificateRotateCACommand.self])
}

/// Reissues the certificates of all nodes.
struct CertificateRotateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate", abstract: "Rotate the certificates of all nodes.",
    discussion: """
      Shows a plan and asks for approval. Then saves an etcd snapshot and restarts k3s on one \
      node at a time with new certificates, signed by the existing CAs. Nodes that were rotated \
      within the last hour are skipped, so you can run the command again to resume an interrupted \
      rotation.

      Examples:
        helix-infra certificate rotate
      """)

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply("certificate rotate", RotateCertificates())
  }
}

/// Replaces the cluster's certificate authorities.
struct CertificateRotateCACommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate-ca", abstract: "Rotate the cluster's certificate authorities (CAs).",
    discussion: """
      Shows a plan and asks for approval. Then saves an etcd snapshot, generates new CAs that are \
      cross-signed by the old ones, and performs a rolling restart of the servers and then the \
      agents. Each node restarts with a token that identifies the new CAs. Certificates issued by \
      the old CAs remain valid. All servers must be running. If the rotation is interrupted, run \
      it again to resume.

      Examples:
        helix-infra certificate rotate-ca
      """)

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.apply("certificate rotate-ca", RotateAuthorities())
  }
}
