import Glibc
import HelixModel
import HelixSystem
import Synchronization

/// Reads SSH config files and the files that they include.
struct ConfigFileReader {
  /// The scope of a config file, which determines the base directory of relative `Include` paths.
  enum Owner: Hashable, Sendable { case user, system }

  /// The precondition for reading a config file.
  enum Requirement: Sendable {
    /// The file must exist, because the user specified it.
    case mustExist
    /// The file must not be writable by other users.
    ///
    /// This check applies to the user's default config file and to included files.
    case mustBeSafe
    case none
  }

  private(set) var problems: [Diagnostic] = []
  private let local: LocalUser
  private let owner: Owner
  private var fileCount: Int = 0
  /// Whether the limit on the depth or the number of included files was reached.
  ///
  /// Parsing then stops, so that an include loop is reported only once.
  private var hasReachedIncludeLimit = false

  init(local: LocalUser, owner: Owner) {
    self.local = local
    self.owner = owner
  }

  /// Parses a file, or records a problem and returns nil.
  ///
  /// If an optional file is missing, returns nil without recording a problem.
  mutating func read(
    _ path: String, _ requirement: Requirement, requestedAt source: SourceLocation? = nil,
    depth: Int = 0
  ) -> SSHConfigFile? {
    fileCount += 1
    guard depth <= 16, fileCount <= 10_000 else {
      hasReachedIncludeLimit = true
      problems.append(
        Diagnostic(
          depth > 16
            ? "\(path) is nested too deeply"
            : "the SSH configuration includes more than 10000 files",
          reason: depth > 16
            ? "ssh allows at most 16 levels of Include"
            : "a file counts each time that it is included",
          remedy: "check for a file that includes itself", at: source.map(Diagnostic.Place.source)))
      return nil
    }
    switch Result(catching: { () throws(SystemError) in
      try LocalFile.read(path, limit: 16 * 1024 * 1024)
    }) {
    case .success(let bytes?):
      if case .mustBeSafe = requirement, let problem = Self.permissionProblem(of: path) {
        problems.append(problem)
        return nil
      }
      return parse(bytes, path, depth)
    case .success(nil):
      if case .mustExist = requirement {
        reportUnreadable(path, "no such file or directory", source)
      }
      return nil
    case .failure(let failure):
      reportUnreadable(path, failure.reason, source)
      return nil
    }
  }

  private mutating func reportUnreadable(
    _ path: String, _ reason: String, _ source: SourceLocation?
  ) {
    problems.append(
      Diagnostic(
        "cannot read the SSH config file \(path)", reason: reason,
        remedy: "check that the file exists and is readable",
        at: source.map(Diagnostic.Place.source)
      ))
  }

  private mutating func parse(_ bytes: [UInt8], _ path: String, _ depth: Int) -> SSHConfigFile {
    var statements: [SSHConfigFile.Statement] = []
    var number = 0
    if bytes.byteOrderMarkLength > 0 {
      problems.append(
        Diagnostic(
          "\(path) starts with a byte-order mark",
          reason: "ssh reads the mark as part of the first keyword",
          remedy: "save the file as UTF-8 without a byte-order mark",
          at: SourceLocation(file: path, line: 1, column: 1)))
    }
    let bytes = bytes.dropFirst(bytes.byteOrderMarkLength)
    for line in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false) {
      number += 1
      guard let line = read(line, .line(number, file: path)) else { continue }
      do throws(Diagnostic) {
        if let statement = try parseStatement(line, depth) { statements.append(statement) }
      } catch {
        problems.append(error)
      }
      if hasReachedIncludeLimit { break }
    }
    return SSHConfigFile(statements: statements)
  }

  private mutating func read(_ line: some Collection<UInt8>, _ source: LineLocation) -> ConfigLine?
  {
    do throws(ConfigLine.Problem) {
      return try ConfigLine.read(line, at: source)
    } catch {
      problems.append(error.diagnostic)
      return nil
    }
  }

  private mutating func parseStatement(
    _ line: ConfigLine, _ depth: Int
  ) throws(Diagnostic) -> SSHConfigFile.Statement? {
    guard let keyword = ConfigKeyword.named(line.keyword.value) else {
      return .unknown(line.keyword)
    }
    switch keyword.kind {
    case .host: return .host(try patternArguments(line).map(\.value))
    case .match: return .match(try MatchRule(line))
    case .include:
      return .include(try patternArguments(line).flatMap { readIncludedFiles($0, depth) })
    default:
      return try SSHConfigSetting(keyword: keyword, line: line, origin: .file).effect()
        .map { .set($0) }
    }
  }

  private func patternArguments(_ line: ConfigLine) throws(Diagnostic) -> [Located<String>] {
    guard line.words.allSatisfy({ !$0.value.isEmpty }) else {
      throw Diagnostic(
        "\(line.keyword.value) has an empty name", reason: "OpenSSH also rejects this file",
        remedy: "remove the quotation marks", at: line.keyword.location)
    }
    return line.words
  }
}

// MARK: - Included files

