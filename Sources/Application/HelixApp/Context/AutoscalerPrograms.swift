import FoundationEssentials
import HelixModel
import HelixRun
import HelixSecrets
import HelixSpec
import HelixSystem

/// Returns `helix-autoscaler` and `helix-autoscaler-ARCHITECTURE` from the directory of the running executable.
func autoscalerPrograms() throws(Diagnostics) -> [LocalProgram] {
  let executable =
    (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
  let directory = URL(filePath: executable).deletingLastPathComponent()
  var programs: [LocalProgram] = []
  for suffix in ["-x86_64", "-aarch64", ""] {
    let path = directory.appending(path: "helix-autoscaler\(suffix)").path
    guard FileManager.default.fileExists(atPath: path) else { continue }
    guard let bytes = try? LocalFile.read(path) else {
      throw Diagnostics(
        Diagnostic(
          "cannot read \(path)",
          remedy: "make the file readable: \(.shell("chmod a+r \(shellQuoted(path))"))"))
    }
    let file = ELFFile(bytes: bytes)
    var program = LocalProgram(path: path, sha256: sha256(of: file.bytes))
    (program.architecture, program.glibcMinor) = (file.architecture, file.glibcMinor)
    programs.append(program)
  }
  return programs
}

/// The requirements of a 64-bit little-endian program, with the offsets of elf(5).
struct ELFFile {
  let bytes: [UInt8]

  var architecture: String? {
    guard bytes.starts(with: [0x7F, 0x45, 0x4C, 0x46, 2, 1]) else { return nil }
    let machine = number(at: 18, size: 2)
    return [62: "x86_64", 183: "aarch64"][machine] ?? "ELF machine \(machine)"
  }

  /// The N of the newest symbol version `GLIBC_2.N`, from the string table of the section `SHT_GNU_verneed`.
  var glibcMinor: Int? {
    let table = number(at: 40, size: 4)
    let headers = (0..<number(at: 60, size: 2)).map { table + 64 * $0 }
    guard architecture != nil,
      let versions = headers.first(where: { number(at: $0 + 4, size: 4) == 0x6FFF_FFFE })
    else { return nil }
    let strings = table + 64 * number(at: versions + 40, size: 4)
    let text = bytes.dropFirst(number(at: strings + 24, size: 4))
      .prefix(number(at: strings + 32, size: 4))
    let prefix = Array("GLIBC_2.".utf8)
    return text.split(separator: 0).filter { $0.starts(with: prefix) }.compactMap { name in
      let minor = name.dropFirst(prefix.count).prefix { $0 != UInt8(ascii: ".") }
      return Int(String(decoding: minor, as: UTF8.self))
    }.max()
  }

  /// Returns an unsigned number; bytes beyond the end of the file count as zero.
  private func number(at offset: Int, size: Int) -> Int {
    bytes.dropFirst(offset).prefix(size).reversed().reduce(0) { $0 << 8 | Int($1) }
  }
}
