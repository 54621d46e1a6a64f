import HelixModel
import HelixPlan
import HelixSystem

extension InstructionRunner {
  /// Installs an artifact unless the host already has it; the checksum is verified locally and on the host.
  func install(_ install: ArtifactInstall) async throws {
    guard try await !isInstalled(install) else {
      return await note("\(install.path) is already at \(install.artifact.release)")
    }
    let file = try await context.artifacts.file(of: install.artifact)
    try await send(
      file, as: install.artifact.file, to: HostScripts.partialPath(of: install.path),
      sha256: install.sha256)
    try await execute(
      .inline(
        fenceCheckScript + HostScripts.install,
        [install.path, install.mode, install.keepingPreviousAt ?? ""],
        input: .nothing, become: become, timeout: remainingTime),
      orFail: "failed to install \(install.path)")
  }

  /// Uploads a local file and reports its progress.
  func send(
    _ file: String, as name: String, to destination: String, sha256: String
  ) async throws {
    await note("uploading \(name)")
    let shell = try await context.shells.shell(to: host)
    let (updates, continuation) = AsyncStream.makeStream(
      of: FileTransfer.Progress.self, bufferingPolicy: .bufferingNewest(1))
    let transfer = FileTransfer(
      source: file, destination: destination, sha256: sha256,
      become: become, timeout: remainingTime, progress: { continuation.yield($0) })
    async let reporting: Void = report(updates, of: name)
    do {
      try await shell.send(transfer)
    } catch {
      continuation.finish()
      await reporting
      throw error
    }
    continuation.finish()
    await reporting
  }

  private func report(_ updates: AsyncStream<FileTransfer.Progress>, of file: String) async {
    var reported = 0
    for await progress in updates where progress.total > 0 {
      let percent = progress.sent * 100 / progress.total
      guard percent > reported else { continue }
      let isMilestone = percent / 10 > reported / 10
      reported = percent
      await events.report(
        .uploading(
          .init(
            step: step.id, file: file, sent: progress.sent, total: progress.total,
            isMilestone: isMilestone)))
    }
  }

  private func isInstalled(_ install: ArtifactInstall) async throws -> Bool {
    let output = try await execute(
      .inline(
        fenceCheckScript + HostScripts.checkInstalledFile,
        [install.path, install.mode, install.sha256],
        input: .nothing,
        become: become, timeout: remainingTime),
      orFail: "failed to check \(install.path)")
    return plainLines(output.output).last == install.sha256
  }
}

extension InstructionRunner {
  /// The number of bytes to download per command, limited because command output is buffered in memory.
  static let chunkSize = 2 << 20

  /// Downloads a file from the host in chunks, and removes the partial file on failure.
  func download(_ download: FileDownload) async throws {
    let found = try await runQuery(download.script)
    guard let path = plainLines(found).last else {
      throw Diagnostic(
        "cannot find the file to download on \(host)", reason: "the host returned no path")
    }
    let size = try await runQuery("stat -c %s \(shellQuoted(path))")
    let folder = ControllerFile(download.folder, home: context.home).path
    let name = path.split(separator: "/").last.map(String.init) ?? "file"
    let target = "\(folder)/\(name)"
    let file = try OwnerOnlyFile(target)
    var offset = 0
    while true {
      let chunk = try await readChunk(of: path, at: offset)
      try file.append(chunk)
      offset += chunk.count
      if chunk.count < Self.chunkSize { break }
    }
    guard offset == plainLines(size).last.flatMap({ Int($0) }) else {
      throw incompleteDownloadError(path, at: offset)
    }
    try file.finish()
    await note("downloaded to \(target)")
  }

  private func incompleteDownloadError(_ path: String, at size: Int) -> Diagnostic {
    Diagnostic(
      "the download of \(path) is incomplete", reason: "received only \(size) bytes",
      remedy: "check dmesg on \(host) for disk errors, then run \(.resume)",
      at: .host(host, address: nil))
  }

  func readChunk(of path: String, at offset: Int) async throws -> [UInt8] {
    let number = offset / Self.chunkSize
    // Use small output blocks. dd in uutils 0.0.30 truncates a large block if more than 1 KiB follows its last newline.
    let output = try await runQuery(
      "dd if=\(shellQuoted(path)) ibs=\(Self.chunkSize) obs=512 skip=\(number) count=1 2>/dev/null"
        + " | base64 -w 0")
    let letters: [UInt8] = output.utf8.filter { $0 > UInt8(ascii: " ") }
    guard let bytes = letters.withUnsafeBytes({ Base64.decode($0) }) else {
      throw Diagnostic(
        "the download of \(path) is corrupt", reason: "the host returned invalid Base64",
        remedy: "run \(.resume)", at: .host(host, address: nil))
    }
    return bytes
  }

  func runQuery(_ script: String) async throws -> String {
    try await execute(
      .script(ShellScript(script, .stopsOnFailure), .query, become: become, timeout: remainingTime),
      orFail: "failed to download the file from \(host)"
    ).output
  }
}
