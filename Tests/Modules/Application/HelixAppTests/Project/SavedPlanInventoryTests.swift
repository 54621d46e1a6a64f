import Foundation
import TestSupport
import Testing

@Suite("--inventory with a saved plan")
struct SavedPlanInventoryTests {
  @Test("accepts any path to the plan's inventory, and suggests commands for that inventory")
  func spellings() throws {
    let root = try ScratchFolder()
    try root.write("localhost ansible_connection=local\n", to: "a/hosts")
    try root.write("- { hosts: all, gather_facts: false, tasks: [] }\n", to: "site.yaml")
    try root.folder("b")
    for (link, target) in [("current", "a"), ("b/hosts", "../a/hosts")] {
      try FileManager.default.createSymbolicLink(
        atPath: root.file(link), withDestinationPath: target)
    }
    let helix = HelixCommand(
      in: URL(filePath: root.path), environment: ["PATH": "/usr/bin:/bin", "HOME": root.path])
    let planned = try helix("plan", "site.yaml", "-i", "a", "--out", "next.plan")
    try #require(planned.status == 0, "\(planned.all)")
    try root.write("localhost ansible_connection=local x=1\n", to: "a/hosts")
    for path in ["./a/", root.file("a/hosts"), "current"] {
      let result = try helix("apply", "next.plan", "-i", path)
      #expect(result.errors.contains("saved plan is stale"), "\(result.all)")
    }
    let stale = try helix("apply", "next.plan")
    #expect(stale.errors.contains("helix-infra plan site.yaml --inventory a"), "\(stale.all)")
    #expect(try helix("apply", "next.plan", "-i", "b").status == 64)
  }
}
