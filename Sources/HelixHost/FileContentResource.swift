package import HelixModel
package import HelixPlan
package import HelixSpec

/// A file with exactly this content, owner and mode (`ansible.builtin.copy`).
package struct FileContentResource: TaskResource {
  package static let module = ModuleSpec(
    names: ["ansible.builtin.copy", "copy"],
    parameters: [
      .init("src", .sourceFile(rendered: false)),
      .init("content", .textOrJSON, mayHoldSecrets: true),
    ] + parameters, remark: "`src` or `content`; `src` may be a folder, and files of any type")

  /// The parameters of a file, wherever its text comes from.
  fileprivate static let parameters: [ModuleSpec.Parameter] = [
    .init("dest", .path, required: true),
    .init("owner"), .init("group"), .init("mode", .mode),
    .init("directory_mode", .mode), .init("force", .bool), .init("validate"),
  ]

  /// Nobody but its owner reads a secret, unless the task says so.
  private static let secretMode = "0600"

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName
  private let path: String
  private let content: TemplateText
  /// What the content stands for, when it is no text.
  private let bytes: [UInt8]?
  private let attributes: FileAttributes
  /// Whether a file that is there already stays as it is.
  private let keepsExisting: Bool
  private let validation: String?
  /// The mode of missing directories on the way, which then get the file's owner as well.
  private let directoryMode: String?

  package init(_ call: TaskCall) throws(Diagnostics) {
    let arguments = Arguments(call)
    host = call.host
    path = try arguments.path("dest")
    attributes = try FileAttributes(arguments)
    keepsExisting = arguments.bool("force") == false
    validation = arguments.text("validate")
    directoryMode = try arguments.permissions("directory_mode")?.applied(to: nil, isDirectory: true)
    address = ResourceAddress(host: host, kind: "file", name: path)
    location = call.location
    guard arguments.text("dest")?.hasSuffix("/") != true else {
      throw arguments.mistake(
        in: "dest", "\"\(arguments.text("dest") ?? "")\" names a folder",
        reason: "a plan must know the file it writes", remedy: "write the file's whole path")
    }
    bytes = call.bytes
    let encoded = bytes.map { TemplateText(Base64.encode($0)) }
    guard let text = encoded ?? arguments.written("content") else {
      throw Diagnostics(
        Diagnostic(
          "the task does not say what \(path) should hold",
          remedy: call.module.hasSuffix("template") ? "add src" : "add src or content",
          at: call.location))
    }
    content = text
    guard let validation else { return }
    // The path of the new file is put in as it is, whether or not the task quotes it.
    let isSound = validation.split(separator: "%s", omittingEmptySubsequences: false).count == 2
    guard isSound, isPlain(path, and: "/._-+@:") else {
      throw arguments.mistake(
        in: "validate", "validate must name the new file once, as %s",
        reason: "and \(path) must be a path without blanks and signs that a shell reads",
        remedy: "for example: validate: visudo -cf %s", delegation: isSound ? .always : .never)
    }
  }

  /// Of a file with secrets in it nothing is asked that would tell them.
  private var fact: Fact<FileState> {
    content.holdsSecret ? .sealedFile(path) : .file(path)
  }

  package var requiredFacts: [FactQuery] { [FactQuery(fact, on: host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    var seen = try facts.read(fact, on: host)
    // What may bring it although nobody sees it now.
    var provider = seen.type == .nothing ? facts.newPackage(for: path, on: host) : nil
    if let link = facts.newLink(above: path, on: host) { (seen, provider) = (.nothing, link) }
    guard !keepsExisting || seen.type == .nothing else {
      return .unchanged(reason: "there is one already, and force is false")
    }
    // A link holds nothing, and what it leads to stays.
    let link = seen.type == .link ? seen.target : nil
    if link != nil { seen = .nothing }
    guard seen.type == .file || seen.type == .nothing else { return .refused(inTheWay(seen)) }
    let fields =
      try contentDifference(from: seen, facts.fingerprints)
      + attributes.differences(from: seen, base: newMode)
      + unasked(seen)
    guard !fields.isEmpty else {
      return .unchanged(reason: "content, mode and owner already match")
    }
    return ConnectionGuard.change(
      of: path,
      ResourceChange(
        link != nil ? .replace : seen.type == .nothing ? .create : .update,
        fields: (link.map { [FieldChange("link", before: $0, after: "a file")] } ?? []) + fields,
        reason: link != nil ? "there is a link" : reason(seen, provider),
        steps: [
          step("write", title, on: host, [.write(write(over: seen, mayBeThere: provider != nil))])
        ]))
  }

  private func inTheWay(_ seen: FileState) -> Diagnostic {
    Diagnostic(
      "\(path) is \(seen.type.description), not a file",
      reason: "replacing it by a file could lose what it holds",
      remedy: seen.type == .directory
        ? "write \(path)/ to put the file into it, or name another path" : "name another path",
      at: .resource(address))
  }

  private var title: String {
    "write \(path)" + (validation.map { ", if it passes: \($0)" } ?? "")
  }

  private func reason(_ seen: FileState, _ provider: ResourceAddress?) -> String {
    guard seen.type == .nothing else { return "it differs" }
    let kept = keeping(mayBeThere: provider != nil)
    guard let provider, !kept.isEmpty else { return "there is no such file" }
    let words = kept.map(\.rawValue).joined(separator: ", ")
    return "there is no such file; of one that \(provider.onHost) brings, these stay: \(words)"
  }

  /// What nobody says of a new file: a package that is installed first may bring one with a mode and owner
  /// of its own, and a directory gives its group where it has the set-group-ID bit.
  private func keeping(mayBeThere: Bool) -> [FileWrite.Part] {
    guard !keepsExisting else { return [.content] }
    var parts: [FileWrite.Part] = []
    // Of a secret the plan promises who can read it.
    let isSaid = attributes.permissions.map { $0.symbols == nil } ?? content.holdsSecret
    if mayBeThere, !isSaid { parts.append(.mode) }
    if mayBeThere, attributes.owner == nil { parts.append(.owner) }
    if attributes.group == nil { parts.append(.group) }
    return parts
  }

  /// The mode of a new file with secrets in it, where the task does not say one.
  private func unasked(_ seen: FileState) -> [FieldChange] {
    guard content.holdsSecret, seen.type == .nothing, attributes.permissions == nil else {
      return []
    }
    return [FieldChange("mode", after: Self.secretMode)]
  }

  private func contentDifference(
    from seen: FileState, _ fingerprints: any Fingerprinter
  ) throws(Diagnostic) -> [FieldChange] {
    if let bytes {
      let sum = fingerprints.digest(of: bytes)
      return seen.sha256 == sum ? [] : [FieldChange("sha256", before: seen.sha256, after: sum)]
    }
    guard let text = content.plain else {
      return try secretDifference(from: seen, fingerprints)
    }
    return plainDifference(from: seen, to: text, sum: fingerprints.digest(of: text))
  }

  /// Secrets by their names, and of what stands on the host nothing but that it is another text.
  private func secretDifference(
    from seen: FileState, _ fingerprints: any Fingerprinter
  ) throws(Diagnostic) -> [FieldChange] {
    let wanted = try fingerprints.fingerprint(of: content)
    guard seen.type == .nothing || seen.fingerprint != wanted else { return [] }
    let shown = content.shown
    guard shown.utf8.count <= FileState.mostShownBytes else {
      return [FieldChange("fingerprint", before: seen.fingerprint, after: wanted)]
    }
    let before = seen.type == .nothing ? "" : "‹other content, which stays on the host›\n"
    return [FieldChange("content", diff: unifiedDiff(from: before, to: shown))]
  }

  /// Line by line where both sides are short text, else by checksum.
  private func plainDifference(
    from seen: FileState, to content: String, sum: String
  ) -> [FieldChange] {
    guard seen.sha256 != sum else { return [] }
    guard seen.type != .nothing || !content.isEmpty else {
      return [FieldChange("content", after: "empty")]
    }
    let isShort = content.utf8.count <= FileState.mostShownBytes
    if isShort, let before = seen.type == .nothing ? "" : seen.content {
      return [FieldChange("content", diff: unifiedDiff(from: before, to: content))]
    }
    return [FieldChange("sha256", before: seen.sha256, after: sum)]
  }

  /// The mode of a new file that nobody says, or that the task's symbols change.
  private var newMode: String { content.holdsSecret ? Self.secretMode : "0644" }

  private func mode(over seen: FileState, mayBeThere: Bool) -> String {
    // The symbols change the mode of whatever file is there by then.
    if mayBeThere, let symbols = attributes.permissions?.symbols { return "\(newMode) \(symbols)" }
    return attributes.mode(of: seen, base: newMode) ?? seen.mode ?? newMode
  }

  private func write(over seen: FileState, mayBeThere: Bool) -> FileWrite {
    FileWrite(
      path: path, content: content,
      mode: mode(over: seen, mayBeThere: mayBeThere),
      owner: attributes.owner ?? seen.owner?.name ?? "root",
      group: attributes.group ?? seen.group?.name ?? "root",
      keeping: seen.type == .nothing ? keeping(mayBeThere: mayBeThere) : [],
      validation: validation, folderMode: directoryMode, isEncoded: bytes != nil)
  }
}

/// A file made from a template (`ansible.builtin.template`); the playbook parser has filled it in.
package struct TemplateFileResource: TaskResource {
  package static let module = ModuleSpec(
    names: ["ansible.builtin.template", "template"],
    parameters: [.init("src", .sourceFile(rendered: true), required: true)]
      + FileContentResource.parameters)

  private let file: FileContentResource

  package init(_ call: TaskCall) throws(Diagnostics) { file = try FileContentResource(call) }

  package var address: ResourceAddress { file.address }
  package var location: SourceLocation? { file.location }
  package var requiredFacts: [FactQuery] { file.requiredFacts }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    try file.compare(&facts)
  }
}
