import Crypto
import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixAge

private let folder = PublicData.age.directory.path
private let vectorNames =
  (try? FileManager.default.contentsOfDirectory(atPath: folder).sorted()) ?? []

@Suite("age test vectors", .needsPublicData(.age))
struct VectorTests {
  @Test("decrypting each age test vector produces the expected result", arguments: vectorNames)
  func producesExpectedResult(name: String) throws {
    let vector = try Vector(path: "\(folder)/\(name)")
    var released: [UInt8] = []
    let outcome = vector.run { released += $0 }
    #expect(outcome == vector.expected)
    guard let payload = vector.payload else { return }
    let digest = SHA256.hash(data: released).map { String(format: "%02x", $0) }.joined()
    #expect(digest == payload, "\(released.count) bytes were released")
  }

  @Test("finds all 143 age test vectors")
  func findsAllVectors() {
    #expect(vectorNames.count == 143)
  }
}

/// A test vector: the expected result, the identities and an age file.
private struct Vector {
  let expected: String
  let payload: String?
  private let file: [UInt8]
  private let form: AgeFile.Form
  private let identities: [any AgeIdentity]

  init(path: String) throws {
    let bytes = [UInt8](try Data(contentsOf: URL(fileURLWithPath: path)))
    let split = try #require(bytes.indices.first { bytes[$0...].starts(with: [0x0a, 0x0a]) })
    let head = String(decoding: bytes[..<split], as: UTF8.self).split(separator: "\n")
    var fields: [(key: String, value: String)] = []
    for line in head {
      let mark = try #require(line.range(of: ": "))
      fields.append((String(line[..<mark.lowerBound]), String(line[mark.upperBound...])))
    }
    func all(_ key: String) -> [String] { fields.filter { $0.key == key }.map(\.value) }
    expected = try #require(all("expect").first)
    payload = all("payload").first
    form = all("armored").isEmpty ? .binary : .armored
    let body = Array(bytes[(split + 2)...])
    file = all("compressed").isEmpty ? body : try inflated(path, from: split + 2)
    let keys = AgeKeys()
    identities =
      try all("identity").map { try keys.identity($0) }
      + all("passphrase").map { PassphraseIdentity(SecretValue($0)) }
  }

  func run(_ sink: @escaping ([UInt8]) -> Void) -> String {
    var rest = file[...]
    do {
      try AgeFile.decrypt(
        from: { memory in
          // Use an odd read size to check that the result does not depend on read boundaries.
          let count = min(memory.count, rest.count, 1013)
          memory.copyBytes(from: rest.prefix(count))
          rest = rest.dropFirst(count)
          return count
        }, to: { sink(Array($0)) }, with: identities, form: form)
      return "success"
    } catch let problem as AgeProblem {
      return problem.resultName
    } catch {
      return "\(error)"
    }
  }
}

extension AgeProblem {
  fileprivate var resultName: String {
    switch self {
    case .armor: "armor failure"
    case .header: "header failure"
    case .noMatch: "no match"
    case .hmac: "HMAC failure"
    case .payload: "payload failure"
    case .key(let message): "key: \(message)"
    }
  }
}

private func inflated(_ path: String, from offset: Int) throws -> [UInt8] {
  let target = FileManager.default.temporaryDirectory
    .appendingPathComponent("helix-vector-\(UUID().uuidString)")
  defer { try? FileManager.default.removeItem(at: target) }
  let script = """
    import sys, zlib
    data = open(sys.argv[1], "rb").read()[int(sys.argv[2]):]
    open(sys.argv[3], "wb").write(zlib.decompress(data))
    """
  let result = try TestSupport.run("python3", ["-c", script, path, "\(offset)", target.path])
  try #require(result.status == 0, "\(result.all)")
  return [UInt8](try Data(contentsOf: target))
}
