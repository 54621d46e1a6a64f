import FoundationEssentials
import Glibc
package import HelixModel

/// A temporary file for passing a secret to a program.
///
/// An environment variable would leak the secret to the program's child processes.
///
/// Only the owner can read the file. It is stored in memory if possible, and is deleted when this object is released.
package final class SecretFile: Sendable {
  package let path: String

  package init(_ bytes: [UInt8]) throws(SystemError) {
    var failure = SystemError(code: ENOENT)
    let own = getenv("XDG_RUNTIME_DIR").map { String(cString: $0) } ?? ""
    for folder in [own, "/dev/shm", "/tmp"] where folder.hasPrefix("/") {
      let path = LocalFile.temporaryPath(of: "\(folder)/helix-infra", "secret")
      do throws(SystemError) {
        try LocalFile.create(path, bytes)
        self.path = path
        return
      } catch {
        failure = error
      }
    }
    throw failure
  }

  deinit { unlink(path) }
}

/// The environment of a child process; its secret files exist for the lifetime of this value.
package struct ProgramEnvironment: Sendable {
  package let variables: [String]
  private var files: [SecretFile] = []

  package init(_ variables: [String]) { self.variables = variables }

  /// Creates a copy of the current process's environment with additional variables.
  package init(
    adding own: ExtraEnvironment, _ further: [String: String]
  ) throws(SystemError) {
    var variables = ProcessInfo.processInfo.environment.merging(own.variables) { $1 }
      .merging(further) { $1 }
    for (name, value) in own.files {
      let file = try SecretFile(value.reveal())
      variables[name] = file.path
      files.append(file)
    }
    self.variables = variables.map { "\($0.key)=\($0.value)" }
  }
}
