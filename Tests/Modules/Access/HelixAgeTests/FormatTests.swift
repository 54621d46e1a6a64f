import HelixModel
import Testing

@testable import HelixAge

@Suite("base64, bech32 and armor")
struct FormatTests {
  @Test("base64 accepts only the canonical encoding")
  func base64() {
    for count in 0..<70 {
      let bytes = pseudorandomBytes(count)
      let text = Base64.encode(bytes, isPadded: false)
      #expect(Base64.decode(text, isPadded: false) == bytes)
      #expect(Base64.decode(text + "A", isPadded: false) != bytes)
    }
    for bad in ["A", "AB", "ABC=", "AA==", "A-==", "QUJ\n", "QUI=", "QUJD "] {
      #expect(Base64.decode(bad, isPadded: false) == nil, "\(bad)")
    }
  }

  @Test("bech32 detects every mistyped character")
  func bech32() throws {
    let text = Bech32.encode(prefix: "age", pseudorandomBytes(32))
    #expect(try Bech32.decode(text).bytes == pseudorandomBytes(32))
    for index in text.indices {
      var wrong = text
      wrong.replaceSubrange(index...index, with: text.unicodeScalars[index] == "q" ? "p" : "q")
      #expect(throws: AgeProblem.self, "\(wrong)") { try Bech32.decode(wrong) }
    }
    for bad in ["", "1", "age1", "age1q", "1qqqqqq", "äge1qqqqqq"] {
      #expect(throws: AgeProblem.self, "\(bad)") { try Bech32.decode(bad) }
    }
  }

  @Test("accepts whitespace around ASCII armor only up to a size limit")
  func detectsArmorAfterWhitespace() throws {
    let identities = try keys.identities("classic.txt")
    let armored = try fixture("armored.age")
    let spaced = Array(" \n\t\r\n".utf8) + armored + Array("\n \n".utf8)
    #expect(try AgeFile.decrypt(spaced, with: identities) == (try fixture("greeting")))
    let far = [UInt8](repeating: 0x0a, count: 1025)
    #expect(throws: AgeProblem.self) { try AgeFile.decrypt(far + armored, with: identities) }
    #expect(throws: AgeProblem.self) { try AgeFile.decrypt(armored + far, with: identities) }
  }

  @Test("rejects an endless header before memory is exhausted")
  func rejectsEndlessHeader() {
    for text in ["-> a\n\n", "-> a\n" + String(repeating: "A", count: 64) + "\n", "->", "-> a a"] {
      let piece = Array(text.utf8)
      var index = -AgeHeader.versionLine.count
      #expect(throws: AgeProblem.self) {
        try AgeFile.decrypt(
          from: { memory in
            for offset in memory.indices {
              let at = index + offset
              memory[offset] =
                at < 0
                ? AgeHeader.versionLine[at + AgeHeader.versionLine.count] : piece[at % piece.count]
            }
            index += memory.count
            return memory.count
          }, to: { _ in }, with: [])
      }
    }
  }
}
