import Testing

@testable import HelixSOPS

/// A deterministic random number generator for reproducible tests.
///
/// It never returns the same value twice.
struct SplitMixGenerator: RandomNumberGenerator {
  private var state: UInt64

  init(seed: UInt64 = 1) { state = seed }

  // SplitMix64, by Sebastiano Vigna.
  mutating func next() -> UInt64 {
    state &+= 0x9E37_79B9_7F4A_7C15
    var mixed = state
    mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
    return mixed ^ (mixed >> 31)
  }
}

extension DataKey {
  /// The key of the test vectors: the bytes 0 through 31.
  static var vectorKey: DataKey {
    get throws {
      var bytes = [UInt8](0..<32)
      return try #require(DataKey(wiping: &bytes))
    }
  }
}

@Suite("value encryption")
struct ValueTests {
  /// The ciphertext, additional data and plaintext of each vector, generated with Python's cryptography package.
  static let vectors: [(String, String, SOPSValue)] = [
    (
      "data:G9O2XUcj,iv:ICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgICA=,"
        + "tag:pmnB9r0aGy1tFZc1CUTeZQ==,type:str", "a:b:", .text(Array("s3cret".utf8))
    ),
    (
      "data:XNI=,iv:ICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgICA=,"
        + "tag:TDRdVXCz0aThyb4Ao/lYeQ==,type:int", "a:n:", .integer(42)
    ),
    (
      "data:WQ==,iv:ICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgICA=,"
        + "tag:RKq6iaKE4Cn1ybCRVs/c7Q==,type:bool", "t:", .boolean(true)
    ),
    (
      "data:WYXm,iv:ICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgICA=,"
        + "tag:h5aRpKG2pqWGBauzA/3vaw==,type:float", "f:", .number(1000)
    ),
    (
      "data:SJe6XUYk,iv:ICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgICA=,"
        + "tag:j4C0H5Q5Svc5irIvnN8rSQ==,type:comment", ":", .comment(Array(" words".utf8))
    ),
    (
      "data:WtDlHg9n1QAwKxjOZzbHTX3HtIHndKzabw==,"
        + "iv:ICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgICA=,"
        + "tag:sJ1mQmi0L5tf9bd6ODEM+g==,type:time", "w:", .time("2001-02-03T04:05:06Z")
    ),
    (
      "data:h4B4iztt,iv:DAwMDAwMDAwMDAwM,tag:Bw6V4eo4c4gx5mZ+YCy7Ow==,type:str", "a:b:",
      .text(Array("s3cret".utf8))
    ),
    (
      "data:MkXSCH1P,iv:EBAQEBAQEBAQEBAQEBAQEA==,tag:h0xI2bULKSKEwMn4KJ3xlQ==,type:str",
      "a:b:", .text(Array("s3cret".utf8))
    ),
  ]

  @Test("decrypts ciphertexts from an independent implementation", arguments: vectors.indices)
  func decryptsReferenceVectors(index: Int) throws {
    let (fields, place, value) = Self.vectors[index]
    let cipher = ValueCipher(key: try .vectorKey)
    let text = Array("ENC[AES256_GCM,\(fields)]".utf8)
    #expect(try cipher.open(text, at: Array(place.utf8)) == value)
    #expect(try cipher.open(text + Array(" and more".utf8), at: Array(place.utf8)) == value)
    #expect(throws: ValueProblem.notAuthentic) {
      try cipher.open(text, at: Array("other:".utf8))
    }
  }

  @Test(
    "round-trips every value type",
    arguments: [
      SOPSValue.text([0xff, 0, 10]), .text(Array("ENC[".utf8)), .integer(.min), .integer(7),
      .number(1e21), .number(-0.0), .number(0.1), .number(.infinity), .boolean(false),
      .time("2001-02-03T04:05:06.789+02:00"), .comment([32]),
    ])
  func roundTrip(value: SOPSValue) throws {
    let cipher = ValueCipher(key: try .vectorKey)
    var random = SplitMixGenerator()
    let place = ValueCipher.additionalData(["a", "b"])
    let text = try #require(cipher.seal(value, at: place, random: &random))
    let opened = try cipher.open(Array(text.utf8), at: place)
    #expect(opened.isSame(as: value))
    #expect(try #require(CipherText(Array(text.utf8))).iv.count == 32)
    #expect(text != cipher.seal(value, at: place, random: &random), "the same IV twice")
  }

  @Test("does not encrypt empty values", arguments: [SOPSValue.null, .text([]), .comment([])])
  func skipsEmptyValues(value: SOPSValue) throws {
    var random = SplitMixGenerator()
    #expect(ValueCipher(key: try .vectorKey).seal(value, at: [58], random: &random) == nil)
    #expect(try ValueCipher(key: try .vectorKey).open([], at: [58]) == .text([]))
  }

  @Test(
    "rejects malformed ciphertexts",
    arguments: [
      "hunter2", "ENC[", "ENC[AES256_GCM,data:,iv:AA==,tag:AA==,type:str]",
      "ENC[AES256_GCM,data:AA==,iv:AA==,type:str]", "ENC[AES256_GCM,data:AA=,iv:A,tag:A,type:s]",
      "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str", " ENC[AES256_GCM,data:AA==",
      "ENC[AES256_GCM,data:AA==,iv:AA==,tag:\nAA==,type:str]",
    ])
  func rejectsMalformedCiphertext(text: String) throws {
    let cipher = ValueCipher(key: try .vectorKey)
    #expect(throws: ValueProblem.notEncrypted) { try cipher.open(Array(text.utf8), at: []) }
  }

  @Test("reports a ciphertext whose declared type is unknown or does not match its plaintext")
  func reportsTypeErrors() throws {
    let cipher = ValueCipher(key: try .vectorKey)
    var random = SplitMixGenerator()
    for (type, problem) in [
      ("int", ValueProblem.wrongContent(type: "int")), ("bool", .wrongContent(type: "bool")),
      ("float", .wrongContent(type: "float")), ("time", .wrongContent(type: "time")),
      ("map", .unknownType("map")),
    ] {
      let text = try #require(cipher.seal(.text([120]), at: [], random: &random))
      let other = text.replacing("type:str", with: "type:\(type)")
      #expect(throws: problem) { try cipher.open(Array(other.utf8), at: []) }
    }
  }
}

