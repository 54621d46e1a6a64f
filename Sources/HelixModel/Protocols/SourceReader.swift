/// Reads the user's files; paths are as the user wrote them, relative to the working folder.
///
/// Only what does not exist is absent: of a file that is passed over, all that it declares would be taken
/// for deleted.
package protocol SourceReader: Sendable {
  /// The whole text of a file; nil when nothing has that name.
  ///
  /// - Throws: a `Diagnostic` when it is there but cannot be read as UTF-8 text.
  func text(of path: String) throws(Diagnostic) -> String?
  /// The whole of a file that may be anything; nil when nothing has that name.
  ///
  /// - Throws: a `Diagnostic` when it is there but cannot be read.
  func bytes(of path: String) throws(Diagnostic) -> [UInt8]?
  /// Names of the files and folders in a folder, hidden ones too, sorted; nil when no folder has that
  /// name.
  ///
  /// - Throws: a `Diagnostic` when it is there but cannot be read.
  func names(in folder: String) throws(Diagnostic) -> [String]?
  /// Where Ansible looks for its ansible.cfg, the first place first.
  var ansibleConfigurations: [String] { get }
  /// What the user's own `kubectl kustomize` makes of a folder.
  ///
  /// - Throws: a `Diagnostic` when it fails, or makes nothing.
  func kustomized(_ folder: String) throws(Diagnostic) -> String
  /// What ansible-vault has encrypted, decrypted; nil where a command needs no secret, unless it is to be
  /// hidden where it appears.
  ///
  /// - Throws: a `Diagnostic` when no password fits; it names the place.
  func decrypted(
    _ text: String, at place: SourceLocation, toHide: Bool
  ) throws(Diagnostic) -> [UInt8]?
  /// What the user's own `ansible-inventory` makes of inventory files.
  ///
  /// - Throws: a `Diagnostic` when it fails.
  func inventory(of files: [String]) throws(Diagnostic) -> InventoryAnswer
  /// Whether a file may be run.
  func isExecutable(_ path: String) -> Bool
  /// What the environment says, for the variables that Ansible reads its settings from.
  func environment(_ variable: String) -> String?
}

/// What `ansible-inventory` printed.
package struct InventoryAnswer: Sendable {
  package static let program = "ansible-inventory"

  /// Its command line, which messages name as the file.
  package var source: String
  /// The JSON of `--list --export`.
  package var text: String
  package var warnings: [String]

  package init(source: String, text: String, warnings: [String] = []) {
    self.source = source
    self.text = text
    self.warnings = warnings
  }
}

extension SourceReader {
  package var ansibleConfigurations: [String] { ["ansible.cfg"] }

  package func environment(_ variable: String) -> String? { nil }

  package func decrypted(
    _ text: String, at place: SourceLocation, toHide: Bool
  ) throws(Diagnostic) -> [UInt8]? { nil }

  package func inventory(of files: [String]) throws(Diagnostic) -> InventoryAnswer {
    throw Diagnostic(
      "cannot run the dynamic inventory \(files.joined(separator: " ")) in this context")
  }

  package func isExecutable(_ path: String) -> Bool { false }

  package func kustomized(_ folder: String) throws(Diagnostic) -> String {
    throw Diagnostic("cannot run kustomize for \(folder) in this context")
  }

  package func bytes(of path: String) throws(Diagnostic) -> [UInt8]? {
    try text(of: path).map { Array($0.utf8) }
  }

  /// Deeper folders than anybody makes on purpose.
  private var deepest: Int { 16 }

  /// The files in a folder and the folders below it, in order.
  ///
  /// - Parameters:
  ///   - folder: Where to begin.
  ///   - isWanted: Whether to take a file, or look into a folder, of a name.
  /// - Returns: The paths; nil when no folder has that name.
  /// - Throws: a `Diagnostic` when something of it cannot be read.
  package func files(
    below folder: String, where isWanted: (_ name: String, _ isFolder: Bool) -> Bool
  ) throws(Diagnostic) -> [String]? { try files(below: folder, depth: 0, where: isWanted) }

  private func files(
    below folder: String, depth: Int, where isWanted: (String, Bool) -> Bool
  ) throws(Diagnostic) -> [String]? {
    guard let names = try names(in: folder) else { return nil }
    guard depth < deepest else {
      throw Diagnostic(
        "directories are nested too deeply",
        reason: "a symbolic link may point to a parent directory",
        remedy: "remove the link; the maximum depth is \(deepest) levels",
        at: SourceLocation(file: folder))
    }
    var files: [String] = []
    for name in names where !name.hasPrefix(".") {
      let path = folder == "." ? name : "\(folder)/\(name)"
      // A name that is wanted neither way is not looked at: it may be anything.
      let wanted = (file: isWanted(name, false), folder: isWanted(name, true))
      guard wanted.file || wanted.folder else { continue }
      if let inner = try self.files(below: path, depth: depth + 1, where: isWanted) {
        if wanted.folder { files += inner }
      } else if wanted.file {
        files.append(path)
      }
    }
    return files
  }
}

/// Where the passwords of ansible-vault are, as Ansible's settings and the command line say.
package struct VaultSettings: Sendable, Hashable {
  /// What Ansible takes for a password that somebody types.
  package static let prompts = ["prompt", "prompt_ask_vault_pass"]

  /// `LABEL@SOURCE`, or a source alone, in the order in which Ansible tries them.
  package var identities: [String] = []
  /// `vault_password_file`, which Ansible's own programs find by themselves.
  package var passwordFile: String?
  /// The label of what has none.
  package var defaultLabel = "default"
  /// `vault_id_match`: whether only the passwords of its own label are tried for a value.
  package var matchesLabels = false
  /// `ask_vault_pass`.
  package var asks = false
  /// Whether only Ansible's own programs get the passwords, and nothing is decrypted here.
  package var isLocked = false

  package init() {}
}
