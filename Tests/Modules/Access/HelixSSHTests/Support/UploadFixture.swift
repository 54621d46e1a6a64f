import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

/// A source file and destination path for an upload test.
struct UploadFixture: Sendable {
  let folder: ScratchFolder
  let source: String
  let destination: String
  let sum: String
  let bytes: Data

  init(_ bytes: Data) throws {
    folder = try ScratchFolder()
    self.bytes = bytes
    source = folder.file("source")
    destination = folder.file("there/it's here.part")
    try bytes.write(to: URL(fileURLWithPath: source))
    sum = String(try runLocally("/usr/bin/sha256sum", source).prefix(64))
  }

  /// Creates a file of random, incompressible bytes.
  init(random count: Int) throws {
    let noise = try #require(FileHandle(forReadingAtPath: "/dev/urandom"))
    try self.init(noise.read(upToCount: count) ?? Data())
  }

  /// Creates a file of highly compressible log lines.
  init(lines count: Int) throws {
    let lines = (0..<1000).map { "level=info msg=\"reconciled object \($0)\" controller=node\n" }
    var bytes = Data()
    for _ in 0..<count / 1000 { bytes += Data(lines.joined().utf8) }
    try self.init(bytes)
  }

  func transfer(
    sha256: String? = nil, become: Become = .never, timeout: Duration = .seconds(60),
    progress: @escaping @Sendable (FileTransfer.Progress) -> Void = { _ in }
  ) -> FileTransfer {
    FileTransfer(
      source: source, destination: destination, sha256: sha256 ?? sum, become: become,
      timeout: timeout, progress: progress)
  }

  /// The contents of the destination file; nil if it does not exist.
  var destinationContents: Data? { FileManager.default.contents(atPath: destination) }

  /// Creates the destination file with the given contents.
  func writeDestination(_ bytes: Data) throws {
    try FileManager.default.createDirectory(
      atPath: folder.file("there"), withIntermediateDirectories: true)
    try bytes.write(to: URL(fileURLWithPath: destination))
  }

  /// The file names in the destination directory.
  var destinationFileNames: [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: folder.file("there")).sorted()) ?? []
  }
}
