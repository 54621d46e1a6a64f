package import FoundationEssentials
package import HelixCluster
package import HelixModel
import HelixRun
package import HelixSpec
import HelixSystem

/// Reads and writes the cluster record in the snapshot bucket.
///
/// The record is kept outside the snapshot directory, because k3s treats every object in that directory as a snapshot
/// (pkg/etcd/s3/s3.go).
package struct ClusterRecordFile: ClusterRecordStore {
  package let bucket: SnapshotBucket
  package let secrets: any SecretStore
  package let cluster: String
  /// The failover targets that can be the active site.
  package let targets: [SiteName]
  /// Whether writes are conditional; false for a store that rejects conditional writes.
  package var usesConditionalWrites = true

  package init(
    bucket: SnapshotBucket, secrets: any SecretStore, cluster: String, targets: [SiteName],
    usesConditionalWrites: Bool = true
  ) {
    self.bucket = bucket
    self.secrets = secrets
    self.cluster = cluster
    self.targets = targets
    self.usesConditionalWrites = usesConditionalWrites
  }

  /// The content of the object at the record's key.
  package enum Content {
    case missing
    case record(StoredRecord)
    case undecodable(reason: String, version: String)
    case newerFormat(Int)

    /// The object's ETag, or nil if the object is missing or must not be overwritten.
    package var version: String? {
      switch self {
      case .record(let stored): stored.version
      case .undecodable(_, let version): version
      case .missing, .newerFormat: nil
      }
    }
  }

  package var key: String { ClusterRecordPath.key(cluster) }

  /// Throws if the installed aws CLI does not support conditional writes.
  ///
  /// The check sends no request to S3.
  package func requireSupportedCLI() throws {
    let skeleton = try bucket.runS3API(["put-object", "--generate-cli-skeleton"], secrets)
    guard skeleton.status == 0, !skeleton.output.contains("IfMatch") else { return }
    throw Diagnostic(
      "the aws CLI is too old for failovers",
      reason: "it does not support put-object --if-match, which prevents concurrent failovers",
      remedy: "install an aws CLI version from December 2024 or later")
  }

  /// - Throws: a `Diagnostic` only when the record cannot be reached.
  package func fetch() async throws -> Content {
    let file = try SecretFile([])
    defer { withExtendedLifetime(file) {} }
    let answer = try await runS3Command(["get-object", "--key", key, file.path])
    if answer.status != 0 {
      guard !answer.errors.contains("(NoSuchKey)") else { return .missing }
      throw accessError(answer.errors)
    }
    guard let version = try JSONReader.read(answer.output).mapping?["ETag"]?.text,
      let body = try LocalFile.read(file.path)
    else { throw accessError("cannot parse the output of the aws CLI") }
    return Self.decode(Data(body), version: version)
  }

  /// Decodes a stored record, and migrates it to the current format.
  ///
  /// The format version is checked first, because a newer format may have different fields.
  package static func decode(_ body: Data, version: String) -> Content {
    struct Format: Decodable { let version: Int }
    do {
      let format = try JSONDecoder().decode(Format.self, from: body).version
      guard format <= ClusterRecord.currentVersion else { return .newerFormat(format) }
      var record = try JSONDecoder().decode(ClusterRecord.self, from: body)
      record.version = ClusterRecord.currentVersion
      return .record(StoredRecord(record, version: version))
    } catch {
      return .undecodable(reason: "\(error)", version: version)
    }
  }

  package func read() async throws -> StoredRecord? {
    switch try await fetch() {
    case .missing: nil
    case .record(let stored): stored
    case .undecodable(let reason, _): throw diagnostic(.undecodable(reason: reason))
    case .newerFormat(let format): throw unsupportedFormat(format)
    }
  }

  package func currentVersion() async throws -> String? {
    let content = try await fetch()
    if case .newerFormat(let format) = content { throw unsupportedFormat(format) }
    return content.version
  }

  package func write(_ record: ClusterRecord, over version: String?) async throws -> String? {
    let encoder = JSONEncoder()
    // Pretty-print the JSON, because servers parse the record line by line.
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    let file = try SecretFile(Array(try encoder.encode(record)))
    defer { withExtendedLifetime(file) {} }
    let condition = version.map { ["--if-match", $0] } ?? ["--if-none-match", "*"]
    let answer = try await runS3Command(
      ["put-object", "--key", key, "--body", file.path] + (usesConditionalWrites ? condition : []))
    if answer.status == 0 {
      // Ignore a failure to write the generation marker, because the record itself has already been written.
      _ = try? await runS3Command(["put-object", "--key", "\(generationPrefix)\(record.number)"])
      return try JSONReader.read(answer.output).mapping?["ETag"]?.text
    }
    let refusals = Self.conditionFailureCodes + ["(NoSuchKey)"]
    guard refusals.contains(where: answer.errors.contains) else { throw accessError(answer.errors) }
    return nil
  }

  /// The key prefix of the generation markers.
  ///
  /// Each generation has one empty marker object. The markers remain if the record is deleted or rolled back.
  private var generationPrefix: String { "\(ClusterRecordPath.directory(cluster))/generations/" }

  /// Returns the highest generation recorded in the bucket, or nil if there is no evidence that a record ever existed.
  ///
  /// Call it before `fetch()`, so that a concurrent write cannot make the record look outdated.
  package func highestGeneration() async throws -> Int? {
    let directory = "\(ClusterRecordPath.directory(cluster))/"
    let answer = try await runS3Command([
      "list-objects-v2", "--prefix", directory, "--query", "Contents[].Key",
    ])
    // Tolerate a denied listing, so that a plan works with credentials that can only read the record.
    if answer.errors.contains("(AccessDenied)") { return nil }
    guard answer.status == 0 else { throw accessError(answer.errors) }
    let keys = try JSONReader.readAll(answer.output).flatMap { $0.list ?? [] }.compactMap(\.text)
    return keys.compactMap { key in
      if key.hasPrefix(generationPrefix) { return Int(key.dropFirst(generationPrefix.count)) }
      // Count a snapshot in the cluster record's directory as generation 0. The snapshot proves that a record existed,
      // even if an early build of version 0.1 wrote no markers.
      return EtcdSnapshot.time(inName: key) == nil || key.dropFirst(directory.count).contains("/")
        ? nil : 0
    }.max()
  }

  /// Runs an `aws s3api` command on a separate thread.
  ///
  /// The command takes about half a second and must not block other steps.
  func runS3Command(_ arguments: [String]) async throws -> (
    status: Int, output: String, errors: String
  ) {
    do {
      return try await onOwnThread { try bucket.runS3API(arguments, secrets) }
    } catch let why as Diagnostic where why.severity == .warning {
      throw accessError(why.reason ?? why.summary)
    }
  }

  func accessError(_ reason: String) -> Diagnostic {
    if !bucket.hasKeys, reason.contains("(AccessDenied)") {
      return Diagnostic(
        "cannot access the cluster record of \(cluster)", reason: reason,
        remedy: .awsDenied)
    }
    if reason.contains("(NoSuchBucket)") {
      return Diagnostic(
        "cannot access the cluster record of \(cluster)", reason: reason,
        remedy:
          "check the name of the bucket \"\(bucket.name)\"; if it is new, list it under buckets in aws.yaml,"
          + " and apply the playbook that has the role helix.infra.aws_failover")
    }
    let credentials =
      bucket.hasKeys
      ? "etcd-s3-access-key and etcd-s3-secret-key in cluster.yaml" : "its credentials"
    return Diagnostic(
      "cannot access the cluster record of \(cluster)", reason: reason,
      remedy: "check that the aws CLI is installed, and that \(credentials) can read and write"
        + " s3://\(bucket.name)/\(key)")
  }

  /// Returns the diagnostic for a record fault.
  ///
  /// It lists a repair command for every site, because only the operator knows which site has the current data.
  package func diagnostic(_ fault: RecordFault) -> Diagnostic {
    let address = "s3://\(bucket.name)/\(key)"
    let (summary, reason) =
      switch fault {
      case .missing:
        (
          "is missing",
          "\(address) does not exist, although it existed before or a failover target is in use"
        )
      case .undecodable(let reason): ("cannot be decoded", "\(address): \(reason)")
      case .outdated(let generation, let seen):
        (
          "is outdated",
          "\(address) has generation \(generation), but generation \(seen) has already been seen"
        )
      case .unexplainedMachines(let targets):
        (
          "does not account for the instances at \(targets.joined(separator: " and "))",
          "\(address) lists no failover or drill there, so it may be outdated"
        )
      }
    let home = FixCommand.failback(from: "\(targets[0])", options: ["--place", "home"])
    let commands = targets.map { "\($0)" }.reduce("for the primary site: \(home)") {
      (list: Remedy, name) in
      "\(list); for \(name): \(.failover(to: name, options: ["--place", name]))"
    }
    return Diagnostic(
      "the cluster record of \(cluster) \(summary)", reason: reason,
      remedy:
        "find out which site has the current data, then repair the record with that site's command; "
        + commands)
  }

  package func unsupportedFormat(_ version: Int) -> Diagnostic {
    Diagnostic(
      "the cluster record of \(cluster) has unsupported format version \(version)",
      reason: "this helix-infra supports format version \(ClusterRecord.currentVersion)",
      remedy: "upgrade helix-infra to the version that wrote the record, or newer")
  }
}

extension ClusterRecordFile {
  /// Returns nil if the inventory is not configured for failovers with a cluster record.
  package init?(_ inventory: Inventory, _ secrets: any SecretStore) throws(Diagnostics) {
    let targets = inventory.siteTargets.map(\.site)
    guard let spec = inventory.cluster, !targets.isEmpty,
      let bucket = try SnapshotBucket(spec, inventory)
    else { return nil }
    self.init(bucket: bucket, secrets: secrets, cluster: spec.name.value, targets: targets)
  }
}

extension Remedy {
  /// The fix for a request that IAM denies.
  package static let awsDenied: Remedy =
    "set AWS_PROFILE to another profile, or grant the permissions that this command prints:"
    + " \(.failoverPolicy)"
}
