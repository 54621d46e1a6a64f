internal import FoundationEssentials
internal import Glibc
internal import HelixModel
internal import HelixSystem

/// A source of an ansible-vault password: a file, a script or a prompt.
struct VaultSource: CustomStringConvertible {
  let label: String
  /// The source as specified, without the label.
  private let source: String
  /// Whether the user specified the label explicitly.
  ///
  /// Only an explicit label is passed to a client script.
  private let hasExplicitLabel: Bool

  /// Parses `LABEL@SOURCE` or `SOURCE`.
  init(_ identity: String, defaultLabel: String) {
    let parts = identity.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
      .map(String.init)
    hasExplicitLabel = parts.count == 2
    label = hasExplicitLabel && !parts[0].isEmpty ? parts[0] : defaultLabel
    source = parts[parts.count - 1]
  }

  /// The text for messages, which omits a name that may be the password itself.
  var description: String {
    let isPath: Bool = isPrompt || source.contains { "/.".contains($0) } || access(path, F_OK) == 0
    return isPath ? "\(source) (vault id \"\(label)\")" : "a password file that does not exist"
  }
  var isPrompt: Bool { VaultSettings.promptSourceNames.contains(source) }
  /// Whether the source is an executable script rather than a password file.
  var isProgram: Bool { !isFolder && access(path, X_OK) == 0 }

  private var path: String {
    let home = source.hasPrefix("$HOME/") ? "~" + source.dropFirst(5) : source
    return HomeDirectory.expandForAnyUser(home)
  }

  private var isFolder: Bool { LocalFile.isDirectory(path) }

  /// Returns the password from the file or from the script's output.
  func read() throws(Diagnostic) -> [UInt8] {
    let password = isProgram ? try runPasswordScript() : try readPasswordFile()
    guard !password.isEmpty else { throw Diagnostic("the password is empty") }
    return password
  }

  private func readPasswordFile() throws(Diagnostic) -> [UInt8] {
    guard !isFolder else { throw Diagnostic("the path is a directory, not a password file") }
    do throws(SystemError) {
      guard let bytes = try LocalFile.read(path) else { throw SystemError(code: ENOENT) }
      return bytes.trimming { $0 == 0x20 || (0x09...0x0D).contains($0) }
    } catch {
      throw Diagnostic(error.reason.lowercased())
    }
  }

  /// Runs the script; as in Ansible, a script named `*-client` receives the vault ID.
  private func runPasswordScript() throws(Diagnostic) -> [UInt8] {
    let name = path.fileStem
    let arguments = name.hasSuffix("-client") && hasExplicitLabel ? ["--vault-id", label] : []
    let environment = ProcessInfo.processInfo.environment.map { "\($0.key)=\($0.value)" }
    let program = path.contains("/") ? path : "./\(path)"
    guard
      let result = try? Program(
        [program] + arguments, environment: environment, input: .terminal, outputLimit: 1 << 20
      ).run()
    else {
      throw Diagnostic(
        "cannot execute the file; if it is not a script, remove its execute permission")
    }
    guard result.status == 0 else {
      throw Diagnostic("the script exited with status \(result.status)")
    }
    return result.output.trimmingLineEnds
  }
}

extension [UInt8] {
  /// The bytes without leading and trailing line breaks.
  var trimmingLineEnds: [UInt8] { trimming { $0 == 0x0A || $0 == 0x0D } }

  fileprivate func trimming(_ shouldTrim: (UInt8) -> Bool) -> [UInt8] {
    guard let last = lastIndex(where: { !shouldTrim($0) }) else { return [] }
    return Array(self[...last].drop(while: shouldTrim))
  }
}
