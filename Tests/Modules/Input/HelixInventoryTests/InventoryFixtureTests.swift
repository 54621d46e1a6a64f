import Foundation
import HelixModel
import HelixSpec
import TestSupport
import Testing

@testable import HelixInventory

@Suite("Inventory fixtures")
struct InventoryFixtureTests {
  @Test(
    "rejects an invalid inventory with the expected diagnostics",
    arguments: FixtureFolder.all("broken"))
  func invalidInventory(folder: FixtureFolder) throws {
    var problems: [Diagnostic]
    do {
      // Per-host errors are not thrown until a run uses the host.
      let hosts = try InventoryReader.read(folder: "inventory", reader: folder.reader).hosts
      problems = Diagnostics(hosts.flatMap(\.connectionProblems).uniqued()).all
    } catch {
      problems = error.all
    }
    #expect(!problems.isEmpty)
    try expectRecorded(problems.plainText, at: folder.goldenFile)
  }

  @Test("reports the expected inventory warnings", arguments: FixtureFolder.all("odd"))
  func warnings(folder: FixtureFolder) throws {
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    #expect(!inventory.warnings.isEmpty)
    try expectRecorded(inventory.warnings.plainText, at: folder.goldenFile)
  }

  @Test(
    "a valid inventory produces no warnings",
    arguments: FixtureFolder.all("good") + [FixtureFolder.exampleInventory])
  func validInventory(folder: FixtureFolder) throws {
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    #expect(inventory.warnings.plainText == "")
    #expect(!inventory.hosts.isEmpty)
  }

  @Test("there are at least 45 invalid inventory fixtures")
  func fixtureCount() {
    #expect(FixtureFolder.all("broken").count >= 45)
  }
}
