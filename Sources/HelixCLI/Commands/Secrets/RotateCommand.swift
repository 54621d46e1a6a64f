import ArgumentParser
import HelixApp
import HelixModel
import HelixSOPS
import HelixSecrets

/// Gives encrypted files a new data key, and adds or removes recipients.
struct RotateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "rotate", abstract: "Rotate the data key of files; add or remove recipients.",
    discussion: """
      Changes all files, or none. Removed recipients can still decrypt the current values from \
      git history: those values are listed, so that you can replace them at their source.
      """)

  @Argument(help: "The files.", completion: .file())
  var files: [String]

  @Option(help: "A recipient to add; repeatable.")
  var addAge: [String] = []

  @Option(help: "A recipient to remove; repeatable.")
  var removeAge: [String] = []

  @Flag(help: "Only show what would be done.")
  var dryRun = false

  @OptionGroup var inventory: InventoryFolderOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory) { console, context in
      let added = try recipients(in: addAge).map(context.ageKey)
      let removed = recipients(in: removeAge).map(MasterKey.age)
      var rotations: [RotatedFile] = []
      for path in files {
        let file = try AtomicFile.given(path)
        rotations.append(try turn(file, adding: added, removing: removed, context))
      }
      for key in removed where !rotations.contains(where: { $0.wasFor(key) }) {
        throw nobodyOfThatName(key)
      }
      if !dryRun {
        try AtomicFile.replaceAll(rotations.map { ($0.file, $0.rotation.bytes) })
      }
      console.answer(
        RotationText(isDone: !dryRun).render(rotations.map { ($0.file.path, $0.rotation) }))
    }
  }

  /// One file and its rotation.
  private struct RotatedFile {
    let file: AtomicFile
    let document: SOPSDocument
    let rotation: Rotation

    func wasFor(_ key: MasterKey) -> Bool { document.encrypted.isWrapped(for: key) }
  }

  private func turn(
    _ file: AtomicFile, adding added: [MasterKey], removing removed: [MasterKey],
    _ context: SecretsContext
  ) throws -> RotatedFile {
    let document = try context.opener.open(file)
    let groups = document.encrypted.recipients(adding: added, removing: removed)
    guard groups.allSatisfy({ !$0.keys.isEmpty }) else { throw nobodyLeft(file.path) }
    var random = SystemRandomNumberGenerator()
    let rotation = try document.rotated(
      to: groups, threshold: document.encrypted.threshold, tools: context.tools, random: &random)
    return RotatedFile(file: file, document: document, rotation: rotation)
  }

  private func nobodyOfThatName(_ key: MasterKey) -> Diagnostic {
    Diagnostic(
      "none of the files is for \(key.name)", reason: "there is no recipient to remove",
      remedy: "see their recipients with: helix-infra secrets doctor FILE")
  }

  private func nobodyLeft(_ path: String) -> Diagnostic {
    Diagnostic(
      "nobody would be left who can open \(path)",
      reason: "all its recipients would be removed",
      remedy: "add a recipient at the same time: --add-age age1…")
  }
}