@Suite("canonical value encoding")
struct CanonicalTests {
  @Test(
    "formats numbers without exponents",
    arguments: [
      (1.0, "1"), (1e21, "1000000000000000000000"), (-0.0, "-0"), (0.1, "0.1"),
      (1.5e-7, "0.00000015"),
      (123456.789, "123456.789"), (.infinity, "+Inf"), (-.infinity, "-Inf"), (.nan, "NaN"),
      (.leastNonzeroMagnitude, "0." + String(repeating: "0", count: 323) + "5"),
      (9007199254740992, "9007199254740992"),
      (-12.50, "-12.5"), (100, "100"),
    ])
  func formatsWithoutExponent(number: Double, text: String) {
    #expect(number.plainDecimal == text)
  }

  @Test("formatted numbers parse back to the same value", arguments: 0..<200)
  func numbersReadBack(seed: Int) throws {
    var random = SplitMixGenerator(seed: UInt64(seed))
    let number = Double(bitPattern: random.next())
    guard number.isFinite else { return }
    #expect(Double(number.plainDecimal) == number)
    #expect(!number.plainDecimal.contains("e"))
  }

  @Test("computes the same MAC as other implementations")
  func mac() {
    var mac = DocumentMAC(coversOnlyEncrypted: false)
    mac.add(.text([97]), isEncrypted: true)
    mac.add(.boolean(true), isEncrypted: false)
    mac.add(.null, isEncrypted: false)
    mac.add(.comment([98]), isEncrypted: true)
    mac.add(.number(1.5), isEncrypted: false)
    #expect(mac.text.hasPrefix("0C3C89222E3A6745815F811B48F37F0521F57B025D06A1D1611CE2386018"))
    var only = DocumentMAC(coversOnlyEncrypted: true)
    only.add(.text([97]), isEncrypted: true)
    only.add(.text([98]), isEncrypted: false)
    #expect(only.text.hasPrefix("09ECDC39C54764FD2748D4F7D2CE9097A590287EF6B07FDBDA41CEB7C2FA"))
  }
}

@Suite("timestamps")
struct TimestampTests {
  @Test(
    "parses and formats RFC 3339",
    arguments: [
      ("2023-12-25T10:31:01Z", "2023-12-25T10:31:01Z", "2023-12-25T10:31:01Z"),
      ("2023-12-25T10:31:01.500Z", "2023-12-25T10:31:01Z", "2023-12-25T10:31:01.5Z"),
      ("2023-12-25T10:31:01.000+00:00", "2023-12-25T10:31:01Z", "2023-12-25T10:31:01Z"),
      ("2023-12-25T10:31:01-05:30", "2023-12-25T10:31:01-05:30", "2023-12-25T10:31:01-05:30"),
    ])
  func parsesAndFormatsRFC3339(text: String, seconds: String, nanoseconds: String) throws {
    let moment = try #require(Timestamp(text))
    #expect(moment.rfc3339 == seconds)
    #expect(moment.rfc3339Nano == nanoseconds)
  }

  @Test(
    "rejects invalid timestamps",
    arguments: [
      "", "2023-12-25", "2023-12-25 10:31:01Z", "2023-13-25T10:31:01Z", "2023-12-25T10:31:01",
      "2023-12-25T10:31:01.Z", "2023-12-25T24:31:01Z", "2023-12-25T10:31:01z",
      "é023-12-25T10:31:01",
    ])
  func rejectsInvalid(text: String) {
    #expect(Timestamp(text) == nil)
  }

  @Test(
    "converts Unix time to a calendar date",
    arguments: [
      (0, "1970-01-01T00:00:00Z"), (951_782_399, "2000-02-28T23:59:59Z"),
      (951_782_400, "2000-02-29T00:00:00Z"), (1_703_500_261, "2023-12-25T10:31:01Z"),
      (-1, "1969-12-31T23:59:59Z"), (253_402_300_799, "9999-12-31T23:59:59Z"),
    ])
  func convertsUnixTime(seconds: Int, text: String) {
    #expect(Timestamp(secondsSince1970: seconds).rfc3339 == text)
  }
}
