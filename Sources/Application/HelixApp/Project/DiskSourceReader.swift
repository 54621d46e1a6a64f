import FoundationEssentials
import Glibc
package import HelixModel
package import HelixSecrets
import HelixSystem
internal import Synchronization

/// Reads the user's files from disk and records their checksums.
package final class DiskSourceReader: SourceReader {
  /// The size limit of a file that is parsed; the largest bundles of CRDs have about 10 MiB.
  private static let maximumTextMiB = 64

  private let checksums = Mutex<[String: String]>([:])
  let vault: AnsibleVault?
  /// The contents of files that are not written yet, keyed by the components of their resolved paths.
  private let unsavedFiles: [[String]: String]

  /// - Parameters:
  ///   - vault: The vault that decrypts values; nil if no input can be encrypted.
  ///   - unsaved: File contents by path, which are read and listed as if they were on disk.
  package init(vault: AnsibleVault? = nil, unsaved: [String: String] = [:]) {
    self.vault = vault
    self.unsavedFiles = Dictionary(unsaved.map { (Self.resolvedPathComponents($0.key), $0.value) })
    { $1 }
  }

  /// Returns the components of the absolute path without symbolic links; the path need not exist.
  private static func resolvedPathComponents(_ path: String) -> [String] {
    if let real = LocalFile.realPath(path.isEmpty ? "." : path) {
      return real.split(separator: "/").map { String($0) }
    }
    guard !path.isEmpty else { return [] }
    let parent = resolvedPathComponents(path.parentPath)
    return parent + [path.baseName]
  }

  /// Every file read so far, with its SHA-256.
  var sources: [String: String] { checksums.withLock { $0 } }

  private static let kustomizePrefix = "kubectl kustomize "

  /// Returns the file or the kustomization directory of a key of `sources`; nil for a dynamic inventory.
  static func path(ofSource source: String) -> String? {
    if source.hasPrefix(kustomizePrefix) { return String(source.dropFirst(kustomizePrefix.count)) }
    return source.hasPrefix("\(InventoryOutput.program) ") ? nil : source
  }

  /// The candidate paths of ansible.cfg, in search order.
  ///
  /// See https://docs.ansible.com/ansible/latest/reference_appendices/config.html.
  package var ansibleConfigurations: [String] {
    let home = environment("HOME")
    let named = environment("ANSIBLE_CONFIG").map { written in
      let path =
        written.hasPrefix("~/") ? (home ?? "~") + written.dropFirst() : written
      return (try? isDirectory(path)) == true ? "\(path)/ansible.cfg" : path
    }
    return [named, "ansible.cfg"].compactMap(\.self)
      + (home.map { ["\($0)/.ansible.cfg"] } ?? []) + ["/etc/ansible/ansible.cfg"]
  }

  package func environment(_ variable: String) -> String? {
    getenv(variable).map { String(cString: $0) }
  }

  /// Records the checksum of the `ansible-inventory` output, so that a saved plan can detect inventory changes.
  func recordChecksum(_ answer: InventoryOutput) {
    let sum = sha256(of: Array(answer.text.utf8))
    checksums.withLock { $0[answer.source] = sum }
  }

  package func decrypted(
    _ text: String, at place: SourceLocation, forRedaction: Bool
  ) throws(Diagnostic) -> [UInt8]? {
    try vault?.decrypt(text, at: place, forRedaction: forRedaction)
  }

  package func isExecutable(_ path: String) -> Bool { access(path, X_OK) == 0 }

  /// Returns whether the path is a directory, even if the directory is unreadable.
  package func isDirectory(at path: String) throws(Diagnostic) -> Bool {
    if let onDisk: Bool = try isDirectory(path) { return onDisk }
    return try names(in: path) != nil
  }

  package func kustomizeOutputs(_ folders: [String]) -> [Result<String, Diagnostic>] {
    folders.mapInParallel { (folder: String) in
      Result<String, Diagnostic> { () throws(Diagnostic) -> String in try kustomizeOutput(folder) }
    }
  }

  private func kustomizeOutput(_ folder: String) throws(Diagnostic) -> String {
    let call = Self.kustomizePrefix + folder
    let result: Program.Result
    do throws(Program.Failure) {
      let environment = ProcessInfo.processInfo.environment.map { "\($0.key)=\($0.value)" }
      result = try Program(["kubectl", "kustomize", folder], environment: environment)
        .run(until: .now + .seconds(120))
    } catch {
      throw Diagnostic(
        "cannot run \(call)",
        reason: "kubectl is required to build a directory with a kustomization.yaml",
        remedy: "install kubectl on this machine, or list the directory's files individually")
    }
    let errors = String(decoding: result.errors, as: UTF8.self)
      .trimming(while: \.isSpacing)
    guard result.status == 0 else { throw Diagnostic("\(call) failed", reason: errors) }
    let text = String(decoding: result.output, as: UTF8.self)
    guard text.contains(where: { !$0.isWhitespace }) else {
      throw Diagnostic(
        "\(call) produced no objects",
        reason: "kubectl kustomize does not run external generator plugins",
        remedy: "save the generated manifests to a file, and list that file instead")
    }
    // Record the output's checksum, because a remote kustomize base can change without any local file changing.
    let sum = sha256(of: result.output)
    checksums.withLock { $0[call] = sum }
    return text
  }

  package func text(of path: String) throws(Diagnostic) -> String? {
    if path.hasPrefix("\(InventoryOutput.program) "), let answer = Self.cachedOutput(of: path) {
      return answer.text
    }
    var status = stat()
    if stat(path, &status) == 0, status.st_size > Self.maximumTextMiB << 20 {
      throw Diagnostic(
        "\"\(path)\" is larger than \(Self.maximumTextMiB) MiB",
        reason: "helix-infra does not parse files of that size",
        remedy: "split the file, or move it away if it is not part of the project")
    }
    guard let bytes = try bytes(of: path) else { return nil }
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw Diagnostic(
        "\"\(path)\" is not a text file", reason: "it is not valid UTF-8",
        remedy: "save it as UTF-8, or specify another file")
    }
    return text
  }

  package func bytes(of path: String) throws(Diagnostic) -> [UInt8]? {
    if !unsavedFiles.isEmpty, let text = unsavedFiles[Self.resolvedPathComponents(path)] {
      return Array(text.utf8)
    }
    guard let isDirectory = try isDirectory(path) else { return nil }
    guard !isDirectory else {
      throw Diagnostic(
        "\"\(path)\" is a directory", remedy: "specify a file, or move the directory")
    }
    let bytes: [UInt8]
    do {
      guard let contents = try LocalFile.read(path) else { return nil }
      bytes = contents
    } catch {
      throw Self.unreadableError(path, code: error.code)
    }
    // Skip the checksum of a machine-specific ansible.cfg, because another machine may apply the plan.
    guard path == "ansible.cfg" || !ansibleConfigurations.contains(path) else { return bytes }
    let sum = sha256(of: bytes)
    checksums.withLock { $0[path] = sum }
    return bytes
  }

  package func names(in folder: String) throws(Diagnostic) -> [String]? {
    let saved = try namesOnDisk(in: folder)
    guard !unsavedFiles.isEmpty else { return saved }
    let parent = Self.resolvedPathComponents(folder)
    let added = unsavedFiles.keys.filter { $0.starts(with: parent) }
      .compactMap { $0.dropFirst(parent.count).first }
    return added.isEmpty ? saved : ((saved ?? []) + added).uniqued().sorted()
  }

  private func namesOnDisk(in folder: String) throws(Diagnostic) -> [String]? {
    guard try isDirectory(folder) == true else { return nil }
    guard let stream = opendir(folder) else { throw Self.unreadableError(folder, code: errno) }
    defer { closedir(stream) }
    var names: [String] = []
    errno = 0
    while let entry = readdir(stream) {
      let bytes = withUnsafeBytes(of: &entry.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
      guard let name = String(validating: bytes, as: UTF8.self) else {
        throw Diagnostic(
          "a file name in \"\(folder)\" is not valid UTF-8",
          reason: "\(String(decoding: bytes, as: UTF8.self)) could not be read",
          remedy: "rename the file")
      }
      if name != ".", name != ".." { names.append(name) }
      errno = 0
    }
    guard errno == 0 else { throw Self.unreadableError(folder, code: errno) }
    return names.sorted()
  }

  /// Returns whether the path is a directory; nil if it does not exist.
  private func isDirectory(_ path: String) throws(Diagnostic) -> Bool? {
    var status = stat()
    if stat(path, &status) == 0 { return status.st_mode & S_IFMT == S_IFDIR }
    let code = errno
    guard code == ENOENT || code == ENOTDIR else { throw Self.unreadableError(path, code: code) }
    // A dangling symbolic link is an error, not an absent file.
    guard lstat(path, &status) == 0 else { return nil }
    let target = try? FileManager.default.destinationOfSymbolicLink(atPath: path)
    throw Diagnostic(
      "cannot read \"\(path)\"",
      reason: "it is a symbolic link to \(target ?? "a path"), which does not exist",
      remedy: "restore that file, or remove the link")
  }

  private static func unreadableError(_ path: String, code: Int32) -> Diagnostic {
    Diagnostic(
      "cannot read \"\(path)\"", reason: String(cString: strerror(code)).lowercased(),
      remedy: "check its owner and permissions: \(.shell("ls -ld \(shellQuoted(path))"))")
  }
}
