package import HelixModel

/// A primitive operation of a step; the executor interprets only these and has no knowledge of resource types.
package enum Instruction: Hashable, Sendable {
  /// Runs a POSIX shell script as root; the script must be idempotent.
  case run(script: String)
  /// Runs a long POSIX shell script as root, detached from the connection, and records its state on the host.
  case launch(BackgroundScript)
  /// Reboots the host and waits until it is reachable with a new boot ID.
  case reboot(Reboot)
  /// Runs a POSIX shell script as root with text on stdin, for data that must not be written to disk.
  case feed(StdinScript)
  /// Writes a file on the host atomically, by flushing and renaming a temporary file in the same directory.
  case write(FileWrite)
  /// Uploads a release artifact, verifies its checksum locally and on the host, and renames it into place.
  case install(ArtifactInstall)
  /// Uploads a local file and verifies its checksum on the host.
  case upload(FileUpload)
  /// Downloads a file from the host.
  case download(FileDownload)
  /// Copies a file from the host to another host; a failure is only a warning.
  case replicate(FileReplica)
  /// Polls a read-only script until it succeeds.
  case wait(Wait)
  /// Runs a read-only script, and stores its one line of output as an apply-time value for later steps.
  case learn(LearnedName, script: String)
  /// Runs a read-only script, and saves its output to a local file.
  case fetch(Fetch)
  /// Makes a change through a provider's API, from this machine.
  case provider(AnyProviderChange)
}

extension Instruction {
  /// The template that the instruction sends to the host; its secrets are resolved just before it is sent.
  package var content: TemplateText? {
    switch self {
    case .feed(let feed): feed.input
    case .write(let file): file.content
    case .run, .launch, .reboot, .install, .upload, .download, .replicate, .wait, .learn, .fetch,
      .provider:
      nil
    }
  }
}

extension Instruction: EnumCodable {
  private struct LearnPayload: Codable {
    var name: LearnedName
    var script: String
  }

  package func encodeCase(into container: inout KeyedEncodingContainer<AnyCodingKey>) throws {
    switch self {
    case .run(let script): try container.encode(script, as: "run")
    case .launch(let launch): try container.encode(launch, as: "launch")
    case .reboot(let reboot): try container.encode(reboot, as: "reboot")
    case .feed(let feed): try container.encode(feed, as: "feed")
    case .write(let write): try container.encode(write, as: "write")
    case .install(let install): try container.encode(install, as: "install")
    case .upload(let upload): try container.encode(upload, as: "upload")
    case .download(let download): try container.encode(download, as: "download")
    case .replicate(let replica): try container.encode(replica, as: "replicate")
    case .wait(let wait): try container.encode(wait, as: "wait")
    case .learn(let name, let script):
      try container.encode(LearnPayload(name: name, script: script), as: "learn")
    case .fetch(let fetch): try container.encode(fetch, as: "fetch")
    case .provider(let change): try container.encode(change.base, as: change.provider)
    }
  }

  package static func decodeCase(
    _ caseName: AnyCodingKey, from container: KeyedDecodingContainer<AnyCodingKey>
  ) throws -> Instruction? {
    switch caseName.stringValue {
    case "run": return .run(script: try container.decode(String.self, forKey: caseName))
    case "launch": return .launch(try container.decode(BackgroundScript.self, forKey: caseName))
    case "reboot": return .reboot(try container.decode(Reboot.self, forKey: caseName))
    case "feed": return .feed(try container.decode(StdinScript.self, forKey: caseName))
    case "write": return .write(try container.decode(FileWrite.self, forKey: caseName))
    case "install": return .install(try container.decode(ArtifactInstall.self, forKey: caseName))
    case "upload": return .upload(try container.decode(FileUpload.self, forKey: caseName))
    case "download": return .download(try container.decode(FileDownload.self, forKey: caseName))
    case "replicate": return .replicate(try container.decode(FileReplica.self, forKey: caseName))
    case "wait": return .wait(try container.decode(Wait.self, forKey: caseName))
    case "learn":
      let learning = try container.decode(LearnPayload.self, forKey: caseName)
      return .learn(learning.name, script: learning.script)
    case "fetch": return .fetch(try container.decode(Fetch.self, forKey: caseName))
    case let provider:
      return try AnyProviderChange(
        provider: provider, from: container.superDecoder(forKey: caseName)
      )
      .map(Instruction.provider)
    }
  }
}

