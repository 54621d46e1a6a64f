package import HelixModel

/// One thing the executor does; it interprets these and knows nothing else.
package enum Instruction: Hashable, Sendable {
  /// Runs POSIX sh as root; must do no harm when run twice.
  case run(script: String)
  /// Runs POSIX sh as root that takes long: apart from any connection, with a record of its own on
  /// the host.
  case launch(BackgroundScript)
  /// Reboots the host and waits until it answers from a new boot.
  case reboot(Reboot)
  /// Runs POSIX sh as root with text on standard input; for what must not stand in a file.
  case feed(StdinScript)
  /// Writes a file on the host: to a temporary beside it, flushed, then renamed.
  case write(FileWrite)
  /// Brings a release artifact to the host, verified on both sides, then renamed into place.
  case install(ArtifactInstall)
  /// Brings a file of this machine to the host, verified there.
  case upload(FileUpload)
  /// Copies a file of the host to this machine.
  case download(FileDownload)
  /// Asks until a script, which changes nothing, succeeds.
  case wait(Wait)
  /// Runs a script that changes nothing, and keeps its output, one line, under a name for later
  /// steps.
  case learn(LearnedName, script: String)
  /// Runs a script that changes nothing, and keeps its output in a local file.
  case fetch(Fetch)
  /// Makes a change through a provider's API, from this machine.
  case provider(AnyProviderChange)
}

extension Instruction {
  /// What it writes on the far side, whose secrets are filled in at that moment.
  package var content: TemplateText? {
    switch self {
    case .feed(let feed): feed.input
    case .write(let file): file.content
    case .run, .launch, .reboot, .install, .upload, .download, .wait, .learn, .fetch, .provider: nil
    }
  }
}

extension Instruction: EnumCodable {
  private struct Learning: Codable {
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
    case .wait(let wait): try container.encode(wait, as: "wait")
    case .learn(let name, let script):
      try container.encode(Learning(name: name, script: script), as: "learn")
    case .fetch(let fetch): try container.encode(fetch, as: "fetch")
    case .provider(let change): try container.encode(change.base, as: change.provider)
    }
  }

  package static func decodeCase(
    _ word: AnyCodingKey, from container: KeyedDecodingContainer<AnyCodingKey>
  ) throws -> Instruction? {
    switch word.stringValue {
    case "run": return .run(script: try container.decode(String.self, forKey: word))
    case "launch": return .launch(try container.decode(BackgroundScript.self, forKey: word))
    case "reboot": return .reboot(try container.decode(Reboot.self, forKey: word))
    case "feed": return .feed(try container.decode(StdinScript.self, forKey: word))
    case "write": return .write(try container.decode(FileWrite.self, forKey: word))
    case "install": return .install(try container.decode(ArtifactInstall.self, forKey: word))
    case "upload": return .upload(try container.decode(FileUpload.self, forKey: word))
    case "download": return .download(try container.decode(FileDownload.self, forKey: word))
    case "wait": return .wait(try container.decode(Wait.self, forKey: word))
    case "learn":
      let learning = try container.decode(Learning.self, forKey: word)
      return .learn(learning.name, script: learning.script)
    case "fetch": return .fetch(try container.decode(Fetch.self, forKey: word))
    case let provider:
      return try AnyProviderChange(provider: provider, from: container.superDecoder(forKey: word))
        .map(Instruction.provider)
    }
  }
}

