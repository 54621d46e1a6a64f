import ArgumentParser
import FoundationEssentials
import HelixApp
import HelixInventory
import HelixModel
import HelixSOPS
import HelixSecrets

/// Manages secrets: age keys and files encrypted with SOPS.
struct SecretsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "secrets",
    abstract: "Manage age keys and SOPS-encrypted files.",
    discussion: """
      Does not require the age or sops programs. Looks for age identities first in the file set \
      by secrets.identity in cluster.yaml, then in the same places as sops: SOPS_AGE_KEY, \
      SOPS_AGE_KEY_FILE, SOPS_AGE_KEY_CMD, ~/.config/sops/age/keys.txt and SSH keys.

      Examples:
        helix-infra secrets keygen
        helix-infra secrets edit secrets/db.sops.yaml
      """,
    subcommands: [
      KeygenCommand.self, EncryptCommand.self, DecryptCommand.self, EditCommand.self,
      SetCommand.self, GenerateCommand.self, RotateCommand.self, UpdateKeysCommand.self,
      CheckCommand.self, DoctorCommand.self, BootstrapCommand.self,
    ])
}

/// The option that overrides the detected file format.
struct FormatOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "File format. By default it is detected from the file name.", valueName: "format"))
  var inputType: SOPSFormat?

  func format(of path: String) -> SOPSFormat { inputType ?? SOPSFormat(path: path) }
}

extension SOPSFormat: ExpressibleByArgument {}

/// The `--inventory` option without its short form, for commands in which `-i` can mean `--in-place`.
struct LongInventoryOptions: ParsableArguments {
  @Option(
    name: .customLong("inventory"),
    help: InventoryOptions.help, completion: .file())
  var path: String?
}

extension Console {
  func writeOutput(bytes: [UInt8]) { writeOutput(Data(bytes)) }

  /// Disables core dumps and returns a console for the secrets commands.
  ///
  /// The console's diagnostics never quote files that may contain secrets.
  static func forSecrets(_ options: CommonOptions) -> Console {
    CoreDumps.disable()
    return Console(options, quotingOnly: [".sops.yaml", "cluster.yaml"])
  }

  /// Runs the body of a secrets command with the inventory's secrets configuration.
  ///
  /// On failure, the command uses the same exit codes as sops.
  func withSecretsContext(
    _ inventoryPath: String?,
    _ body: (Console, SecretsContext) async throws -> Void
  ) async throws {
    try await reportingErrors { _ in
      let context = try SecretsContext(inventory: InventorySelection(inventoryPath).source)
      do {
        try await body(self, context)
      } catch let problem as SOPSProblem {
        report(context.decryptor.diagnostics(for: problem))
        throw ExitCode(problem.exitCode)
      } catch let missing as MissingFile {
        report([missing.diagnostic])
        throw ExitCode(100)
      }
    }
  }
}

/// The error for a nonexistent file argument.
///
/// It is a separate type because sops has a dedicated exit code for this case.
private struct MissingFile: Error {
  let path: String

  var diagnostic: Diagnostic {
    Diagnostic("file \"\(path)\" does not exist", remedy: "correct the path")
  }
}

extension AtomicFile {
  /// Reads a file that is named on the command line.
  static func readArgument(_ path: String) throws -> AtomicFile {
    guard try exists(path) else { throw MissingFile(path: path) }
    return try AtomicFile(reading: path)
  }
}
