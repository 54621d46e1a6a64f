import Foundation
import HelixModel
import Testing

@Suite("text helpers that replace Foundation")
struct FoundationParityTests {
  @Test("splits paths as NSString does")
  func paths() {
    let parts = ["", "/", "a", "é b", ".", "..", "a.b", "/c/", "\r\n"]
    for path in parts.flatMap({ a in parts.flatMap { b in parts.map { "\(a)\(b)\($0)" } } }) {
      // NSString does not collapse every run of slashes.
      let expected = NSString(string: path.replacing("//", with: "/").replacing("//", with: "/"))
      #expect(path.baseName == expected.lastPathComponent, "\(path)")
      // NSString crashes on the parent of a relative path of one character.
      let isShort = !path.hasPrefix("/") && path.replacing("/", with: "").utf8.count == 1
      #expect(path.parentPath == (isShort ? "" : expected.deletingLastPathComponent), "\(path)")
      #expect(path.fileStem == expected.deletingPathExtension.baseName, "\(path)")
    }
  }

  @Test("trims the same scalars as CharacterSet")
  func trimming() {
    let values: [ClosedRange<UInt32>] = [
      0...0xFF, 0x301...0x301, 0x1680...0x1680, 0x2000...0x206F, 0x3000...0x3000, 0xFEFF...0xFEFF,
    ]
    for scalar in values.joined().compactMap({ Unicode.Scalar($0) }) {
      for text in ["\(scalar)", " \(scalar)a b\(scalar)\r\n"] {
        #expect(
          text.trimming(while: \.isSpacing) == text.trimmingCharacters(in: .whitespacesAndNewlines))
        #expect(
          text.trimming(while: \.isHorizontalSpacing) == text.trimmingCharacters(in: .whitespaces))
        #expect(text.trimming(while: \.isNewline) == text.trimmingCharacters(in: .newlines))
      }
    }
  }
}
