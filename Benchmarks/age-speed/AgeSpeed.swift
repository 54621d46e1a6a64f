import Foundation
import HelixAge
import HelixModel

/// Encrypts or decrypts one file with HelixAge and prints the peak memory use, for Benchmarks/age-speed and tests.
@main
struct AgeSpeed {
  static func main() {
    do {
      try run(Array(CommandLine.arguments.dropFirst()))
      print("peak \(peakMemory()) KiB")
    } catch {
      let message = (error as? AgeProblem)?.reason ?? "\(error)"
      FileHandle.standardError.write(Data("age-speed: \(message)\n".utf8))
      exit(1)
    }
  }

  private static func run(_ arguments: [String]) throws {
    guard arguments.count >= 4 else { throw Usage() }
    let source = open(arguments[2], O_RDONLY | O_CLOEXEC)
    let target = open(arguments[3], O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    guard source >= 0, target >= 0 else { throw Usage() }
    defer {
      close(source)
      close(target)
    }
    switch arguments[0] {
    case "encrypt":
      try AgeFile.encrypt(
        from: reader(of: source), to: writer(to: target),
        for: [AgeKeys().recipient(arguments[1])],
        armored: arguments.dropFirst(4).contains("armored"))
    case "decrypt":
      let keys = try Data(contentsOf: URL(fileURLWithPath: arguments[1]))
      try AgeFile.decrypt(
        from: reader(of: source), to: writer(to: target),
        with: AgeKeys().identities(in: SecretValue([UInt8](keys)), path: arguments[1]))
    default: throw Usage()
    }
  }

  private static func reader(of descriptor: Int32) -> AgeFile.Source {
    { memory in
      let count = read(descriptor, memory.baseAddress, memory.count)
      guard count >= 0 else { throw POSIXError(.EIO) }
      return count
    }
  }

  private static func writer(to descriptor: Int32) -> AgeFile.Sink {
    { bytes in
      var rest = bytes[...]
      while !rest.isEmpty {
        let chunk = UnsafeRawBufferPointer(rebasing: rest)
        let count = write(descriptor, chunk.baseAddress, chunk.count)
        guard count > 0 else { throw POSIXError(.EIO) }
        rest = rest.dropFirst(count)
      }
    }
  }

  private struct Usage: Error, CustomStringConvertible {
    let description =
      "usage: age-speed encrypt RECIPIENT FROM TO [armored] | age-speed decrypt KEYFILE FROM TO"
  }

  /// Returns the peak resident set size in KiB.
  private static func peakMemory() -> Int {
    let status = (try? String(contentsOfFile: "/proc/self/status", encoding: .utf8)) ?? ""
    let line = status.split(separator: "\n").first { $0.hasPrefix("VmHWM:") }
    return line?.split(whereSeparator: { !$0.isNumber }).first.flatMap { Int($0) } ?? 0
  }
}
