import Foundation
import HelixModel
import HelixSystem
import TestSupport
import Testing

@testable import HelixSSH

private let mebibyte = 1024 * 1024
private let block = SharedFile.blockSize

@Suite(
  "uploads to a real sshd", .tags(.live),
  .enabled(if: SSHServer.isAvailable, "sshd is not installed"), .timeLimit(.minutes(2)))
struct UploadTests {
  private func send(_ transfer: FileTransfer, to server: SSHServer) async throws {
    try await send(transfer, to: server.host(), server)
  }

  private func send(
    _ transfer: FileTransfer, to host: HelixModel.Host, _ server: SSHServer
  ) async throws {
    let provider = SSHShellProvider(local: server.local)
    do {
      try await provider.shell(to: host).send(transfer)
      await provider.closeAll()
    } catch {
      await provider.closeAll()
      throw error
    }
  }

  /// Starts a server whose `PATH` contains only the given programs and the other files in `folder`.
  private func server(
    with programs: [String], in folder: ScratchFolder
  ) throws -> SSHServer {
    for program in programs {
      try FileManager.default.createSymbolicLink(
        atPath: folder.file(program), withDestinationPath: "/usr/bin/\(program)")
    }
    return try SSHServer(environment: ["PATH=\(folder.path)"])
  }

  private let requiredPrograms = [
    "cat", "cp", "dd", "mkdir", "mv", "rm", "sh", "sha256sum", "tr", "wc",
  ]

  @Test(
    "uploads a file and creates missing directories",
    arguments: [0, 1, block - 1, block, block + 1, 3 * block + 4711])
  func completeUpload(size: Int) async throws {
    let fixture = try UploadFixture(random: size)
    try await send(fixture.transfer(), to: try SSHServer())
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(fixture.destinationFileNames == ["it's here.part"])
    let mode = try FileManager.default.attributesOfItem(atPath: fixture.destination)[
      .posixPermissions]
    #expect(mode as? Int == 0o600)
  }

