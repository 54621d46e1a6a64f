package import HelixModel

/// Reads YAML as Ansible does, and records the source location of every key and value.
///
/// - Scalars follow YAML 1.1 (see `PlainScalar`). A plain scalar that resolves to a number, boolean or null keeps its
///   source text in `YAMLNode.sourceText`, so that `mode: 0644` and `version: 1.30` can be recovered.
/// - Anchors, aliases and merge keys are resolved; an aliased value has the location of its anchor.
/// - A duplicate key is an error that reports both lines.
/// - Keys are always strings.
/// - Unquoted timestamps become strings in Python's format, or stay unchanged with `keepingTimes`.
package enum YAMLReader {
  /// Returns the documents in order; the result is empty for empty input.
  package static func read(
    _ text: String, file: String, keepingTimes: Bool = false, onlyFirst: Bool = false
  ) throws(Diagnostics) -> [YAMLNode] {
    try convert(
      text, file: file, keepingTimes ? .ansibleKeepingTimes : .ansible, onlyFirst: onlyFirst
    ).documents
  }

  /// Whether a manifest comes from a plain or an encrypted file.
  package enum ManifestSource: Sendable {
    case plain
    /// The manifest comes from `sops decrypt`, which quotes ambiguous keys such as `on`.
    ///
    /// kubectl therefore reads these keys as strings, not as Booleans or numbers.
    case encrypted
  }

  /// Reads Kubernetes manifests as kubectl does (see `KubectlScalar`).
  ///
  /// Empty documents are omitted, except in encrypted files, whose values are addressed by document number.
  package static func readManifests(
    _ text: String, file: String, source: ManifestSource = .plain
  ) throws(Diagnostics) -> (documents: [YAMLNode], warnings: [Diagnostic]) {
    // Add a final newline as kubectl does, because it affects a trailing block scalar (k8s.io/apimachinery,
    // `LineReader`).
    let (documents, warnings) = try convert(
      text.hasSuffix("\n") ? text : text + "\n", file: file, .kubectl(source))
    return (documents.filter { source == .encrypted || $0.value != .null }, warnings)
  }

  private static func convert(
    _ text: String, file: String, _ dialect: NodeConverter.Dialect, onlyFirst: Bool = false
  ) throws(Diagnostics) -> (documents: [YAMLNode], warnings: [Diagnostic]) {
    let bytes = Array(text.withoutByteOrderMark.utf8)
    let parsed: (tree: TextTree, padded: [UInt8])
    var isJSON = false
    // Try JSON first, because it allows surrogate pairs and characters that YAML rejects or reads as line breaks.
    if case .kubectl = dialect, bytes.first(where: { $0 > 0x20 }) == UInt8(ascii: "{"),
      let json = try? TextTree.parseJSON(bytes)
    {
      parsed = json
      isJSON = true
    } else {
      do throws(ParseError) {
        parsed = try YAMLParser.parse(bytes, memory: .max, onlyFirst: onlyFirst)
      } catch {
        throw Diagnostics(SyntaxProblem(bytes, file: file).diagnostic(for: error))
      }
    }
    var converter = NodeConverter(
      parsed.tree, text: parsed.padded, bytes: bytes, file: file, dialect: dialect, isJSON: isJSON)
    let documents = parsed.tree.documents.map { converter.convert($0.root) }
    guard converter.problems.isEmpty else { throw Diagnostics(converter.problems) }
    return (documents, converter.warnings)
  }

  /// Parses JSON, falling back to YAML for Python's extensions such as `NaN`.
  package static func readJSON(_ text: String, file: String) throws(Diagnostics) -> YAMLNode {
    let bytes = Array(text.utf8)
    guard let (tree, padded) = try? TextTree.parseJSON(bytes) else {
      return try read(text, file: file).first
        ?? YAMLNode(.null, at: SourceLocation(file: file))
    }
    var converter = NodeConverter(
      tree, text: padded, bytes: bytes, file: file, dialect: .ansibleKeepingTimes, isJSON: true)
    let document = converter.convert(0)
    guard converter.problems.isEmpty else { throw Diagnostics(converter.problems) }
    return document
  }

  /// Parses a single document; returns nil if the input is empty or null.
  package static func readOne(
    _ text: String, file: String
  ) throws(Diagnostics) -> YAMLNode? {
    let documents = try read(text, file: file)
    if documents.count > 1 {
      throw Diagnostics(
        Diagnostic(
          "this file contains more than one YAML document",
          reason: "only the first document would be used",
          remedy: "remove the \"---\" between them, or split the file",
          at: documents[1].location))
    }
    guard let document = documents.first, document.value != .null else { return nil }
    return document
  }
}
