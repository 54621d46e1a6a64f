import Testing

@testable import HelixCLI

@Suite("hints for usage errors")
struct UsageHintsTests {
  @Test(
    "suggests the equivalent command for a subcommand from another tool",
    arguments: [
      (["destroy"], "reset --help"), (["version"], "--version"), (["node", "add", "a"], "apply"),
    ])
  func suggestsEquivalentCommand(arguments: [String], expected: String) {
    #expect(UsageHints(arguments: arguments).unknownCommandHint?.contains(expected) == true)
  }

  @Test("init --version is not a usage error if no value follows it")
  func version() {
    #expect(UsageHints(arguments: ["init", "--version"]).versionOptionError == nil)
  }
}
