import HelixCluster
package import HelixModel

/// An object store's level of support for conditional writes.
///
/// Conditional writes ensure that only one of two concurrent writers succeeds.
package enum ConditionalWrites {
  case enforced
  /// The store accepts the write although its condition is false.
  case ignored
  /// The store answers 501 Not Implemented.
  case rejected
}

extension ClusterRecordFile {
  /// Detects whether the store enforces conditional writes.
  ///
  /// The probe writes to a scratch key with conditions that cannot be met. S3 rejects such writes with status 412
  /// (botocore's description of PutObject, `IfMatch` and `IfNoneMatch`).
  package func probeConditionalWrites() async throws -> ConditionalWrites {
    let put = ["put-object", "--key", "\(ClusterRecordPath.directory(cluster))/probe/conditions"]
    let created = try await runS3Command(put)
    guard created.status == 0 else { throw accessError(created.errors) }
    let otherETag = "\"\(String(repeating: "0", count: 32))\""
    var result = ConditionalWrites.enforced
    for condition in [["--if-match", otherETag], ["--if-none-match", "*"]] {
      let answer = try await runS3Command(put + condition)
      if answer.status == 0 {
        result = .ignored
      } else if ["(NotImplemented)", "(501)"].contains(where: answer.errors.contains) {
        return .rejected
      } else if !Self.conditionFailureCodes.contains(where: answer.errors.contains) {
        throw accessError(answer.errors)
      }
    }
    return result
  }

  /// The error codes of a failed conditional write.
  ///
  /// If two writes overlap, the second fails with `ConditionalRequestConflict` (409).
  static let conditionFailureCodes = ["(PreconditionFailed)", "(ConditionalRequestConflict)"]

  package var unenforcedConditionsWarning: Diagnostic {
    Diagnostic(
      "the object store for s3://\(bucket.name) does not enforce conditional writes",
      reason: "two operators who start at the same time could both move cluster \(cluster)",
      remedy: "make sure that no other failover is running, and approve this one in a terminal",
      severity: .warning)
  }
}
