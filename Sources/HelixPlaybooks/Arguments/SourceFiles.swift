internal import HelixInventory
internal import HelixModel
internal import HelixTemplates

/// The files that playbooks name; each is read, and each template taken apart, once.
final class SourceFiles {
  let reader: any SourceReader
  private var texts: [ExactText: String] = [:]
  private var templates: [ExactText: Template] = [:]

  init(_ reader: any SourceReader) { self.reader = reader }

  /// A file's text; nil when there is no such file.
  func text(of path: String) throws(Diagnostic) -> String? {
    if let text = texts[ExactText(path)] { return text }
    let text = try reader.text(of: path)
    texts[ExactText(path)] = text
    return text
  }

  /// Reads what Ansible may find beside a playbook, so that a saved plan notices when it changes.
  func noteFiles(beside folder: String) {
    let folder = folder.isEmpty ? "." : folder
    let plays = names(in: folder).filter { $0.hasSuffix(".yaml") || $0.hasSuffix(".yml") }
      .map { "\(folder)/\($0)" }
    let names = ["files", "handlers", "library", "roles", "tasks", "templates", "vars"]
    let configured = (try? AnsibleConfiguration(reader).rolePaths) ?? []
    let others = (names.map { "\(folder)/\($0)" } + configured).flatMap {
      (try? reader.files(below: $0) { _, _ in true }) ?? []
    }
    // What cannot be read is told by whoever needs it.
    for path in plays + others { _ = try? reader.bytes(of: path) }
  }

  /// The names in a folder, for guessing what was meant; none when it cannot be read.
  func names(in folder: String) -> [String] {
    ((try? reader.names(in: folder.isEmpty ? "." : folder)) ?? []).filter { !$0.hasPrefix(".") }
  }

  /// Whether a folder has that name.
  func isFolder(_ path: String) throws(Diagnostic) -> Bool { try reader.names(in: path) != nil }

  /// A file for `copy`, or a folder with all that is in it, looked for where Ansible does.
  func copied(
    _ path: String, beside folder: String, at place: SourceLocation
  ) throws(Diagnostic) -> CopySource {
    guard !path.isEmpty else {
      throw Diagnostic("\"src\" must not be empty", remedy: "set a value", at: place)
    }
    do throws(Diagnostic) {
      for candidate in candidates(path, in: "files", beside: folder) {
        if try isFolder(candidate) {
          // As with rsync: a slash at the end means what is in the folder, without it.
          let name = path.hasSuffix("/") ? "" : "\(FilePath.name(of: candidate))/"
          do throws(Diagnostic) {
            return CopySource(
              items: try contents(of: candidate, as: name, at: place), isFolder: true)
          } catch {
            // Ansible copies dangling and circular symlinks as symlinks.
            throw error.delegated()
          }
        }
        guard let content = try content(of: candidate, at: place) else { continue }
        return CopySource(
          items: [.init(name: FilePath.name(of: candidate), content: content)], isFolder: false)
      }
    } catch {
      throw placed(error, place)
    }
    throw missing(path, candidates(path, in: "files", beside: folder), at: place)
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
    // Ansible creates the top directory only as a parent, and leaves an existing one unchanged (`_walk_dirs`).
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

  /// Folders in each other, as for group_vars.
  private static let maxDepth = 16

  private func content(
    of path: String, at place: SourceLocation
  ) throws(Diagnostic) -> CopySource.Content? {
    guard let bytes = try reader.bytes(of: path) else { return nil }
    guard let text = String(validating: bytes, as: UTF8.self) else { return .bytes(bytes) }
    guard !VaultedValues.isEncrypted(text) else { throw Self.vaulted(path, at: place) }
    return .text(YAMLNode(.text(text), at: place))
  }

  private static func vaulted(_ path: String, at place: SourceLocation) -> Diagnostic {
    Diagnostic("\(path) is encrypted with ansible-vault", at: place).delegated()
  }

  /// A file for `template`, taken apart.
  ///
  /// - Throws: all its mistakes.
  func template(
    _ path: String, beside folder: String, at place: SourceLocation
  ) throws(Diagnostics) -> Template {
    let file: (path: String, text: String)
    do { file = try found(path, in: "templates", beside: folder, at: place) } catch {
      // Ansible also renders templates that are not valid UTF-8.
      let isReadable = candidates(path, in: "templates", beside: folder)
        .contains { (try? reader.bytes(of: $0)) != nil }
      throw Diagnostics(isReadable ? error.delegated() : error)
    }
    if let template = templates[ExactText(file.path)] { return template }
    guard !VaultedValues.isEncrypted(file.text) else {
      throw Diagnostics(Self.vaulted(file.path, at: place))
    }
    let template = try Template(file.text, origin: .file(file.path))
    templates[ExactText(file.path)] = template
    return template
  }

  /// A file of text, looked for where Ansible does: in a folder for its kind, and beside the playbook.
  func found(
    _ path: String, in subfolder: String, beside folder: String, at place: SourceLocation
  ) throws(Diagnostic) -> (path: String, text: String) {
    let candidates = candidates(path, in: subfolder, beside: folder)
    for candidate in candidates {
      guard try !isFolder(candidate) else {
        throw Diagnostic(
          "\"\(candidate)\" is a directory", remedy: "specify a file in it", at: place)
      }
      do throws(Diagnostic) {
        if let text = try text(of: candidate) { return (candidate, text) }
      } catch {
        throw placed(error, place)
      }
    }
    throw missing(path, candidates, at: place)
  }

  private func placed(_ error: Diagnostic, _ place: SourceLocation) -> Diagnostic {
    var error = error
    error.place = error.place ?? .source(place)
    return error
  }

  private func candidates(
    _ path: String, in subfolder: String, beside folder: String
  ) -> [String] {
    let inSubfolder = FilePath.joined(folder, "\(subfolder)/\(path)")
    let beside = FilePath.joined(folder, path)
    var candidates = path.hasPrefix("/") ? [path] : [inSubfolder, beside]
    // `playbook_dir` is as it was written, so it may be relative itself.
    if !folder.isEmpty, path.hasPrefix("\(folder)/") { candidates.append(path) }
    return candidates
  }

  private func missing(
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
