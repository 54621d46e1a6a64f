import Testing

@testable import HelixSOPS

@Suite("file format detection")
struct SOPSFormatTests {
  @Test(
    "infers the format from the extension and defaults to binary",
    arguments: [
      ("a.yaml", SOPSFormat.yaml), ("b.yml", .yaml), ("c.json", .json), ("d.env", .dotenv),
      (".env", .dotenv), ("e.ini", .ini), ("f.yaml.sops", .binary), (".env.local", .binary),
      ("secrets.env.enc", .binary), ("g.YAML", .binary),
    ])
  func infersFormatFromExtension(path: String, format: SOPSFormat) {
    #expect(SOPSFormat(path: path) == format)
  }
}