/// A script that keeps running if the connection is lost.
///
/// A later request reattaches to the script or reads its result.
package struct BackgroundScript: Hashable, Sendable, Codable {
  /// The display title: `drain worker-1`.
  package var title: String
  /// The script, which must be idempotent.
  package var script: String
  /// The seconds after which the host terminates the script.
  package var timeout: Int
  /// Whether to reuse a recent successful result that no run has read yet, for example because of a disconnect.
  ///
  /// Leave this false if the effect can be undone in the meantime, as when pods return to a drained node.
  package var keepsResult: Bool
  /// The exit status of a script that has rolled back its change.
  package static let rolledBackStatus = 81
  /// The exit status that defers a change to a later run.
  ///
  /// It has this effect only if `failures` has an entry for it.
  package static let deferredStatus = 75
  /// The heading printed between the output of a failed change and the output of its failed rollback.
  package static let failedRollbackHeading = "after the rollback:"
  /// The prefix of output lines quoted from a user's command.
  ///
  /// Failure diagnosis ignores these lines.
  package static let quotePrefix = "> "
  /// The diagnostics for script-specific exit statuses.
  package var failures: [Int: Diagnostic]?
  /// The name of the `TimeoutDiagnosis` that finds the cause of a failure in the output.
  package var diagnosis: String?

  package init(
    _ title: String, script: String, timeout: Int, keepsResult: Bool = false,
    failures: [Int: Diagnostic]? = nil, diagnosis: String? = nil
  ) {
    self.title = title
    self.script = script
    self.timeout = timeout
    self.keepsResult = keepsResult
    self.failures = failures
    self.diagnosis = diagnosis
  }
}

/// A reboot, which is complete when the host responds with a new boot ID.
package struct Reboot: Hashable, Sendable, Codable {
  /// The seconds to wait for the host to respond again.
  package var timeout: Int

  package init(timeout: Int = 600) { self.timeout = timeout }
}

/// An idempotent script with the text for its stdin.
package struct StdinScript: Hashable, Sendable, Codable {
  /// The display title: `apply Secret flux-system/sops-age`.
  package var title: String
  package var script: String
  package var input: TemplateText

  package init(_ title: String, script: String, input: TemplateText) {
    self.title = title
    self.script = script
    self.input = input
  }
}

/// The content, owner and mode of a file to write on a host.
package struct FileWrite: Hashable, Sendable, Codable {
  package var path: String
  package var content: TemplateText
  /// The file mode as four octal digits.
  ///
  /// If the file may already exist, the digits can be followed by a space and a symbolic chmod(1) mode, which is
  /// relative to the existing mode.
  package var mode: String
  package var owner: String
  package var group: String
  /// The attributes to preserve if the file exists when the step runs; nil for none.
  package var keeping: [Part]?
  /// A shell command that must accept the new file before it is moved into place; `%s` is the file's path.
  package var validation: String?
  /// The mode for newly created parent directories; nil uses `umask`.
  ///
  /// If this is set, the directories get the same owner as the file.
  package var directoryMode: String?
  /// The umask for missing parent directories; nil means 022.
  package var umask: String?
  /// Whether `content` is base64 and must be decoded; nil means false.
  package var isEncoded: Bool?

  package enum Part: String, Hashable, Sendable, Codable, CaseIterable {
    case content, mode, owner, group
  }

  private enum CodingKeys: String, CodingKey {
    case path, content, mode, owner, group, keeping, validation
    case directoryMode = "folderMode"
    case umask, isEncoded
  }

  package init(
    path: String, content: TemplateText, mode: String = "0644", owner: String = "root",
    group: String = "root", keeping: [Part] = [], validation: String? = nil,
    directoryMode: String? = nil, umask: String = "022",
    isEncoded: Bool = false
  ) {
    self.path = path
    self.content = content
    self.mode = mode
    self.owner = owner
    self.group = group
    self.keeping = keeping.isEmpty ? nil : keeping
    self.validation = validation
    self.directoryMode = directoryMode
    self.umask = umask == "022" ? nil : umask
    self.isEncoded = isEncoded ? true : nil
  }
}

