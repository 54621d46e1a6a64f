import HelixModel
import HelixPlan

extension InstructionRunner {
  /// Copies a file to another host, and reports a failure as a warning.
  ///
  /// Hosts cannot log in to each other, so the file passes through this process, one chunk at a time. It may contain
  /// secrets, and is never written to the local disk.
  func replicate(_ replica: FileReplica) async throws {
    let limit = min(.seconds(replica.timeout), remainingTime)
    do {
      try await withTimeout(limit, clock: context.clock) { try await transfer(replica) }
    } catch {
      try Task.checkCancellation()
      // Limit the cleanup, so that it finishes within the grace period that `StepRunner` allows after a step's
      // deadline.
      _ = try? await withTimeout(.seconds(10), clock: context.clock) {
        try await runOnDestination(["discard"], of: replica)
      }
      let warning = "warning: failed to \(replica.title), continuing without the copy: "
      await note(await redactor().redacted(warning + failureReason(of: error, replica)))
    }
  }

  private func transfer(_ replica: FileReplica) async throws {
    let file = try await describeFile(foundBy: replica.script)
    try await runOnDestination(["begin", String(file.size)], of: replica)
    var chunk: [UInt8] = try await readChunk(of: file.path, at: 0)
    for offset in stride(from: 0, to: file.size, by: Self.chunkSize) {
      // Report progress only every 16 chunks, because each status message is written to the run record.
      if offset.isMultiple(of: 16 * Self.chunkSize) {
        await report(status: "\(replica.title): \(offset * 100 / file.size)%")
      }
      let next: Int = offset + Self.chunkSize
      async let nextChunk: [UInt8] = next < file.size ? readChunk(of: file.path, at: next) : []
      try await runOnDestination(["append"], of: replica, input: .secret(SecretValue(chunk)))
      chunk = try await nextChunk
    }
    let name = file.path.split(separator: "/").last.map(String.init) ?? file.path
    try await runOnDestination(["finish", name, file.sha256, file.time], of: replica)
  }

  private func describeFile(
    foundBy script: String
  ) async throws -> (path: String, size: Int, time: String, sha256: String) {
    guard let path = plainLines(try await runQuery(script)).last, !path.isEmpty else {
      throw Diagnostic("cannot find the file on \(host)")
    }
    let quoted = shellQuoted(path)
    let output = try await runQuery("stat -c '%s %Y' \(quoted)\nsha256sum <\(quoted)")
    let cells = plainLines(output).suffix(2).flatMap { $0.split(separator: " ").map(String.init) }
    guard cells.count >= 3, let size = Int(cells[0]) else {
      throw Diagnostic("cannot read the size and checksum of \(path) on \(host)")
    }
    return (path, size, cells[1], cells[2])
  }

  /// Runs an action of replica-file.sh on the destination host.
  private func runOnDestination(
    _ action: [String], of replica: FileReplica, input: CommandInput = .nothing
  ) async throws {
    let receiver: InstructionRunner = on(replica.destination)
    try await receiver.execute(
      .inline(
        receiver.fenceCheckScript + renderScript(.replicaFile), [replica.directory] + action,
        input: input,
        become: receiver.become, timeout: remainingTime),
      orFail: "cannot write to \(replica.directory)")
  }

  /// Describes an error on one line, without the secret address of either host.
  private func failureReason(of error: any Error, _ replica: FileReplica) -> String {
    if error is TimeLimitReached { return "timed out after \(replica.timeout) s" }
    let shells = context.shells
    let problem = shells.connectionError(
      of: host, shells.connectionError(of: replica.destination, error))
    let detail = problem.reason ?? problem.evidence?.lastLines.last
    return problem.summary + (detail.map { ": \($0)" } ?? "")
  }
}
