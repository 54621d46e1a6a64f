import ArgumentParser
import Glibc
import HelixApp
import HelixModel
import HelixSOPS
import HelixSecrets

/// Opens an encrypted file in an editor.
struct EditCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "edit", abstract: "Edit an encrypted file in $SOPS_EDITOR or $EDITOR.",
    discussion: """
      The plaintext is kept in a memory-backed directory (/dev/shm or $XDG_RUNTIME_DIR), readable \
      only by you, and is wiped afterwards. Unchanged values keep their ciphertext. If the file \
      does not exist, it is created with the matching creation rule in .sops.yaml. Exits with 200 \
      if nothing was changed.

      Examples:
        helix-infra secrets edit secrets/db.sops.yaml
      """)

  @Argument(help: "File to edit or create.", completion: .file())
  var file: String

  @OptionGroup var format: FormatOptions
  @OptionGroup var inventory: LongInventoryOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory.path) { console, context in
      if try AtomicFile.exists(file) {
        try editExistingFile(context, console)
      } else {
        try editNewFile(context, console)
      }
    }
  }

  private func editExistingFile(_ context: SecretsContext, _ console: Console) throws {
    let file = try AtomicFile(reading: file)
    let document = try context.decryptor.open(file, format: format.format(of: file.path))
    var random = SystemRandomNumberGenerator()
    try edit(try document.decrypted(), context, console) { text in
      let encrypted = try document.reencrypted(text, tools: context.tools, random: &random)
      guard let encrypted else { throw reportUnchanged(console) }
      try file.replace(with: encrypted)
    }
  }

  private func editNewFile(_ context: SecretsContext, _ console: Console) throws {
    let options = try context.options(for: file, recipients: [])
    var random = SystemRandomNumberGenerator()
    try edit([], context, console) { text in
      guard !text.isEmpty else { throw reportUnchanged(console) }
      let encrypted = try SOPSDocument.encrypt(
        text, format: format.format(of: file), file: file, options: options, tools: context.tools,
        random: &random)
      try NewFile.write(encrypted, to: file, mode: 0o644)
    }
  }

  /// Opens the text in the editor and saves the result, reopening the editor if saving fails.
  ///
  /// The temporary file is wiped afterwards.
  private func edit(
    _ text: [UInt8], _ context: SecretsContext, _ console: Console, save: ([UInt8]) throws -> Void
  ) throws {
    let scratch = try EditorTempFile(name: file.baseName, text)
    defer { scratch.wipe() }
    while true {
      try scratch.edit()
      do {
        return try save(try scratch.text())
      } catch let problem as SOPSProblem {
        try promptToRetry(problem, context.decryptor.diagnostics(for: problem), console)
      } catch let problem as Diagnostic {
        try promptToRetry(problem, [problem], console)
      }
    }
  }

  private func promptToRetry(
    _ problem: any Error, _ diagnostics: [Diagnostic], _ console: Console
  ) throws {
    guard isatty(STDIN_FILENO) == 1 else { throw problem }
    console.report(diagnostics)
    console.note("Press Enter to return to the editor, or Ctrl-D to discard your changes: ")
    guard readLine() != nil else { throw Failure(.failed) }
  }

  private func reportUnchanged(_ console: Console) -> ExitCode {
    console.note("\(file) was not changed\n")
    return ExitCode(200)
  }
}
