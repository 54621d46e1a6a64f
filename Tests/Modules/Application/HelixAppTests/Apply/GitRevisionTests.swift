import TestSupport
import Testing

@testable import HelixApp
@testable import HelixRun

@Suite("the Git revision of a run")
struct GitRevisionTests {
  @Test("an untracked file marks the Git revision as dirty only if the run has read that file")
  func revision() async throws {
    let folder = try ScratchFolder()
    func isDirty(reading source: String) async -> Bool? {
      await GitCheckout(containing: folder.file("it's/hosts"), shell: LocalShell())?
        .revision(sources: [folder.file(source)]).isDirty
    }
    func git(_ arguments: String...) throws {
      let options = ["user.name=a", "user.email=a@example.invalid", "commit.gpgsign=false"]
      let ran = try run("git", ["-C", folder.path] + options.flatMap { ["-c", $0] } + arguments)
      try #require(ran.status == 0, "\(ran.all)")
    }
    try folder.write("a", to: "it's/hosts")
    try git("init")
    #expect(await isDirty(reading: "it's/hosts") == nil)
    try git("add", ".")
    try git("commit", "-m", "a")
    try folder.write("", to: "new/a b")
    #expect(await isDirty(reading: "it's/hosts") == false)
    #expect(await isDirty(reading: "new/a b") == true)
    try folder.write("changed", to: "it's/hosts")
    #expect(await isDirty(reading: "it's/hosts") == true)
  }
}
