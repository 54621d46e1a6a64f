import Glibc
package import HelixModel
import HelixSSH
import HelixSystem

/// A .tar.gz archive built in memory.
///
/// The system's tar is not used because it would need temporary files. The format is POSIX pax:
/// https://pubs.opengroup.org/onlinepubs/9699919799/utilities/pax.html.
package struct TarArchive {
  private static let blockSize = 512
  private static let nameSize = 100

  private let time: Int
  private var bytes: [UInt8] = []

  /// Creates an empty archive.
  ///
  /// `time` is the modification time of all files, in seconds since 1970.
  package init(time: Int) { self.time = time }

  /// Adds a file that only its owner can read.
  package mutating func add(_ path: String, _ text: String) {
    if path.utf8.count > Self.nameSize {
      // A pax record starts with its total length, which includes the digits of the length field.
      let record = " path=\(path)\n"
      let length = record.utf8.count + String(record.utf8.count).utf8.count
      add("pax", type: "x", "\(record.utf8.count + String(length).utf8.count)\(record)")
    }
    add(path, type: "0", text)
  }

  /// Checks that a new file can be created at a path.
  package static func checkDestination(_ path: String) throws(Diagnostic) {
    var status = stat()
    guard lstat(path, &status) != 0 else { throw unwritableError(path, SystemError(code: EEXIST)) }
    let directory = path.parentPath
    guard access(directory.isEmpty ? "." : directory, W_OK) == 0 else {
      throw unwritableError(path, .current)
    }
  }

  /// Writes the archive to a new file with mode 0600.
  ///
  /// An existing file is never replaced, and a failed write leaves no partial file.
  package func create(at path: String) throws(Diagnostic) {
    try OwnerOnlyFile.write(
      gzipped(bytes + Self.zeros(2 * Self.blockSize)), to: path, existing: .refuse)
  }

  private mutating func add(_ path: String, type: String, _ text: String) {
    func octal(_ number: Int, _ width: Int) -> String {
      String(number, radix: 8).zeroPadded(to: width - 1)
    }
    var header = Self.zeros(Self.blockSize)
    func set(_ offset: Int, _ field: some Collection<UInt8>) {
      header.replaceSubrange(offset..<offset + field.count, with: field)
    }
    set(0, path.utf8.prefix(Self.nameSize))
    // The header fields are: mode, owner, group, size, time, checksum (blank for now), type and format.
    let fields = [
      (100, octal(0o600, 8)), (108, octal(0, 8)), (116, octal(0, 8)),
      (124, octal(text.utf8.count, 12)), (136, octal(time, 12)), (148, "        "), (156, type),
      (257, "ustar\u{0}00"),
    ]
    for (offset, field) in fields { set(offset, field.utf8) }
    let checksum = header.reduce(0) { $0 + Int($1) }
    set(148, "\(octal(checksum, 7))\u{0}".utf8)
    bytes += header
    bytes += text.utf8
    bytes += Self.zeros((Self.blockSize - bytes.count % Self.blockSize) % Self.blockSize)
  }

  private static func zeros(_ count: Int) -> [UInt8] { [UInt8](repeating: 0, count: count) }

  private static func unwritableError(_ path: String, _ error: SystemError) -> Diagnostic {
    Diagnostic(
      "cannot create \"\(path)\"", reason: error.reason,
      remedy: "specify a new file in a writable directory with --output")
  }
}
