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

  @Test("init --version without a value is valid usage")
  func version() {
    #expect(UsageHints(arguments: ["init", "--version"]).versionOptionError == nil)
  }
}
