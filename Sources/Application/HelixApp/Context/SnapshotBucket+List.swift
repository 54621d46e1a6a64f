import FoundationEssentials
package import HelixCluster
package import HelixModel
import HelixSecrets
import HelixSystem

extension SnapshotBucket {
  /// Lists the snapshots with the local aws CLI, so no server needs to be reachable.
  package func list(_ secrets: any SecretStore) throws -> [EtcdSnapshot] {
    let text = try checkedOutput(["list-objects-v2", "--prefix", folder], secrets)
    // Older versions of the CLI print nothing for an empty prefix.
    guard text.contains("{") else { return [] }
    let contents = try JSONReader.read(text).mapping?["Contents"]?.list ?? []
    return contents.compactMap(\.mapping).compactMap(snapshot).map(\.datedByName)
  }

  /// Returns the newest snapshot, skipping snapshots known to require a different token.
  ///
  /// A snapshot without a token hash in its metadata can only be verified after it is downloaded.
  package func newestSnapshot(
    openedBy token: SecretName, _ secrets: any SecretStore
  ) throws -> EtcdSnapshot? {
    // Read the token first, so that a missing token is reported even if there are no snapshots.
    _ = try secrets.value(of: token)
    for var snapshot in try list(secrets).sorted(by: { $0.savedAt > $1.savedAt }) {
      snapshot.token = try match(of: token, with: snapshot.name, secrets)
      if snapshot.token != .other { return snapshot }
    }
    return nil
  }

  /// Compares a token with the hash that k3s stores in a snapshot's metadata (pkg/etcd/s3/s3.go).
  package func match(
    of token: SecretName, with snapshot: String, _ secrets: any SecretStore
  ) throws -> EtcdSnapshot.Token {
    let key = folder.isEmpty ? snapshot : "\(folder)/\(snapshot)"
    let head = try runS3API(["head-object", "--key", key], secrets)
    guard head.status == 0 else {
      throw Diagnostic(
        "cannot read the snapshot s3://\(name)/\(key)", reason: head.errors,
        remedy: "check access to the bucket, or select another snapshot with --snapshot")
    }
    // Ignore case in metadata keys. They are HTTP headers, and S3 implementations capitalize them differently.
    let metadata = try JSONReader.read(head.output).mapping?["Metadata"]?.mapping?.entries ?? []
    guard let hash = metadata.first(where: { $0.key.lowercased() == "k3s-token-hash" }) else {
      return .unknown
    }
    return try hash.value.scalarText == Self.tokenHash(secrets.value(of: token)) ? .matches : .other
  }

  /// Copies a snapshot and its k3s metadata to another directory of the bucket.
  package func copy(_ snapshot: EtcdSnapshot, to folder: String, _ secrets: any SecretStore) throws
  {
    let source = snapshot.location.dropFirst("s3://".count)
    let key = folder.isEmpty ? snapshot.name : "\(folder)/\(snapshot.name)"
    _ = try checkedOutput(["copy-object", "--copy-source", "\(source)", "--key", key], secrets)
  }

  /// Returns the token hash that k3s stores with a snapshot; see `EtcdSnapshot.Token`.
  private static func tokenHash(_ token: SecretValue) -> String {
    var password = String(decoding: token.reveal(), as: UTF8.self)
      .trimming(while: \.isSpacing)
    if password.hasPrefix("K10"), let mark = password.firstRange(of: "::") {
      password = String(password[mark.upperBound...].drop { $0 != ":" }.dropFirst())
    }
    return String(sha256(of: Array(password.utf8)).prefix(12))
  }

  private func snapshot(_ object: Mapping) -> EtcdSnapshot? {
    let prefix = folder.isEmpty ? "" : "\(folder)/"
    // Skip objects in subdirectories and in sibling directories with the same name prefix.
    guard let key = object["Key"]?.text, key.hasPrefix(prefix),
      !key.dropFirst(prefix.count).contains("/"),
      let size = object["Size"]?.scalarText.flatMap({ Int($0) }), size > 0,
      let saved = object["LastModified"]?.text.flatMap(UTCTimestamp.seconds(_:))
    else { return nil }
    return EtcdSnapshot(
      location: "s3://\(name)/\(key)", size: size, saved: saved,
      token: .unknown)
  }

  private func checkedOutput(_ arguments: [String], _ secrets: any SecretStore) throws -> String {
    let result = try runS3API(arguments, secrets)
    guard result.status == 0 else { throw listingFailure(result.errors) }
    return result.output
  }

  /// Runs `aws s3api` on the bucket, and returns its exit status and output.
  ///
  /// - Throws: a `Diagnostic` when the CLI cannot be started or times out.
  package func runS3API(
    _ arguments: [String], _ secrets: any SecretStore
  ) throws -> (status: Int, output: String, errors: String) {
    let result: Program.Result
    let keys = try credentials(secrets)
    defer { withExtendedLifetime(keys) {} }
    do throws(Program.Failure) {
      // Run the aws CLI in its own session to shield it from Ctrl-C. An interrupted run still has to release the
      // cluster record.
      result = try Program(
        ["aws", "s3api"] + arguments + cliOptions, environment: environment(keys),
        hasOwnSession: true
      ).run(until: .now + .seconds(60))
    } catch {
      throw listingFailure(Self.reason(error))
    }
    let errors = String(decoding: result.errors, as: UTF8.self)
    return (
      result.status, String(decoding: result.output, as: UTF8.self),
      errors.trimming(while: \.isSpacing)
    )
  }

  private static let profile = "helix-infra"

  /// Returns an AWS credentials file with the S3 keys from cluster.yaml, or nil if no keys are configured.
  private func credentials(_ secrets: any SecretStore) throws -> SecretFile? {
    guard hasKeys else { return nil }
    var text = "[\(Self.profile)]\n"
    for (name, key) in [("aws_access_key_id", accessKey), ("aws_secret_access_key", secretKey)] {
      let value = String(decoding: try secrets.fill(key).value.reveal(), as: UTF8.self)
        .trimming(while: \.isSpacing)
      // Reject multiline values, because the second line would be parsed as a separate setting.
      guard !value.contains(where: \.isNewline) else {
        throw listingFailure("\(key.displayText) must be a single line")
      }
      text += "\(name) = \(value)\n"
    }
    do throws(SystemError) {
      return try SecretFile(Array(text.utf8))
    } catch {
      throw listingFailure("cannot pass the S3 credentials to the aws CLI: \(error.reason)")
    }
  }

  /// Returns the environment for the aws CLI.
  ///
  /// If `keys` is set, the CLI uses that credentials file. Otherwise the user's own AWS settings apply.
  private func environment(_ keys: SecretFile?) -> [String] {
    var environment = ProcessInfo.processInfo.environment
    if let keys {
      for name in ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"] {
        environment[name] = nil
      }
      environment["AWS_PROFILE"] = Self.profile
      environment["AWS_SHARED_CREDENTIALS_FILE"] = keys.path
    }
    return environment.map { "\($0.key)=\($0.value)" }
  }

  private static func reason(_ failure: Program.Failure) -> String {
    switch failure {
    case .cannotStart(let error): "cannot start the aws CLI: \(error.reason)"
    case .timedOut: "timed out after 60 s waiting for the aws CLI"
    case .cannotRead, .cancelled: "the aws CLI was interrupted"
    }
  }

  private func listingFailure(_ reason: String) -> Diagnostic {
    Diagnostic(
      "cannot list the snapshots in s3://\(name)/\(folder)", reason: reason,
      remedy: "check that the aws CLI is installed on this machine and has access to the bucket",
      severity: .warning)
  }
}
