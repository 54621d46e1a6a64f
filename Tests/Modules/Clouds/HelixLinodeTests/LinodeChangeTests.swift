import Foundation
import HelixPlan
import HelixRun
import Testing

@testable import HelixApp

@Suite("Linode instructions in saved plans")
struct LinodeChangeTests {
  @Test(
    "decodes and encodes the JSON format of earlier releases",
    arguments: [
      (#"{"linode":{"delete":{"id":7,"name":"burst-1"}}}"#, "delete Linode instance burst-1"),
      (
        #"{"linode":{"firewall":{"label":"helix-home","networks":["192.0.2.0/24"]}}}"#,
        "configure Linode firewall helix-home"
      ),
    ])
  func releasedFormat(json: String, summary: String) throws {
    let decoder = JSONDecoder()
    decoder.userInfo = AnyProviderChange.userInfo(
      accepting: Catalogue.core.addingLinode().cloudAPIs.map { $0.changeType })
    let instruction = try decoder.decode(Instruction.self, from: Data(json.utf8))
    #expect(instruction.summary == summary)
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    #expect(String(decoding: try encoder.encode(instruction), as: UTF8.self) == json)
  }
}
