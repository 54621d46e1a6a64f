import HelixModel
import TestSupport
import Testing

@testable import HelixK3s
@testable import HelixLinode

@Suite("the user data of pool machines")
struct JoinScriptTests {
  @Test(
    "its scripts stay valid without comments and indentation, and leave room for the user's part")
  func size() throws {
    let scripts = [
      NodeScripts.kill, ScriptLibrary.https.description, MetadataRules.text,
    ].map(JoinScript.compact)
    #expect(try unreadable(scripts) == "")
    // Pools whose user data was accepted with this many bytes of these scripts must stay valid.
    #expect(scripts.joined().utf8.count <= 3450)
  }
}
