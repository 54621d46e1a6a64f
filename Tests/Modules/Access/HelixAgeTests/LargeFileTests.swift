import Crypto
import Foundation
import TestSupport
import Testing

@testable import HelixAge

/// A smaller version of the one-gigabyte benchmark in Benchmarks/age-speed.
@Suite(
  "large files",
  .enabled(
    if: FileManager.default.fileExists(atPath: builtProgram("age-speed")),
    "age-speed is only built with HELIX_DEVELOPMENT=1"))
struct LargeFileTests {
  private static let size = 128 << 20
  private static let maxKiB = 32 << 10

  @Test("encrypts and decrypts in constant memory")
  func usesConstantMemory() throws {
    let folder = try Folder()
    let pair = try keys.identities("classic.txt")[0].recipients[0]
    try writeLargeFile(to: folder.path("plain"))
    let sealed = try Self.peakMemoryOfAgeSpeed(
      ["encrypt", pair, folder.path("plain"), folder.path("sealed")])
    let opened = try Self.peakMemoryOfAgeSpeed(
      [
        "decrypt", fixtures.appendingPathComponent("classic.txt").path, folder.path("sealed"),
        folder.path("opened"),
      ])
    #expect(sealed < Self.maxKiB)
    #expect(opened < Self.maxKiB)
    let same = try run("cmp", [folder.path("plain"), folder.path("opened")])
    #expect(same.status == 0, "\(same.all)")
  }

  /// Runs age-speed and returns its peak memory use in KiB.
  private static func peakMemoryOfAgeSpeed(_ arguments: [String]) throws -> Int {
    let result = try run(builtProgram("age-speed"), arguments)
    try #require(result.status == 0, "\(result.all)")
    return try #require(Int(result.output.split(separator: " ")[1]))
  }

  private func writeLargeFile(to path: String) throws {
    try Data().write(to: URL(fileURLWithPath: path))
    let file = try #require(FileHandle(forWritingAtPath: path))
    defer { try? file.close() }
    let block = pseudorandomBytes(1 << 20)
    for number in 0..<(Self.size >> 20) {
      // Make every block unique so that reordering is detected.
      file.write(Data(withUnsafeBytes(of: number) { Array($0) } + block[8...]))
    }
  }
}
