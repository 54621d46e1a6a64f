import Foundation
import PackagePlugin

/// Generates the Swift declarations of the files in a module's `Scripts` directory; see embed.awk.
///
/// SwiftPM's `.embedInCode` knows neither the inputs nor the includes of a script.
@main
struct EmbedScripts: BuildToolPlugin {
  func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
    let program = context.package.directoryURL.appending(path: "Plugins/EmbedScripts/embed.awk")
    let output = context.pluginWorkDirectoryURL.appending(path: "Scripts.swift")
    let files: [URL] = try scripts(of: target)
    var imports: [String] = []
    for case .target(let dependency) in target.dependencies
    where try !scripts(of: dependency).isEmpty {
      imports.append(dependency.name)
    }
    let awk: [String] = ["-v", "imports=\(imports.joined(separator: " "))", "-f", program.path]
    return [
      .buildCommand(
        displayName: "Embedding the scripts of \(target.name)",
        executable: URL(filePath: "/bin/sh"),
        arguments: ["-c", #"LC_ALL=C awk "$@" >"$0""#, output.path] + awk + files.map(\.path),
        inputFiles: [program] + files, outputFiles: [output])
    ]
  }

  private func scripts(of target: any Target) throws -> [URL] {
    let directory = target.directoryURL.appending(path: "Scripts")
    guard FileManager.default.fileExists(atPath: directory.path) else { return [] }
    return try FileManager.default.subpathsOfDirectory(atPath: directory.path).sorted()
      .map { directory.appending(path: $0) }
      .filter { ["sh", "awk", "py", "js", "css"].contains($0.pathExtension) }
      // Editors keep lock and backup files next to the file.
      .filter { !$0.lastPathComponent.hasPrefix(".") }
  }
}
