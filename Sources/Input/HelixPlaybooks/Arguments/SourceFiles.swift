internal import HelixInventory
internal import HelixModel
internal import HelixTemplates

/// Reads and caches the files and parsed templates that playbooks refer to.
final class SourceFiles {
  let reader: any SourceReader
  let indexed: SourceTexts
  private var templates: [ExactText: Template] = [:]

  init(_ reader: any SourceReader) {
    self.reader = reader
    indexed = SourceTexts(reader)
  }

  /// Returns a file's contents, or nil if it does not exist.
  func text(of path: String) throws(Diagnostic) -> String? { try indexed.file(at: path)?.text }

  /// Reads every file that Ansible might use with a playbook, so that a saved plan can detect changes to the files.
  func trackFiles(beside folder: String) {
    let folder = folder.isEmpty ? "." : folder
    let plays = names(in: folder).filter { $0.hasSuffix(".yaml") || $0.hasSuffix(".yml") }
      .map { "\(folder)/\($0)" }
    let names = ["files", "handlers", "library", "roles", "tasks", "templates", "vars"]
    let configured = (try? AnsibleConfiguration(reader).rolePaths) ?? []
    let others = (names.map { "\(folder)/\($0)" } + configured).flatMap {
      (try? reader.files(below: $0) { _, _ in true }) ?? []
    }
    // Read errors are reported later, if the file is used.
    for path in plays + others { _ = try? reader.bytes(of: path) }
  }

  /// Lists a directory for spelling suggestions; returns an empty list on error.
  func names(in folder: String) -> [String] {
    ((try? reader.names(in: folder.isEmpty ? "." : folder)) ?? []).filter { !$0.hasPrefix(".") }
  }

  func isFolder(_ path: String) throws(Diagnostic) -> Bool { try reader.names(in: path) != nil }

  /// Loads the source file or directory tree for `copy`, using Ansible's search path.
  func copySource(
    _ path: String, beside folder: String, at place: SourceLocation
  ) throws(Diagnostic) -> CopySource {
    guard !path.isEmpty else {
      throw Diagnostic("\"src\" must not be empty", remedy: "set a value", at: place)
    }
    do throws(Diagnostic) {
      for candidate in candidatePaths(path, in: "files", beside: folder) {
        if try isFolder(candidate) {
          // As in rsync, a trailing slash copies only the directory's contents.
          let name = path.hasSuffix("/") ? "" : "\(FilePath.name(of: candidate))/"
          do throws(Diagnostic) {
            return CopySource(
              items: try contents(of: candidate, as: name, at: place), isFolder: true)
          } catch {
            // Delegate the play on a read error, because Ansible can copy dangling and circular symlinks as links.
            throw error.delegated()
          }
        }
        guard let content = try content(of: candidate, at: place) else { continue }
        return CopySource(
          items: [.init(name: FilePath.name(of: candidate), content: content)], isFolder: false)
      }
    } catch {
      throw withDefaultLocation(error, place)
    }
    throw missingFileError(path, candidatePaths(path, in: "files", beside: folder), at: place)
  }

  private func contents(
    of folder: String, as name: String, at place: SourceLocation, depth: Int = 0
  ) throws(Diagnostic) -> [CopySource.Item] {
    guard depth < Self.maxDepth else {
      throw Diagnostic(
        "directories are nested too deeply",
        reason: "a symbolic link may point to one of its parent directories",
        remedy: "remove that link; at most \(Self.maxDepth) directory levels are copied")
    }
    var items: [CopySource.Item] = []
    // Omit the top directory. Ansible creates it only as a parent, and never changes it if it exists (`_walk_dirs`).
    if depth > 0 { items.append(.init(name: String(name.dropLast()), content: .folder)) }
    for entry in try reader.names(in: folder) ?? [] {
      let path = FilePath.joined(folder, entry)
      if try isFolder(path) {
        items += try contents(of: path, as: "\(name)\(entry)/", at: place, depth: depth + 1)
      } else if let content = try content(of: path, at: place) {
        items.append(.init(name: name + entry, content: content))
      }
    }
    return items
  }