  /// Cuts the connection 3 MiB after a block boundary.
  ///
  /// sshd buffers at most a 2 MiB window, so the preceding block is fully written by then.
  @Test(
    "an interrupted transfer resumes after the last complete block",
    arguments: [300_000, block + 3 * mebibyte, 2 * block + 3 * mebibyte, 3 * block + 3 * mebibyte])
  func resumesAfterLastBlock(cut: Int) async throws {
    let fixture = try UploadFixture(random: 4 * block + 77)
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) { $0 == 0 ? .init(cutAfter: cut) : .init() }
    defer { relay.stop() }
    try await send(fixture.transfer(), to: relay.host(server), server)
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(relay.bytesSent.count == 2)
    let rest = fixture.bytes.count - cut / block * block
    #expect((rest...rest + 300_000).contains(relay.bytesSent[1]), "\(relay.bytesSent), \(rest)")
  }

  @Test("completes an upload despite repeated interruptions")
  func repeatedInterruptions() async throws {
    let fixture = try UploadFixture(random: 3 * block)
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) {
      $0 < 3 ? .init(cutAfter: block + mebibyte) : .init()
    }
    defer { relay.stop() }
    try await send(fixture.transfer(), to: relay.host(server), server)
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(relay.bytesSent.count >= 3)
  }

  @Test("resumes a partial upload from an earlier run")
  func resumesEarlierUpload() async throws {
    let fixture = try UploadFixture(random: 3 * block + 5)
    try fixture.writeDestination(fixture.bytes.prefix(2 * block + 1000))
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) { _ in .init() }
    defer { relay.stop() }
    try await send(fixture.transfer(), to: relay.host(server), server)
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(relay.bytesSent[0] < block + 300_000)
  }

  @Test("replaces a partial upload whose content differs from the source file")
  func mismatchedPrefix() async throws {
    let fixture = try UploadFixture(random: 2 * block + 5)
    let server = try SSHServer()
    let lost = fixture.bytes.prefix(block) + Data(count: block) + fixture.bytes.suffix(5)
    for left in [
      Data("garbage".utf8), Data(count: 3 * block), fixture.bytes + Data(count: 9), lost,
    ] {
      try fixture.writeDestination(left)
      try await send(fixture.transfer(), to: server)
      #expect(fixture.destinationContents == fixture.bytes)
    }
    #expect(fixture.destinationFileNames == ["it's here.part"])
  }

  @Test("a remote process left over from an earlier connection cannot corrupt the upload")
  func staleWriter() async throws {
    let fixture = try UploadFixture(random: 4 * block)
    try fixture.writeDestination(fixture.bytes.prefix(block + 99))
    let stale = try #require(FileHandle(forWritingAtPath: fixture.destination))
    try stale.seekToEnd()
    let server = try SSHServer()
    try await send(
      fixture.transfer { _ in try? stale.write(contentsOf: Data("stale".utf8)) }, to: server)
    #expect(fixture.destinationContents == fixture.bytes)
  }

  @Test("progress increases monotonically up to the file size")
  func progress() async throws {
    let fixture = try UploadFixture(random: 5 * block)
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) {
      $0 == 0 ? .init(cutAfter: 3 * block, rate: 30e6) : .init()
    }
    defer { relay.stop() }
    let seen = Lock<[FileTransfer.Progress]>([])
    try await send(
      fixture.transfer { progress in seen.withLock { $0.append(progress) } },
      to: relay.host(server), server)
    let sent = seen.withLock { $0 }.map(\.sent)
    #expect(sent == sent.sorted())
    #expect(Set(sent).count == sent.count)
    #expect(sent.last == fixture.bytes.count)
    #expect(sent.count > 2)
  }

  @Test("distinguishes a wrong source checksum from corruption in transit")
  func wrongChecksum() async throws {
    let fixture = try UploadFixture(random: block + 1)
    let wrong = String(repeating: "0", count: 64)
    let server = try SSHServer()
    let unexpected = await #expect(throws: Diagnostic.self) {
      try await send(fixture.transfer(sha256: wrong), to: server)
    }
    #expect(unexpected?.summary == "\(fixture.source) does not have the expected checksum")
    #expect(fixture.destinationFileNames == [])
    let folder = try ScratchFolder()
    try folder.program("#!/bin/sh\n/bin/cat | tr a b\n", "cat")
    let corrupting = try SSHServer(environment: ["PATH=\(folder.path):/usr/bin:/bin"])
    let damaged = await #expect(throws: Diagnostic.self) {
      try await send(fixture.transfer(), to: corrupting)
    }
    #expect(damaged?.summary == "\(fixture.destination) was corrupted during the upload")
    #expect(fixture.destinationFileNames == [])
  }

  @Test("rejects a source that is missing or is not a regular file")
  func invalidSource() async throws {
    let fixture = try UploadFixture(random: 1)
    let server = try SSHServer()
    let pipe = fixture.folder.file("pipe")
    mkfifo(pipe, 0o600)
    for path in ["/no/such/file", fixture.folder.path, pipe] {
      var transfer = fixture.transfer()
      transfer.source = path
      let error = await #expect(throws: Diagnostic.self) { try await send(transfer, to: server) }
      #expect(error?.summary == "cannot read \(path)")
    }
    #expect(fixture.destinationFileNames == [])
  }

  @Test("fails if the source changes during the upload")
  func changedSource() async throws {
    let fixture = try UploadFixture(random: 6 * block)
    let error = await #expect(throws: Diagnostic.self) {
      try await send(
        fixture.transfer { _ in
          let source = FileHandle(forWritingAtPath: fixture.source)
          try? source?.write(contentsOf: Data("other".utf8))
        }, to: try SSHServer())
    }
    #expect(error?.summary == "\(fixture.source) changed during the upload")
  }

  @Test("reports a destination that is a directory or is not writable")
  func badDestination() async throws {
    let fixture = try UploadFixture(random: 10)
    let server = try SSHServer()
    var transfer = fixture.transfer()
    transfer.destination = fixture.folder.path
    let folder = await #expect(throws: Diagnostic.self) { try await send(transfer, to: server) }
    #expect(folder?.reason == "\(fixture.folder.path) is a directory")
    transfer.destination = "/proc/helix/part"
    let refused = await #expect(throws: Diagnostic.self) { try await send(transfer, to: server) }
    #expect(refused?.summary == "cannot write /proc/helix/part")
  }

  @Test(
    "reports a full disk and removes the partial file",
    .enabled(if: geteuid() == 0, "mounting a tmpfs requires root"))
  func fullDisk() async throws {
    let fixture = try UploadFixture(random: 3 * block)
    try fixture.writeDestination(Data())
    let place = fixture.folder.file("there")
    try runLocally("/usr/bin/mount", "-t", "tmpfs", "-o", "size=6m", "tmpfs", place)
    defer { _ = try? runLocally("/usr/bin/umount", place) }
    let server = try SSHServer()
    let error = await #expect(throws: Diagnostic.self) {
      try await send(fixture.transfer(), to: server)
    }
    #expect(error?.summary == "cannot write \(fixture.destination)")
    #expect(error?.reason?.contains("No space left on device") == true)
    #expect(error?.remedy == "free space on the host's disk, then try again")
    #expect(fixture.destinationFileNames == [])
  }

  @Test("a transfer that times out is resumed by the next run")
  func resumesAfterTimeout() async throws {
    let fixture = try UploadFixture(random: 3 * block)
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) { $0 == 0 ? .init(rate: 6e6) : .init() }
    defer { relay.stop() }
    let error = await #expect(throws: Diagnostic.self) {
      try await send(fixture.transfer(timeout: .seconds(1)), to: relay.host(server), server)
    }
    #expect(error?.summary == "the upload of \(fixture.destination) timed out after 1 s")
    try await send(fixture.transfer(), to: server)
    #expect(fixture.destinationContents == fixture.bytes)
  }

  @Test("uploads as another user with sudo")
  func sudo() async throws {
    let folder = try ScratchFolder()
    try folder.program(
      "#!/bin/sh\n[ \"$1 $2 $3 $4\" = '-n -u other --' ] && shift 4 && exec \"$@\"\n", "sudo")
    let server = try SSHServer(environment: ["PATH=\(folder.path):/usr/bin:/bin"])
    let fixture = try UploadFixture(random: block + 3)
    try await send(fixture.transfer(become: .user("other")), to: server)
    #expect(fixture.destinationContents == fixture.bytes)
    try folder.program(
      "#!/bin/sh\necho 'sudo: a password is required' >&2; exit 1\n", "sudo")
    let error = await #expect(throws: Diagnostic.self) {
      try await send(fixture.transfer(become: .user("other")), to: server)
    }
    #expect(error?.summary.hasPrefix("sudo requires a password") == true)
  }
}

