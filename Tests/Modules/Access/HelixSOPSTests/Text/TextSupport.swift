import Foundation
import HelixModel
import TestSupport

@testable import HelixSOPS

/// SOPS files that other projects publish.
enum PublishedFiles {
  struct File {
    var name: String
    var bytes: [UInt8]
    var format: SOPSFormat { SOPSFormat(path: name) }
  }

  static func files(in part: String) -> [File] {
    let place = PublicData.sops.directory.appendingPathComponent(part)
    let names = (try? FileManager.default.contentsOfDirectory(atPath: place.path)) ?? []
    return names.sorted().compactMap { name in
      guard !name.hasSuffix("manifest.json"), name != "README",
        let data = FileManager.default.contents(atPath: place.appendingPathComponent(name).path)
      else { return nil }
      return File(name: name, bytes: Array(data))
    }
  }
}

extension SOPSText {
  static func parse(_ text: String, _ format: SOPSFormat = .yaml) throws -> SOPSText {
    try parse(Array(text.utf8), format: format, file: "secrets")
  }

  func replacing(
    _ edits: [Int: Replacement], keeping metadata: MetadataValue?
  ) throws -> String {
    String(decoding: try replacing(edits, metadata: metadata), as: UTF8.self)
  }

  /// The paths and values without comments, for comparing two texts.
  var typedValues: [String] { typedValues(\.self) }

  /// The paths and values expected after encryption and decryption.
  var typedValuesAfterRoundTrip: [String] { typedValues(\.afterRoundTrip) }

  private func typedValues(_ value: (SOPSValue) -> SOPSValue) -> [String] {
    items.compactMap { item in
      if case .comment = item.value { return nil }
      return "\(item.document) \(item.path) \(value(item.value))"
    }
  }
}

extension SOPSValue {
  /// The value after a round trip through SOPS, which turns `1.0` into `1`.
  var afterRoundTrip: SOPSValue {
    guard case .number(let number) = self, let whole = Int64(exactly: number),
      whole != 0 || number.sign == .plus
    else { return self }
    return .integer(whole)
  }
}

/// Returns a fake ciphertext in SOPS format.
func ciphertext(_ number: Int, type: String = "str") -> String {
  "ENC[AES256_GCM,data:c2VjcmV0\(number),iv:2+/=,tag:dGFn==,type:\(type)]"
}