/// A release artifact and its destination on the host.
package struct ArtifactInstall: Hashable, Sendable, Codable {
  package var artifact: ArtifactReference
  /// The checksum in lower-case hex, verified on the host before the rename.
  package var sha256: String
  package var path: String
  package var mode: String
  /// The backup path for the replaced file; nil if no backup is kept.
  package var keepingPreviousAt: String?

  package init(artifact: ArtifactReference, sha256: String, path: String, mode: String = "0755") {
    self.artifact = artifact
    self.sha256 = sha256
    self.path = path
    self.mode = mode
  }
}

/// A local file to upload to the host.
///
/// Only root can read the uploaded copy.
package struct FileUpload: Hashable, Sendable, Codable {
  package var localPath: String
  package var path: String
  /// The checksum in lower-case hex.
  package var sha256: String

  package init(localPath: String, path: String, sha256: String) {
    self.localPath = localPath
    self.path = path
    self.sha256 = sha256
  }
}

/// A file to download from the host.
///
/// Only the owner can read the local copy.
package struct FileDownload: Hashable, Sendable, Codable {
  /// A read-only POSIX shell script that prints the file's path.
  package var script: String
  /// The local destination directory; the file keeps its name.
  package var folder: String

  package init(script: String, folder: String) {
    self.script = script
    self.folder = folder
  }
}

/// An optional second copy of a file, on another host.
///
/// The copy keeps the file's name and modification time, and only root can read it.
package struct FileReplica: Hashable, Sendable, Codable {
  /// The display title: `copy the snapshot to master-3`.
  package var title: String
  /// A read-only POSIX shell script that prints the file's path.
  package var script: String
  package var destination: HostName
  /// The directory on the destination host.
  package var directory: String
  /// The seconds after which the copy is abandoned.
  package var timeout: Int

  package init(
    _ title: String, script: String, destination: HostName, directory: String, timeout: Int
  ) {
    self.title = title
    self.script = script
    self.destination = destination
    self.directory = directory
    self.timeout = timeout
  }
}

/// A condition that is polled on a host until it holds or times out.
package struct Wait: Hashable, Sendable, Codable {
  /// A check on any host that also ends the wait if it exits with 0; that host may be unreachable.
  package struct Alternative: Hashable, Sendable, Codable {
    package var host: HostName
    package var script: String

    package init(host: HostName, script: String) {
      self.host = host
      self.script = script
    }
  }

  /// The condition for display: `master-2 is a voter`.
  package var condition: String
  /// A POSIX shell script that exits with 0 when the condition holds.
  package var script: String
  /// The total time limit, in seconds.
  package var timeout: Int
  /// The polling interval, in seconds.
  package var interval: Int
  /// The name of the `TimeoutDiagnosis` that explains a timeout or detects a fatal error.
  package var diagnosis: String?
  /// The positional parameters of the diagnosis script; nil if it needs none.
  package var subject: [String]?
  /// Whether each poll opens a new connection; nil means false.
  package var isOnNewConnection: Bool?
  /// Whether polling starts quickly and backs off to `interval`.
  package var backsOff: Bool?
  /// Whether the output of a failed poll is reported during the wait; nil means false.
  package var showsOutput: Bool?
  /// The fix to suggest after a timeout without a diagnosed cause.
  package var remedy: Remedy?
  /// Fixes that replace those of the diagnosis, by the pattern of the known error.
  package var knownRemedies: [String: Remedy]?
  package var alternative: Alternative?

  package init(
    _ condition: String, script: String, timeout: Int, interval: Int = 1,
    diagnosis: String? = nil, of subject: [String]? = nil, isOnNewConnection: Bool? = nil
  ) {
    self.condition = condition
    self.script = script
    self.timeout = timeout
    self.interval = interval
    self.diagnosis = diagnosis
    self.subject = subject
    self.isOnNewConnection = isOnNewConnection
  }

  /// Returns a copy that polls quickly at first, for a condition on the critical path of a run.
  package func backingOff() -> Wait {
    var wait = self
    wait.backsOff = true
    return wait
  }

  /// Returns a copy for a script whose output explains why the condition does not hold.
  package func showingOutput(remedy: Remedy) -> Wait {
    var wait = self
    wait.showsOutput = true
    wait.remedy = remedy
    return wait
  }
}