extension ConfigFileReader {
  private mutating func readIncludedFiles(_ pattern: Located<String>, _ depth: Int)
    -> [SSHConfigFile]
  {
    guard owner == .user || !pattern.value.hasPrefix("~") else {
      problems.append(
        Diagnostic(
          "\"\(pattern.value)\" is relative to a home directory",
          reason: "ssh allows ~ in Include only in a user's config file",
          remedy: "use an absolute path", at: pattern.location))
      return []
    }
    var path = local.expand(pattern.value)
    if !path.hasPrefix("/") {
      path = (owner == .user ? "\(local.home)/.ssh/" : "/etc/ssh/") + path
    }
    var files: [SSHConfigFile] = []
    for path in Self.paths(matching: path) where !hasReachedIncludeLimit {
      let file = read(path, .mustBeSafe, requestedAt: pattern.location, depth: depth + 1)
      if let file { files.append(file) }
    }
    return files
  }

  /// Returns the sorted paths that match a glob pattern.
  private static func paths(matching pattern: String) -> [String] {
    var found = glob_t()
    defer { globfree(&found) }
    guard glob(pattern, 0, nil, &found) == 0 else { return [] }
    return (0..<Int(found.gl_pathc)).compactMap { index in
      found.gl_pathv[index].map { String(cString: $0) }
    }
  }
}

// MARK: - Permissions

extension ConfigFileReader {
  /// Returns an error if other users can write to the file.
  ///
  /// Write access would let them run commands as this user. As in Debian's OpenSSH, group write permission is allowed
  /// if the owner is the group's only member.
  private static func permissionProblem(of path: String) -> Diagnostic? {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    if status.st_uid != 0, status.st_uid != getuid() {
      return permissionError(
        of: path, "the owner is another user, so OpenSSH also rejects this file",
        remedy: "\(.shell("sudo chown \(getuid()) \(shellQuoted(path))"))")
    }
    let isOpen = status.st_mode & 0o002 != 0
    guard isOpen || status.st_mode & 0o020 != 0 && !isPrivateGroup(status.st_gid, to: status.st_uid)
    else { return nil }
    return permissionError(
      of: path, "other users could make ssh run any program, so OpenSSH also rejects this file",
      remedy: "\(.shell("chmod go-w \(shellQuoted(path))"))")
  }

  private static func permissionError(of path: String, _ reason: String, remedy: Remedy)
    -> Diagnostic
  {
    Diagnostic(
      "the SSH config file \(path) is writable by other users", reason: reason, remedy: remedy,
      at: SourceLocation(file: path, line: 1, column: 1))
  }

  private static func isPrivateGroup(_ group: gid_t, to owner: uid_t) -> Bool {
    var entry = Glibc.group()
    var found: UnsafeMutablePointer<Glibc.group>?
    var buffer = [CChar](repeating: 0, count: 64 * 1024)
    guard let user = UserEntry.of(owner), user.group == group,
      getgrgid_r(group, &entry, &buffer, buffer.count, &found) == 0, found != nil
    else { return false }
    var member = entry.gr_mem
    while let name = member?.pointee {
      if String(cString: name) != user.name { return false }
      member = member?.advanced(by: 1)
    }
    return true
  }
}

extension ConfigLine.Problem {
  /// The message for the user.
  fileprivate var diagnostic: Diagnostic {
    switch self {
    case .noValue(let keyword):
      Diagnostic(
        "\(keyword.value) has no value", reason: "an option needs a name and a value",
        remedy: "add a value, or remove the line", at: keyword.location)
    case .openQuote(let location):
      Diagnostic(
        "unclosed quotation mark", reason: "OpenSSH also rejects this file",
        remedy: "add the closing quotation mark", at: location)
    }
  }
}

/// A cache of parsed SSH config files, shared by all hosts.
final class ConfigFileCache: Sendable {
  private struct Key: Hashable {
    let local: LocalUser
    /// The file passed with `-F`, which replaces the default files.
    let overrideFile: String?
  }

  private let cache = Mutex<[Key: Result<[SSHConfigFile], Diagnostics>]>([:])

  /// Returns a user's config files in order of precedence.
  ///
  /// The first call blocks while it reads the files.
  ///
  /// - Throws: all errors in the files, including errors in the sections for other hosts.
  func read(
    for local: LocalUser, overrideFile file: Located<String>?
  ) throws(Diagnostics) -> [SSHConfigFile] {
    let key = Key(local: local, overrideFile: file?.value)
    if let known = cache.withLock({ $0[key] }) { return try known.get() }
    let result = Self.parse(local, file)
    cache.withLock { $0[key] = result }
    return try result.get()
  }

  private static func parse(
    _ local: LocalUser, _ overrideFile: Located<String>?
  ) -> Result<[SSHConfigFile], Diagnostics> {
    var user = ConfigFileReader(local: local, owner: .user)
    var system = ConfigFileReader(local: local, owner: .system)
    var files: [SSHConfigFile?] = []
    if let overrideFile {
      if overrideFile.value.lowercased() != "none" {
        files = [user.read(overrideFile.value, .mustExist, requestedAt: overrideFile.location)]
      }
    } else {
      files = [user.read(local.userConfig, .mustBeSafe)]
      if let path = local.systemConfig { files.append(system.read(path, .none)) }
    }
    let problems = user.problems + system.problems
    return problems.isEmpty ? .success(files.compactMap(\.self)) : .failure(Diagnostics(problems))
  }
}
