import Foundation
import PackagePlugin

/// Generates the constant `buildCommit`, which is empty if the package is not a Git checkout.
///
/// Package.swift cannot supply the commit, because SwiftPM caches the result of an unchanged manifest.
@main
struct BuildCommit: BuildToolPlugin {
  private static let script = #"""
    printf 'let buildCommit = "%s"\n' "$(git --git-dir="$0" rev-parse --verify HEAD 2>/dev/null)" >"$1"
    """#

  func createBuildCommands(context: PluginContext, target: any Target) -> [Command] {
    let git = gitDirectory(of: context.package.directoryURL)
    let output = context.pluginWorkDirectoryURL.appending(path: "BuildCommit.swift")
    // A commit on a branch leaves HEAD unchanged, but appends to its reflog.
    let inputs = ["HEAD", "logs/HEAD"].map { git.appending(path: $0) }
    return [
      .buildCommand(
        displayName: "Reading the Git commit", executable: URL(filePath: "/bin/sh"),
        arguments: ["-c", Self.script, git.path, output.path],
        inputFiles: inputs.filter { FileManager.default.fileExists(atPath: $0.path) },
        outputFiles: [output])
    ]
  }

  /// Returns `.git`, or the directory that this file names in a worktree or submodule.
  private func gitDirectory(of package: URL) -> URL {
    let entry = package.appending(path: ".git")
    guard let link = try? String(contentsOf: entry, encoding: .utf8), link.hasPrefix("gitdir: ")
    else { return entry }
    let path = link.dropFirst("gitdir: ".count).trimmingCharacters(in: .newlines)
    return path.hasPrefix("/") ? URL(filePath: path) : package.appending(path: path).standardized
  }
}