/// A script whose output is saved to a local file; the output never appears in plans or logs.
package struct Fetch: Hashable, Sendable, Codable {
  /// The way in which the local file is updated.
  package enum WriteMode: String, Hashable, Sendable, Codable {
    case replace
    /// Merges the output into the existing file; the raw value is part of the saved plan format.
    case merge = "mergeKubeconfig"
  }

  package var script: String
  /// The path as the user wrote it; `~` is the home directory.
  package var localPath: String
  /// The mode of every fetched file; the key is part of the saved plan format.
  package private(set) var mode: String = "0600"
  package var disposal: WriteMode

  package init(
    script: String, localPath: String, disposal: WriteMode = .replace
  ) {
    self.script = script
    self.localPath = localPath
    self.disposal = disposal
  }
}

/// Explains a failed wait: a script collects evidence on the host, and known errors are matched against its output.
package struct TimeoutDiagnosis: Hashable, Sendable {
  /// An error message pattern with its cause and fix.
  package struct KnownError: Hashable, Sendable {
    /// The substring that a matching line contains.
    package var pattern: String
    package var cause: String
    package var remedy: Remedy
    /// Whether the error is permanent, so that waiting longer cannot help.
    package var isFatal: Bool

    package init(_ pattern: String, cause: String, remedy: Remedy, fatal: Bool = false) {
      self.pattern = pattern
      self.cause = cause
      self.remedy = remedy
      isFatal = fatal
    }

    /// The host name placeholder in a remedy, replaced by the host that logged the error.
    package static let hostPlaceholder = HostName("HELIX_DIAGNOSED_HOST")

    /// Returns the remedy, or a more specific one, with the host placeholder replaced by the given host name.
    package func remedy(on host: HostName, insteadUsing specific: Remedy? = nil) -> Remedy {
      (specific ?? remedy).mapText { Self.naming(host, in: $0) }
    }

    fileprivate static func naming(_ host: HostName, in text: String) -> String {
      text.replacing(hostPlaceholder.rawValue, with: shellQuoted(host.rawValue))
    }
  }

  package var name: String
  /// A POSIX shell script that prints the evidence, newest line last.
  package var script: String
  /// The errors to search for.
  ///
  /// The newest matching line is reported. If several errors match that line, the first error wins.
  package var knownErrors: [KnownError]
  /// The prefix of output lines that are reported immediately.
  ///
  /// Such lines, like a crash loop report, never occur during a normal service start.
  package var urgentPrefix: String?
  /// If the script prints a log, the command that shows more of it, with `KnownError.hostPlaceholder` as its host.
  private var logCommand: FixCommand?

  package init(
    name: String, script: String, knownErrors: [KnownError], urgentPrefix: String? = nil,
    logCommand: FixCommand? = nil
  ) {
    self.urgentPrefix = urgentPrefix
    self.logCommand = logCommand
    self.name = name
    self.script = script
    self.knownErrors = knownErrors
  }

  package func logCommand(on host: HostName) -> FixCommand? {
    logCommand?.mapText { KnownError.naming(host, in: $0) }
  }

  /// Returns the script with `subject` as its positional parameters.
  package func script(of subject: [String]?) -> String {
    guard let subject, !subject.isEmpty else { return script }
    return "set -- \(subject.map(shellQuoted).joined(separator: " "))\n\(script)"
  }
}
