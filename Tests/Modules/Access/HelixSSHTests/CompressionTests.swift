import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite("upload compression")
struct CompressionTests {
  private func sample(_ level: Int, _ ratio: Double, _ rate: Double) -> Compression.Sample {
    Compression.Sample(level: level, ratio: ratio, rate: rate)
  }

  @Test("chooses the compression level based on compression speed and network speed")
  func choosesLevel() {
    let text = [sample(1, 3.5, 120e6), sample(6, 4.5, 40e6)]
    let remaining = 200_000_000
    #expect(Compression.fastestLevel(bandwidth: 1e6, remaining: remaining, text) == 6)
    #expect(Compression.fastestLevel(bandwidth: 20e6, remaining: remaining, text) == 1)
    #expect(Compression.fastestLevel(bandwidth: 110e6, remaining: remaining, text) == nil)
    #expect(Compression.fastestLevel(bandwidth: 1e9, remaining: remaining, text) == nil)
  }

  @Test("skips compression for incompressible data and nearly complete uploads")
  func skipsCompression() {
    let program = [sample(1, 1.02, 40e6), sample(6, 1.03, 20e6)]
    #expect(Compression.fastestLevel(bandwidth: 1e5, remaining: 200_000_000, program) == nil)
    let text = [sample(1, 3.5, 120e6)]
    #expect(Compression.fastestLevel(bandwidth: 10e6, remaining: 1_000_000, text) == nil)
    #expect(Compression.fastestLevel(bandwidth: 10e6, remaining: 0, text) == nil)
    #expect(Compression.fastestLevel(bandwidth: 0, remaining: 100, text) == nil)
    #expect(Compression.fastestLevel(bandwidth: 10e6, remaining: 200_000_000, []) == nil)
  }

  @Test(
    "gzip decompresses separately compressed chunks as one stream", arguments: Compression.levels)
  func concatenatedMembers(level: Int) throws {
    let folder = try ScratchFolder()
    let parts = [[], Array("hello\n".utf8), [UInt8](repeating: 7, count: 300_000)]
    let packed = parts.flatMap { Compression.gzip($0, level: level) }
    try Data(packed).write(to: URL(fileURLWithPath: folder.file("it.gz")))
    try runLocally("/usr/bin/gzip", "-d", folder.file("it.gz"))
    let unpacked = FileManager.default.contents(atPath: folder.file("it"))
    #expect(unpacked == Data(parts.flatMap { $0 }))
    #expect(packed.count < 2000)
  }

  @Test("handles incompressible data that grows when compressed")
  func incompressibleData() {
    var generator = SystemRandomNumberGenerator()
    let bytes = (0..<SharedFile.pieceSize).map { _ in UInt8.random(in: 0...255, using: &generator) }
    #expect(Compression.gzip(bytes, level: 6).count > bytes.count)
  }
}

@Suite("upload state")
struct TransferStateTests {
  @Test("limits upload retries, and resets the retry count when the upload makes progress")
  func retryPolicy() {
    var retryPolicy = RetryPolicy()
    let pauses = (0..<10).compactMap { _ in retryPolicy.nextDelay() }
    #expect(pauses.first == .milliseconds(500))
    #expect(pauses == pauses.sorted() && pauses.count == 6)
    retryPolicy.noteProgress(blocks: 0)
    #expect(retryPolicy.nextDelay() == nil)
    retryPolicy.noteProgress(blocks: 1)
    #expect(retryPolicy.nextDelay() == .milliseconds(500))
    retryPolicy.noteProgress(blocks: 1)
    #expect(retryPolicy.nextDelay() == .milliseconds(1000))
  }

  @Test("ignores unknown checksum and decompression programs reported by the host")
  func readState() {
    let state = UploadState(
      "checksummer openssl\nunpacker zstd\nblock aa\nblock bb\nunpacker reboot\n")
    #expect(state.checksumCommand == "openssl dgst -sha256 -r")
    #expect(state.decompressCommand == "zstd -dc")
    #expect(state.blockChecksums == ["aa", "bb"])
    #expect(UploadState("noise\n\n").decompressCommand == nil)
  }

  @Test("caches recently read file chunks and rereads evicted chunks from disk")
  func pieceCache() async throws {
    let folder = try ScratchFolder()
    let size = 64 * SharedFile.pieceSize
    let path = try folder.write(String(repeating: "x", count: size), to: "file")
    let files = SharedFiles()
    let file = try await files.file(at: path)
    #expect(try await files.file(at: path) === file)
    for number in 0..<64 { _ = try await file.piece(number, level: nil) }
    #expect(await file.readCount == 64)
    _ = try await file.piece(60, level: nil)
    #expect(await file.readCount == 64)
    _ = try await file.piece(0, level: nil)
    #expect(await file.readCount == 66)
  }

  @Test("does not reuse cached chunks after the source file is replaced")
  func replacedFile() async throws {
    let folder = try ScratchFolder()
    let path = try folder.write("one", to: "file")
    let files = SharedFiles()
    let first = try await files.file(at: path)
    try folder.write("two", to: "file")
    let second = try await files.file(at: path)
    #expect(first !== second)
    #expect(try await second.piece(0, level: nil) == Array("two".utf8))
  }
}
