internal import FoundationEssentials
internal import Glibc
package import HelixModel
import HelixSystem

/// A temporary plaintext file on an in-memory file system, for use by an editor.
package struct EditorTempFile: Sendable {
  private let folder: String
  private let path: String
  private let signalGuard: SignalGuard

  /// The file descriptor that holds the directory lock.
  ///
  /// The editor inherits the descriptor, so the lock stays held even if this process is killed.
  private let lock: Int32

  private static let folderPrefix = "helix-edit-"

  /// Removes directories left behind by killed edit sessions.
  ///
  /// A directory is stale if it belongs to this user and is not locked.
  private static func removeStaleFolders(_ parent: String) {
    for name in (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? []
    where name.hasPrefix(folderPrefix) {
      guard let lock = lockFolder("\(parent)/\(name)", O_CLOEXEC) else { continue }
      wipe("\(parent)/\(name)")
      close(lock)
    }
  }

  /// Locks a directory; returns nil if it belongs to another user, is a symlink, or is already locked.
  ///
  /// The checks are needed because the parent directory may be world-writable.
  private static func lockFolder(_ folder: String, _ flags: Int32 = 0) -> Int32? {
    let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | flags)
    guard descriptor >= 0 else { return nil }
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_uid == geteuid(),
      flock(descriptor, LOCK_EX | LOCK_NB) == 0
    else {
      close(descriptor)
      return nil
    }
    return descriptor
  }

  /// The candidate directories on an in-memory file system, with the per-user directory first.
  private static var candidateFolders: [String] {
    let runtimeFolder = ProcessInfo.processInfo.environment["XDG_RUNTIME_DIR"] ?? ""
    return (runtimeFolder.hasPrefix("/") ? [runtimeFolder] : []) + ["/dev/shm"]
  }

  /// - Throws: a `Diagnostic` if no writable in-memory file system is available.
  package init(name: String, _ text: [UInt8]) throws(Diagnostic) {
    for parent in Self.candidateFolders where Self.isInMemory(parent) {
      Self.removeStaleFolders(parent)
      var template = Array("\(parent)/\(Self.folderPrefix)XXXXXX".utf8CString)
      // mkdtemp creates the directory with mode 700.
      guard mkdtemp(&template) != nil else { continue }
      let created = String(
        decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
      guard let lock = Self.lockFolder(created) else { continue }
      folder = created
      self.lock = lock
      path = "\(folder)/\(name)"
      signalGuard = SignalGuard()
      do throws(Diagnostic) {
        try NewFile.write(text, to: path)
      } catch {
        signalGuard.restoreHandlers()
        rmdir(folder)
        close(lock)
        throw error
      }
      return
    }
    throw Diagnostic(
      "no in-memory file system is available for the decrypted file",
      reason: "neither $XDG_RUNTIME_DIR nor /dev/shm is writable, and plaintext written to disk"
        + " could be recovered",
      remedy: "set XDG_RUNTIME_DIR to a writable tmpfs directory, or change individual values;"
        + " see \(.help("secrets set"))")
  }

  /// Whether a directory is on a tmpfs or ramfs mount.
  private static func isInMemory(_ folder: String) -> Bool {
    guard let mounts = LocalFile.text("/proc/self/mounts") else {
      return false
    }
    let path = URL(fileURLWithPath: folder).resolvingSymlinksInPath().path + "/"
    var nearest: (point: Substring, type: Substring) = ("", "")
    for mount in mounts.split(separator: "\n") {
      let words = mount.split(separator: " ")
      guard words.count > 2, words[1].count >= nearest.point.count else { continue }
      let start = words[1] == "/" ? "/" : "\(words[1])/"
      if path.hasPrefix(start) { nearest = (words[1], words[2]) }
    }
    return nearest.type == "tmpfs" || nearest.type == "ramfs"
  }

  /// Opens the file in the editor set in the environment, and waits for the editor to exit.
  ///
  /// - Throws: a `Diagnostic` if the editor is missing or fails.
  package func edit() throws(Diagnostic) {
    let environment = ProcessInfo.processInfo.environment
    let editor =
      ["SOPS_EDITOR", "VISUAL", "EDITOR"].compactMap { environment[$0] }.first { !$0.isEmpty }
      ?? "vi"
    // The shell splits the editor command into arguments, and `exec` replaces the shell with the editor.
    let status = system("exec \(editor) \(shellQuoted(path))")
    guard status == 0 else {
      let signal = status & 0x7f
      let end = signal == 0 ? "status \(status >> 8 & 0xff)" : "signal \(signal)"
      throw Diagnostic(
        "the editor failed", reason: "\"\(editor)\" exited with \(end)",
        remedy: "set SOPS_EDITOR or EDITOR to another editor")
    }
  }

  /// Returns the file's current contents.
  package func text() throws(Diagnostic) -> [UInt8] { try AtomicFile(reading: path).bytes }

  /// Overwrites and removes the file, along with any other files that the editor created in its directory.
  package func wipe() {
    Self.wipe(folder)
    close(lock)
    signalGuard.restoreHandlers()
  }

  private static func wipe(_ folder: String) {
    for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] {
      overwrite("\(folder)/\(name)")
    }
    try? FileManager.default.removeItem(atPath: folder)
  }

  /// Fills a file with zeros, without following symlinks.
  private static func overwrite(_ path: String) {
    let descriptor = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return }
    let zeros = [UInt8](repeating: 0, count: 65_536)
    var rest = Int(status.st_size)
    while rest > 0 {
      let count = Glibc.write(descriptor, zeros, min(rest, zeros.count))
      guard count > 0 else { return }
      rest -= count
    }
  }
}

/// Prevents SIGINT, SIGHUP and SIGTERM from terminating the process before the plaintext is wiped.
///
/// The signals interrupt the current blocking call instead.
private struct SignalGuard: Sendable {
  private let previousActions: [(number: Int32, action: sigaction)]

  init() {
    previousActions = [SIGINT, SIGHUP, SIGTERM].map { number in
      var action = sigaction()
      // Omit SA_RESTART so that the signal cancels a pending prompt.
      action.__sigaction_handler.sa_handler = { _ in }
      var before = sigaction()
      sigaction(number, &action, &before)
      return (number, before)
    }
  }

  func restoreHandlers() {
    for (number, action) in previousActions {
      var action = action
      sigaction(number, &action, nil)
    }
  }
}

/// Controls core dumps.
package enum CoreDumps {
  /// Disables core dumps for this process and its children, because they would contain keys.
  package static func disable() {
    var none = rlimit(rlim_cur: 0, rlim_max: 0)
    setrlimit(__rlimit_resource_t(RLIMIT_CORE.rawValue), &none)
  }
}