// MARK: - Compression and multiple hosts

extension UploadTests {
  @Test("over a slow connection, compressible files are compressed")
  func compressesOnSlowLink() async throws {
    let fixture = try UploadFixture(lines: 400_000)
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) { _ in .init(rate: 8e6) }
    defer { relay.stop() }
    try await send(fixture.transfer(), to: relay.host(server), server)
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(relay.bytesSent[0] < 2 * block + fixture.bytes.count / 4, "\(relay.bytesSent)")
    #expect(fixture.bytes.count > 5 * block)
  }

  @Test("uploads an incompressible file over a slow connection")
  func incompressibleFile() async throws {
    let fixture = try UploadFixture(random: 3 * block)
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) { _ in .init(rate: 12e6) }
    defer { relay.stop() }
    try await send(fixture.transfer(), to: relay.host(server), server)
    #expect(fixture.destinationContents == fixture.bytes)
  }

  @Test("an interrupted compressed transfer resumes")
  func resumesCompressed() async throws {
    let fixture = try UploadFixture(lines: 400_000)
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) { number in
      number == 0 ? .init(cutAfter: block + 400_000, rate: 8e6) : .init()
    }
    defer { relay.stop() }
    try await send(fixture.transfer(), to: relay.host(server), server)
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(relay.bytesSent.count == 2, "\(relay.bytesSent)")
  }

  @Test("skips compression if the host has no decompression tool")
  func hostWithoutDecompressor() async throws {
    let fixture = try UploadFixture(lines: 200_000)
    let folder = try ScratchFolder()
    let server = try server(with: requiredPrograms, in: folder)
    let relay = try ThrottlingRelay(to: server) { _ in .init(rate: 12e6) }
    defer { relay.stop() }
    try await send(fixture.transfer(), to: relay.host(server), server)
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(relay.bytesSent[0] > fixture.bytes.count)
  }

  @Test("reports a missing checksum program on the host")
  func missingChecksumTool() async throws {
    let fixture = try UploadFixture(random: 5)
    let folder = try ScratchFolder()
    let server = try server(with: requiredPrograms.filter { $0 != "sha256sum" }, in: folder)
    let error = await #expect(throws: Diagnostic.self) {
      try await send(fixture.transfer(), to: server)
    }
    #expect(error?.remedy == "install the missing program on the host")
    #expect(fixture.destinationFileNames == [])
  }

  @Test("reads the file only once for seven concurrent uploads")
  func fanOut() async throws {
    let server = try SSHServer(config: ["MaxStartups 200"])
    let fixture = try UploadFixture(random: block + 3 * mebibyte)
    let files = SharedFiles()
    let file = try await files.file(at: fixture.source)
    let settings = try SSHSettings(server.host(), local: server.local, policy: .strict)
    try await withThrowingTaskGroup(of: Void.self) { group in
      for number in 0..<7 {
        group.addTask {
          let link = HostLink(
            settings, keyStore: KeyStore(), limiter: ConnectionLimiter(), report: { _ in })
          var transfer = fixture.transfer()
          transfer.destination += "-\(number)"
          try await SSHShell(link, files: files, sudoPasswords: SudoPasswords()).send(transfer)
          await link.close()
        }
      }
      try await group.waitForAll()
    }
    for number in 0..<7 {
      let copy = FileManager.default.contents(atPath: "\(fixture.destination)-\(number)")
      #expect(copy == fixture.bytes)
    }
    #expect(await file.readCount == file.pieceCount)
  }

  @Test("resumes an interrupted upload through a jump host")
  func throughJumpHost() async throws {
    let (bastion, end) = (try SSHServer(), try SSHServer())
    let relay = try ThrottlingRelay(to: bastion) {
      $0 == 0 ? .init(cutAfter: 2 * block + 2 * mebibyte) : .init()
    }
    defer { relay.stop() }
    let fixture = try UploadFixture(random: 3 * block)
    var settings = try SSHSettings(end.host("end"), local: end.local, policy: .strict)
    let jump = try SSHSettings(relay.host(bastion, "gate"), local: bastion.local, policy: .strict)
    settings.jumps = [jump]
    let first = HostLink(
      jump, keyStore: KeyStore(), limiter: ConnectionLimiter(), report: { _ in })
    let link = HostLink(
      settings, keyStore: KeyStore(), limiter: ConnectionLimiter(), jumpHosts: { _ in first },
      report: { _ in })
    try await SSHShell(link, files: SharedFiles(), sudoPasswords: SudoPasswords()).send(
      fixture.transfer())
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(relay.bytesSent.count == 2)
    #expect(relay.bytesSent.last.map { $0 < 2 * block } == true, "\(relay.bytesSent)")
    await link.close()
    await first.close()
  }

  @Test("a slow host does not delay uploads to other hosts")
  func slowHostIsolation() async throws {
    let server = try SSHServer()
    let relay = try ThrottlingRelay(to: server) { _ in .init(rate: 2e6) }
    defer { relay.stop() }
    let fixture = try UploadFixture(random: 4 * block)
    let files = SharedFiles()
    func link(_ host: HelixModel.Host) throws -> HostLink {
      HostLink(
        try SSHSettings(host, local: server.local, policy: .strict), keyStore: KeyStore(),
        limiter: ConnectionLimiter(), report: { _ in })
    }
    let (slow, fast) = (try link(relay.host(server)), try link(server.host()))
    let isSlowDone = Lock(false)
    let late = Task {
      var transfer = fixture.transfer()
      transfer.destination += "-slow"
      try await SSHShell(slow, files: files, sudoPasswords: SudoPasswords()).send(transfer)
      isSlowDone.withLock { $0 = true }
    }
    try await Task.sleep(for: .milliseconds(300))
    try await SSHShell(fast, files: files, sudoPasswords: SudoPasswords()).send(fixture.transfer())
    #expect(fixture.destinationContents == fixture.bytes)
    #expect(isSlowDone.withLock { $0 } == false)
    late.cancel()
    _ = await late.result
    await slow.close()
    await fast.close()
  }
}