/// A script that goes on when the connection is lost: the next who asks for it finds it running, or
/// how it ended.
package struct BackgroundScript: Hashable, Sendable, Codable {
  /// In words: `drain worker-1`.
  package var title: String
  /// Must do no harm when run twice, one after the other.
  package var script: String
  /// Seconds after which the host itself ends it.
  package var timeout: Int
  /// Whether a success that no run has seen is as good as a new one for a while.
  ///
  /// Not where others may have taken back since what it did, as pods come back to a node.
  package var keepsResult: Bool
  /// The exit status of one that has taken its change back, and left the host as it was.
  package static let rolledBackStatus = 81
  /// The exit status that defers a change to a later run, if `failures` has it.
  package static let deferredStatus = 75
  /// The line of output that separates the failure of a change from the failure of its rollback.
  package static let failedRollbackHeading = "after the rollback:"
  /// The start of a line that quotes a user's command, in which the diagnosis looks for no cause.
  package static let quotePrefix = "> "
  /// What exit statuses of its own mean.
  package var failures: [Int: Diagnostic]?
  /// What finds the cause in its output, by its name in the catalogue.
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

/// A reboot that is over when the host answers and its boot id is another one.
package struct Reboot: Hashable, Sendable, Codable {
  /// Seconds until it must answer again.
  package var timeout: Int

  package init(timeout: Int = 600) { self.timeout = timeout }
}

/// A script that reads text; must do no harm when run twice.
package struct StdinScript: Hashable, Sendable, Codable {
  /// In words: `apply Secret flux-system/sops-age`.
  package var title: String
  package var script: String
  package var input: TemplateText

  package init(_ title: String, script: String, input: TemplateText) {
    self.title = title
    self.script = script
    self.input = input
  }
}

/// A whole file with its owner and mode.
package struct FileWrite: Hashable, Sendable, Codable {
  package var path: String
  package var content: TemplateText
  /// Four octal digits; behind a blank what chmod(1) changes of them, where the file's own may stay.
  package var mode: String
  package var owner: String
  package var group: String
  /// What stays as it is where a file has come to stand by the time; nil means nothing.
  package var keeping: [Part]?
  /// A shell command that must find the new file good before it stands there; `%s` is its path.
  package var validation: String?
  /// The mode of missing folders on the way, which get the file's owner; nil leaves it to `umask`.
  package var directoryMode: String?
  /// The umask for missing parent directories; nil means 022.
  package var umask: String?
  /// Whether the content is Base64 of what the file is to hold; nil means no.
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

/// A release artifact and where it goes.
package struct ArtifactInstall: Hashable, Sendable, Codable {
  package var artifact: ArtifactReference
  /// Lower-case hex; checked on the host before the rename.
  package var sha256: String
  package var path: String
  package var mode: String
  /// Where the file that stood there is kept; only saved plans of older releases ask for it.
  package var keepingPreviousAt: String?

  package init(
    artifact: ArtifactReference, sha256: String, path: String, mode: String = "0755",
    keepingPreviousAt: String? = nil
  ) {
    self.artifact = artifact
    self.sha256 = sha256
    self.path = path
    self.mode = mode
    self.keepingPreviousAt = keepingPreviousAt
  }
}

/// A file of this machine and where on the host it goes; only root may read it there.
package struct FileUpload: Hashable, Sendable, Codable {
  package var localPath: String
  package var path: String
  /// Lower-case hex.
  package var sha256: String

  package init(localPath: String, path: String, sha256: String) {
    self.localPath = localPath
    self.path = path
    self.sha256 = sha256
  }
}

/// A file of the host and where on this machine it goes; only its owner may read it here.
package struct FileDownload: Hashable, Sendable, Codable {
  /// POSIX sh that changes nothing and prints the file's path.
  package var script: String
  /// The file keeps its name in it.
  package var folder: String

  package init(script: String, folder: String) {
    self.script = script
    self.folder = folder
  }
}

/// A condition on a host and how long it may take to come true.
package struct Wait: Hashable, Sendable, Codable {
  /// In words: `master-2 is a voter`.
  package var condition: String
  /// POSIX sh; status 0 means it is so.
  package var script: String
  /// Seconds in all.
  package var timeout: Int
  /// Seconds between two askings.
  package var interval: Int
  /// The diagnosis to make when the time is up or a fatal cause shows, by its name in the catalogue.
  package var diagnosis: String?
  /// What the diagnosis is of, as the positional parameters of its script; nil when it needs none.
  package var subject: [String]?
  /// Whether it is asked over a connection of its own each time; nil means no.
  package var isOnNewConnection: Bool?
  /// True if the first checks follow each other quickly, and back off to `interval`.
  package var backsOff: Bool?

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
}

/// A local file made from what a host prints; the text never passes through plan or log.
package struct Fetch: Hashable, Sendable, Codable {
  /// What becomes of the local file.
  package enum Disposal: String, Hashable, Sendable, Codable {
    case replace
    /// Laid into an existing kubeconfig beside what it holds of other clusters.
    case mergeKubeconfig
  }

  package var script: String
  /// As the user wrote it; `~` is the home folder.
  package var localPath: String
  package var mode: String
  package var disposal: Disposal

  package init(
    script: String, localPath: String, mode: String = "0600", disposal: Disposal = .replace
  ) {
    self.script = script
    self.localPath = localPath
    self.mode = mode
    self.disposal = disposal
  }
}

/// How to find out why a wait did not come true: what to read on the host, and what its lines mean.
package struct TimeoutDiagnosis: Hashable, Sendable {
  /// A line that names a cause.
  package struct KnownError: Hashable, Sendable {
    /// Text that such a line contains.
    package var pattern: String
    package var cause: String
    package var remedy: String
    /// Whether waiting longer is in vain.
    package var isFatal: Bool

    package init(_ pattern: String, cause: String, remedy: String, fatal: Bool = false) {
      self.pattern = pattern
      self.cause = cause
      self.remedy = remedy
      isFatal = fatal
    }

    /// The placeholder in a remedy for the host on which the line was found.
    package static let host = HostName("HELIX_DIAGNOSED_HOST")

    /// Returns the remedy with the name of the host in its commands.
    package func remedy(on host: HostName) -> String {
      remedy.replacing(Self.host.rawValue, with: shellQuoted(host.rawValue))
    }

    /// Whether the remedy ends with a command to paste, which nothing may follow.
    package var endsWithCommand: Bool { remedy.contains(": helix-infra ") }
  }

  package var name: String
  /// POSIX sh that prints the evidence, newest line last.
  package var script: String
  /// Looked for in order; the first that matches the newest matching line wins.
  package var knownErrors: [KnownError]
  /// The start of a line that is reported at once, because it never occurs during a normal start.
  package var urgentPrefix: String?

  package init(
    name: String, script: String, knownErrors: [KnownError], urgentPrefix: String? = nil
  ) {
    self.urgentPrefix = urgentPrefix
    self.name = name
    self.script = script
    self.knownErrors = knownErrors
  }

  /// The script with what it is of as its positional parameters.
  package func script(of subject: [String]?) -> String {
    guard let subject, !subject.isEmpty else { return script }
    return "set -- \(subject.map(shellQuoted).joined(separator: " "))\n\(script)"
  }
}
