import Foundation
import TestSupport
import Testing

@testable import HelixCLI

@Suite("help, aliases and hints for usage errors")
struct UsageHintsTests {
  private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

  @Test(
    "suggests the equivalent of a subcommand or an option from another tool",
    arguments: [
      ("destroy", "reset --help"), ("version", "--version"), ("node add a", "apply"),
      ("node list", "status"), ("diff", "'plan'"), ("backup", "etcd save"),
      ("etcd snapshot save", "etcd save"), ("restore", "etcd restore"),
      ("uninstall", "node remove"),
      ("completion zsh", "--generate-completion-script"), ("apply --dry-run", "helix-infra plan"),
      ("apply --check", "helix-infra plan"), ("apply -y", "--auto-approve"),
      ("status -o json", "--json"), ("plan --output next.plan", "'--out'"),
      ("etcd save --limit a", "does not accept --limit"), ("exec all --timeout 5x -- id", "or 5m"),
    ])
  func suggestsEquivalent(line: String, expected: String) throws {
    let ran = try run(helixInfra, words(line))
    #expect(ran.status == 64 && ran.errors.prefix { $0 != "\n" }.contains(expected), "\(ran.all)")
  }

  @Test("init --version without a value is valid usage")
  func version() {
    #expect(UsageHints(arguments: ["init", "--version"]).versionOptionError == nil)
  }

  @Test(
    "accepts the spelling of an option that another command has",
    arguments: [
      "report last -o a", "report last --output a", "support-bundle --out a",
      "secrets keygen --out a",
      "secrets updatekeys a --auto-approve", "secrets generate a -i b",
      "exec all --timeout 5m -- id",
    ])
  func aliases(line: String) throws {
    let folder = try ScratchFolder()
    let ran = try HelixCommand(in: URL(filePath: folder.path))(words(line))
    #expect(!ran.errors.contains("Usage:"), "\(ran.all)")
  }

  @Test("help describes a command's own options, names the shared ones, and hides unusable ones")
  func help() throws {
    let save = try run(helixInfra, ["etcd", "save", "--help"]).output
    #expect(
      save.split(separator: "\n", omittingEmptySubsequences: false).count - 1 <= 45, "\(save)")
    #expect(save.contains("--copy <directory>") && save.contains("--ask-become-pass"), "\(save)")
    let full = try run(helixInfra, ["etcd", "save", "--help-hidden"]).output
    #expect(full.contains("sudo password") && !(save + full).contains("--limit"), "\(full)")
    let status = try run(helixInfra, ["failover", "status", "--help"]).output
    #expect(
      status.contains("--inventory") && !status.contains(/--lost|--auto-approve/), "\(status)")
  }
}
