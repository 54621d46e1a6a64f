/// Reads the user's files; paths are as the user wrote them, relative to the working directory.
///
/// An unreadable file is an error: if it were skipped, everything that it declares would be treated as deleted.
package protocol SourceReader: Sendable {
  /// Returns the text of a file; nil if it does not exist.
  ///
  /// - Throws: a `Diagnostic` if the file exists but cannot be read as UTF-8.
  func text(of path: String) throws(Diagnostic) -> String?
  /// Returns the bytes of a file; nil if it does not exist.
  ///
  /// - Throws: a `Diagnostic` if the file exists but cannot be read.
  func bytes(of path: String) throws(Diagnostic) -> [UInt8]?
  /// Returns the sorted entry names of a directory, including hidden ones; nil if there is no such directory.
  ///
  /// - Throws: a `Diagnostic` if the directory exists but cannot be read.
  func names(in folder: String) throws(Diagnostic) -> [String]?
  /// Returns whether the path is a directory.
  ///
  /// - Throws: a `Diagnostic` if the file type cannot be determined.
  func isDirectory(at path: String) throws(Diagnostic) -> Bool
  /// The paths that Ansible searches for ansible.cfg, in order.
  var ansibleConfigurations: [String] { get }
  /// Runs the user's `kubectl kustomize` on each directory, and returns the outputs in the same order.
  ///
  /// An empty output is a failure.
  func kustomizeOutputs(_ folders: [String]) -> [Result<String, Diagnostic>]
  /// Decrypts ansible-vault text; returns nil if the current command needs no secrets.
  ///
  /// `forRedaction` forces decryption, so that the value can be redacted from output.
  ///
  /// - Throws: a `Diagnostic` at `place` if no password decrypts the text.
  func decrypted(
    _ text: String, at place: SourceLocation, forRedaction: Bool
  ) throws(Diagnostic) -> [UInt8]?
  /// Runs the user's `ansible-inventory` on inventory files and returns its output.
  ///
  /// - Throws: a `Diagnostic` if the command fails.
  func inventory(of files: [String]) throws(Diagnostic) -> InventoryOutput
  func isExecutable(_ path: String) -> Bool
  /// Returns the value of an environment variable that configures Ansible.
  func environment(_ variable: String) -> String?
}

/// The output of `ansible-inventory`.
package struct InventoryOutput: Sendable {
  package static let program = "ansible-inventory"

  /// The command line, which diagnostics show in place of a file name.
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
    _ text: String, at place: SourceLocation, forRedaction: Bool
  ) throws(Diagnostic) -> [UInt8]? { nil }

  package func inventory(of files: [String]) throws(Diagnostic) -> InventoryOutput {
    throw Diagnostic(
      "cannot run the dynamic inventory \(files.joined(separator: " ")) in this context")
  }

  package func isDirectory(at path: String) throws(Diagnostic) -> Bool {
    try names(in: path) != nil
  }

  package func isExecutable(_ path: String) -> Bool { false }

  package func kustomizeOutputs(_ folders: [String]) -> [Result<String, Diagnostic>] {
    folders.map { .failure(Diagnostic("cannot run kustomize for \($0) in this context")) }
  }

  package func bytes(of path: String) throws(Diagnostic) -> [UInt8]? {
    try text(of: path).map { Array($0.utf8) }
  }

  /// The recursion limit, chosen to exceed any realistic directory depth.
  private var maximumDirectoryDepth: Int { 16 }

  /// Lists the files in a directory recursively, in sorted order.
  ///
  /// - Parameters:
  ///   - folder: The root directory.
  ///   - isWanted: Returns whether to include the file or subdirectory with the given name.
  /// - Returns: The paths; nil if there is no such directory.
  /// - Throws: a `Diagnostic` if a directory cannot be read.
  package func files(
    below folder: String, where isWanted: (_ name: String, _ isFolder: Bool) -> Bool
  ) throws(Diagnostic) -> [String]? { try files(below: folder, depth: 0, where: isWanted) }

  private func files(
    below folder: String, depth: Int, where isWanted: (String, Bool) -> Bool
  ) throws(Diagnostic) -> [String]? {
    guard let names = try names(in: folder) else { return nil }
    guard depth < maximumDirectoryDepth else {
      throw Diagnostic(
        "directories are nested too deeply",
        reason: "a symbolic link may point to a parent directory",
        remedy: "remove the link; the maximum depth is \(maximumDirectoryDepth) levels",
        at: SourceLocation(file: folder))
    }
    var files: [String] = []
    for name in names where !name.hasPrefix(".") {
      let path = folder == "." ? name : "\(folder)/\(name)"
      // Skip the entry without opening it if the filter rejects it as both file and directory. It may be unreadable.
      let wanted = (file: isWanted(name, false), folder: isWanted(name, true))
      guard wanted.file || wanted.folder else { continue }
      if !wanted.folder {
        if try !isDirectory(at: path) { files.append(path) }
      } else if let inner = try self.files(below: path, depth: depth + 1, where: isWanted) {
        files += inner
      } else if wanted.file {
        files.append(path)
      }
    }
    return files
  }
}

/// The sources of ansible-vault passwords, from Ansible's settings and the command line.
package struct VaultSettings: Sendable, Hashable {
  /// The source names that make Ansible prompt for a password.
  package static let promptSourceNames = ["prompt", "prompt_ask_vault_pass"]

  /// The vault IDs, as `LABEL@SOURCE` or `SOURCE`, in the order in which Ansible tries them.
  package var identities: [String] = []
  /// `vault_password_file`; Ansible's commands read this setting from their own configuration.
  package var passwordFile: String?
  /// The label used for a vault ID without an explicit label.
  package var defaultLabel = "default"
  /// `vault_id_match`: whether to try only passwords with the same label as the encrypted value.
  package var matchesLabels = false
  /// `ask_vault_pass`: whether to prompt for a password.
  package var promptsForPassword = false
  /// Whether helix-infra skips decryption and only forwards the passwords to Ansible's commands.
  package var skipsDecryption = false

  package init() {}
}