  /// The maximum directory depth, which is the same as for group_vars.
  private static let maxDepth = 16

  private func content(
    of path: String, at place: SourceLocation
  ) throws(Diagnostic) -> CopySource.Content? {
    guard let bytes = try reader.bytes(of: path) else { return nil }
    guard let text = String(validating: bytes, as: UTF8.self) else { return .bytes(bytes) }
    guard !VaultedValues.isEncrypted(text) else { throw Self.vaultEncryptedError(path, at: place) }
    return .text(YAMLNode(.text(text), at: place))
  }

  private static func vaultEncryptedError(_ path: String, at place: SourceLocation) -> Diagnostic {
    Diagnostic("\(path) is encrypted with ansible-vault", at: place).delegated()
  }

  /// Loads and parses the source file for `template`.
  ///
  /// - Throws: all errors in the template.
  func template(
    _ path: String, beside folder: String, at place: SourceLocation
  ) throws(Diagnostics) -> Template {
    let file: SourceText
    do { file = try findFile(path, in: "templates", beside: folder, at: place) } catch {
      // If the file is readable but not valid UTF-8, delegate the play, because Ansible can render such templates.
      let isReadable = candidatePaths(path, in: "templates", beside: folder)
        .contains { (try? reader.bytes(of: $0)) != nil }
      throw Diagnostics(isReadable ? error.delegated() : error)
    }
    if let template = templates[ExactText(file.path)] { return template }
    guard !VaultedValues.isEncrypted(file.text) else {
      throw Diagnostics(Self.vaultEncryptedError(file.path, at: place))
    }
    let template = try Template(file: file)
    templates[ExactText(file.path)] = template
    return template
  }

  /// Finds a text file as Ansible does: first in `subfolder`, then in the playbook's directory.
  func findFile(
    _ path: String, in subfolder: String, beside folder: String, at place: SourceLocation
  ) throws(Diagnostic) -> SourceText {
    let candidates = candidatePaths(path, in: subfolder, beside: folder)
    for candidate in candidates {
      guard try !isFolder(candidate) else {
        throw Diagnostic(
          "\"\(candidate)\" is a directory", remedy: "specify a file in it", at: place)
      }
      do throws(Diagnostic) {
        if let file = try indexed.file(at: candidate) { return file }
      } catch {
        throw withDefaultLocation(error, place)
      }
    }
    throw missingFileError(path, candidates, at: place)
  }

  private func withDefaultLocation(_ error: Diagnostic, _ place: SourceLocation) -> Diagnostic {
    var error = error
    error.place = error.place ?? .source(place)
    return error
  }

  private func candidatePaths(
    _ path: String, in subfolder: String, beside folder: String
  ) -> [String] {
    let inSubfolder = FilePath.joined(folder, "\(subfolder)/\(path)")
    let beside = FilePath.joined(folder, path)
    var candidates = path.hasPrefix("/") ? [path] : [inSubfolder, beside]
    // If the path already starts with `playbook_dir`, which can be relative, also try the path unchanged.
    if !folder.isEmpty, path.hasPrefix("\(folder)/") { candidates.append(path) }
    return candidates
  }

  private func missingFileError(
    _ path: String, _ candidates: [String], at place: SourceLocation
  ) -> Diagnostic {
    let near = names(in: FilePath.folder(of: candidates[0]))
    return Diagnostic(
      "file \"\(path)\" does not exist",
      reason: "looked for " + candidates.joined(separator: " and "),
      remedy: correction(of: FilePath.name(of: path), among: near)
        ?? "create the file, or correct the path", at: place
    ).delegated(path.hasPrefix("~") || path.contains("$") ? .always : .never)
  }
}
