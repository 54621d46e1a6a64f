import Foundation
package import HelixK3s
package import HelixModel
import HelixSecrets
import HelixSystem

extension SnapshotBucket {
  /// The snapshots in it, by the `aws` program of this machine: for when no server can tell.
  package func list(_ secrets: any SecretStore) throws -> [EtcdSnapshot] {
    let text = try answer(["list-objects-v2", "--prefix", folder], secrets)
    // Older releases of the CLI print nothing of an empty folder.
    guard text.contains("{") else { return [] }
    let contents = try JSONReader.read(text).mapping?["Contents"]?.list ?? []
    return contents.compactMap(\.mapping).compactMap(snapshot)
  }

  /// The newest snapshot that a token opens.
  ///
  /// Of one without k3s's note on its token that is seen when it is downloaded.
  package func newest(
    openedBy token: SecretName, _ secrets: any SecretStore
  ) throws -> EtcdSnapshot? {
    // A missing token is an error, also where there is no snapshot.
    _ = try secrets.value(of: token)
    for var snapshot in try list(secrets).sorted(by: { $0.saved > $1.saved }) {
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
    let head = try ask(["head-object", "--key", key], secrets)
    guard head.status == 0 else {
      throw Diagnostic(
        "the snapshot s3://\(name)/\(key) cannot be read", reason: head.errors,
        remedy: "check access to the bucket, or name another snapshot with --snapshot")
    }
    // These are HTTP headers, whose case depends on the store.
    let metadata = try JSONReader.read(head.output).mapping?["Metadata"]?.mapping?.entries ?? []
    guard let hash = metadata.first(where: { $0.key.lowercased() == "k3s-token-hash" }) else {
      return .unknown
    }
    return try hash.value.scalarText == Self.digest(secrets.value(of: token)) ? .matches : .other
  }

  /// Copies a snapshot to another folder, within S3 and with k3s's notes.
  package func copy(_ snapshot: EtcdSnapshot, to folder: String, _ secrets: any SecretStore) throws
  {
    let source = snapshot.location.dropFirst("s3://".count)
    let key = folder.isEmpty ? snapshot.name : "\(folder)/\(snapshot.name)"
    _ = try answer(["copy-object", "--copy-source", "\(source)", "--key", key], secrets)
  }

  /// What k3s notes of a token: see `EtcdSnapshot.Token`.
  private static func digest(_ token: SecretValue) -> String {
    var password = String(decoding: token.reveal(), as: UTF8.self)
      .trimmingCharacters(in: .whitespacesAndNewlines)
    if password.hasPrefix("K10"), let mark = password.range(of: "::") {
      password = String(password[mark.upperBound...].drop { $0 != ":" }.dropFirst())
    }
    return String(sha256(of: Array(password.utf8)).prefix(12))
  }

  private func snapshot(_ object: Mapping) -> EtcdSnapshot? {
    let time = ISO8601DateFormatter()
    let prefix = folder.isEmpty ? "" : "\(folder)/"
    // What lies deeper is no snapshot of this folder, as is that of one whose name begins alike.
    guard let key = object["Key"]?.text, key.hasPrefix(prefix),
      !key.dropFirst(prefix.count).contains("/"),
      let size = object["Size"]?.scalarText.flatMap({ Int($0) }), size > 0,
      // AWS writes +00:00, others write Z and parts of seconds.
      let changed = object["LastModified"]?.text?.prefix(19),
      let saved = time.date(from: "\(changed)Z")
    else { return nil }
    return EtcdSnapshot(
      location: "s3://\(name)/\(key)", size: size, saved: Int(saved.timeIntervalSince1970),
      token: .unknown)
  }

  private func answer(_ arguments: [String], _ secrets: any SecretStore) throws -> String {
    let ran = try ask(arguments, secrets)
    guard ran.status == 0 else { throw unlisted(ran.errors) }
    return ran.output
  }

  /// What `aws s3api` answers about the bucket, and with which status.
  ///
  /// - Throws: a `Diagnostic` when it cannot be run, or does not answer.
  package func ask(
    _ arguments: [String], _ secrets: any SecretStore
  ) throws -> (status: Int, output: String, errors: String) {
    let ran: Program.Result
    let keys = try credentials(secrets)
    defer { withExtendedLifetime(keys) {} }
    do throws(Program.Failure) {
      ran = try Program(
        ["aws", "s3api"] + arguments + options, environment: environment(keys)
      ).run(until: .now + .seconds(60))
    } catch {
      throw unlisted(Self.reason(error))
    }
    let errors = String(decoding: ran.errors, as: UTF8.self)
    return (
      ran.status, String(decoding: ran.output, as: UTF8.self),
      errors.trimmingCharacters(in: .whitespacesAndNewlines)
    )
  }

  private var options: [String] {
    ["--output", "json", "--bucket", name]
      + (endpoint.map { ["--endpoint-url", "\(isInsecure ? "http" : "https")://\($0)"] } ?? [])
      + (region.map { ["--region", $0] } ?? []) + (skipsVerification ? ["--no-verify-ssl"] : [])
  }

  private static let profile = "helix-infra"

  /// The keys that k3s has, as a file for the CLI; nil where cluster.yaml names none.
  private func credentials(_ secrets: any SecretStore) throws -> SecretFile? {
    guard hasKeys else { return nil }
    var text = "[\(Self.profile)]\n"
    for (name, key) in [("aws_access_key_id", accessKey), ("aws_secret_access_key", secretKey)] {
      let value = String(decoding: try secrets.fill(key).value.reveal(), as: UTF8.self)
        .trimmingCharacters(in: .whitespacesAndNewlines)
      // A second line would be a setting of its own.
      guard !value.contains(where: \.isNewline) else {
        throw unlisted("\(key.shown) has several lines")
      }
      text += "\(name) = \(value)\n"
    }
    do throws(SystemError) {
      return try SecretFile(Array(text.utf8))
    } catch {
      throw unlisted("its keys cannot be handed to aws: \(error.reason)")
    }
  }

  /// With these keys, or with the user's own.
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
    case .cannotStart(let error): "aws cannot be started: \(error.reason)"
    case .timedOut: "aws has not answered within 60 s"
    case .cannotRead, .cancelled: "aws was interrupted"
    }
  }

  private func unlisted(_ reason: String) -> Diagnostic {
    Diagnostic(
      "the snapshots in s3://\(name)/\(folder) cannot be listed", reason: reason,
      remedy: "the aws CLI must be installed here and have access to the bucket",
      severity: .warning)
  }
}
