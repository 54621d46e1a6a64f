internal import HelixModel
import HelixSpec
internal import HelixYAML

/// Finds, parses and validates Kubernetes manifest files.
struct ManifestFiles {
  private static let extensions = [".yaml", ".yml", ".json"]

  private let reader: any SourceReader
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []
  /// The skipped or failed kustomizations in each group of the last `read`.
  private(set) var unbuilt: [[UnbuiltKustomization]] = []
  private let buildsKustomizations: Bool
  /// The output of kubectl for each kustomization.yaml of the current `read`.
  private var builds: [ExactText: Result<String, Diagnostic>] = [:]

  init(reader: any SourceReader, buildsKustomizations: Bool = false) {
    self.reader = reader
    self.buildsKustomizations = buildsKustomizations
  }

  /// The reason and fix to report for a directory without manifests.
  typealias EmptyFolderMessage = (reason: String, remedy: Remedy)

  private static let emptyMessage: EmptyFolderMessage = (
    "with no manifests, all previously applied objects would be deleted",
    "add *.yaml, *.yml or *.json files, or remove the directory from \"files\" in cluster.yaml"
  )

  /// Returns the objects for each group of paths, in file order.
  ///
  /// If several groups list the same file, the file belongs to the first group.
  mutating func read(
    _ groups: [[Located<String>]], emptyMessage: EmptyFolderMessage = Self.emptyMessage
  ) -> [[ManifestObject]] {
    let listed: [[Located<String>]] = list(groups, emptyMessage)
    if buildsKustomizations { buildKustomizations(among: listed.joined().map(\.value)) }
    var objects: [ManifestObject] = []
    var ends: [Int] = []
    unbuilt = []
    for files in listed {
      unbuilt.append([])
      for file in files {
        guard let source = readSource(file.value, at: file.location) else { continue }
        objects += source.documents.compactMap { object($0, in: source) }
      }
      ends.append(objects.count)
    }
    assignNamespaces(&objects)
    refuseDuplicates(objects)
    return zip([0] + ends, ends).map { Array(objects[$0..<$1]) }
  }
}

// MARK: - Files

extension ManifestFiles {
  /// The content of a file or a kustomization.
  private struct Source {
    var documents: [YAMLNode]
    var origin: SecretDocument.Origin
    /// Maps each ciphertext to its secret name.
    var secretNamesByCiphertext: [String: SecretName] = [:]
  }

  /// Returns the files of each group, each at the location of the path that lists it.
  private mutating func list(_ groups: [[Located<String>]], _ emptyMessage: EmptyFolderMessage)
    -> [[Located<String>]]
  {
    var seen: Set<ExactText> = []
    return groups.map { (paths: [Located<String>]) -> [Located<String>] in
      paths.flatMap { (path: Located<String>) -> [Located<String>] in
        files(below: path, emptyMessage).filter { seen.insert(ExactText($0)).inserted }
          .map { Located($0, at: path.location) }
      }
    }
  }

  private mutating func files(
    below path: Located<String>, _ emptyMessage: EmptyFolderMessage
  ) -> [String] {
    var name = path.value
    if name.contains("://") {
      reportError(
        "a manifest path cannot be a URL", "helix-infra reads only local files and directories",
        "download the file, or list the URL under resources in a kustomization.yaml", path.location)
      return []
    }
    while name.count > 1, name.hasSuffix("/") { name.removeLast() }
    do throws(Diagnostic) {
      let found = try reader.files(below: name) { name, isFolder in
        isFolder || Self.extensions.contains(where: name.hasSuffix)
      }
      guard let found else { return [name] }
      if found.isEmpty {
        reportError(
          "no manifests found in \(name)", emptyMessage.reason, emptyMessage.remedy, path.location)
      }
      let built = found.filter(isKustomization).map(Self.folder)
      return found.filter { file in
        let isInside = built.contains { file.hasPrefix($0) && Self.folder(of: file) != $0 }
        return !isInside && (isKustomization(file) || !built.contains(Self.folder(of: file)))
      }
    } catch {
      problems.append(error)
      return []
    }
  }

  /// Returns a file's directory, with a trailing slash.
  private static func folder(of file: String) -> String {
    String(file[..<(file.lastIndex(of: "/").map(file.index(after:)) ?? file.startIndex)])
  }

  private mutating func readSource(_ file: String, at place: SourceLocation) -> Source? {
    do {
      guard let text = try reader.text(of: file) else {
        reportError(
          "file or directory \(file) does not exist",
          "paths are relative to the parent of the inventory directory",
          "correct the path, or create the file", place)
        return nil
      }
      if isKustomization(file) { return try readKustomization(file) }
      if file.hasSuffix(".j2") { reportTemplate(text, file: file, at: place) }
      if let source = try parseEncryptedFile(text, file: file) { return source }
      let documents: [YAMLNode] = try parse(text, file: file)
      if documents.isEmpty { reportFileWithoutObjects(file, text) }
      return Source(documents: documents, origin: .plainFile)
    } catch {
      problems += Diagnostics(of: error, at: place).all
    }
    return nil
  }

  /// A file with only whitespace is what a failed generator leaves; comments or an empty list are usually intended.
  private mutating func reportFileWithoutObjects(_ file: String, _ text: String) {
    let isBlank: Bool = text.unicodeScalars.allSatisfy {
      $0.properties.isWhitespace || $0 == "\u{FEFF}"
    }
    let diagnostic = Diagnostic(
      isBlank ? "the manifest file is empty" : "the manifest file has no objects",
      reason: "any objects that it had before would be deleted",
      remedy: "restore its objects, or delete the file", at: SourceLocation(file: file),
      severity: isBlank ? .error : .warning)
    if isBlank { problems.append(diagnostic) } else { warnings.append(diagnostic) }
  }

  /// Warns that Jinja syntax is not rendered, or reports an error if the unrendered file is not valid YAML.
  private mutating func reportTemplate(_ text: String, file: String, at place: SourceLocation) {
    guard text.contains("{{") || text.contains("{%") else { return }
    let isYAML = (try? YAMLReader.readManifests(text, file: file)) != nil
    let diagnostic = Diagnostic(
      "the template \(file) is not rendered",
      reason: "manifests are applied as written, including {{ … }} and {% … %}",
      remedy: "replace the expressions with their values, and remove .j2 from the file name",
      at: place, severity: isYAML ? .warning : .error)
    if isYAML { warnings.append(diagnostic) } else { problems.append(diagnostic) }
  }

  /// Parses a SOPS-encrypted manifest file; returns nil if the file is not encrypted.
  private mutating func parseEncryptedFile(_ text: String, file: String) throws(Diagnostics)
    -> Source?
  {
    guard text.contains(EncryptedVariables.ciphertextPrefix) else { return nil }
    var found = EncryptedManifests()
    try found.add(text, file: file)
    guard found.documents.contains(where: EncryptedManifests.isEncrypted) else { return nil }
    warnings += found.warnings
    return Source(
      documents: found.documents.flatMap(items),
      origin: .encryptedFile, secretNamesByCiphertext: found.secretNamesByCiphertext)
  }

  private mutating func parse(_ text: String, file: String) throws(Diagnostics) -> [YAMLNode] {
    let (documents, found) = try YAMLReader.readManifests(text, file: file)
    warnings += found
    return documents.flatMap(items)
  }

  private func isKustomization(_ file: String) -> Bool {
    let name = file.split(separator: "/").last ?? ""
    return ["kustomization.yaml", "kustomization.yml"].contains(name)
  }

  private static func directory(ofKustomization file: String) -> String {
    let folder: String = Self.folder(of: file)
    return folder.isEmpty ? "." : String(folder.dropLast())
  }

  /// Builds all kustomizations with one request, so that the reader can run them in parallel.
  private mutating func buildKustomizations(among files: [String]) {
    let found: [String] = files.filter(isKustomization)
    let outputs: [Result<String, Diagnostic>] = reader.kustomizeOutputs(
      found.map(Self.directory(ofKustomization:)))
    builds = Dictionary(uniqueKeysWithValues: zip(found.map { ExactText($0) }, outputs))
  }

  /// Parses the build of a kustomization; source locations refer to kubectl's output.
  private mutating func readKustomization(_ file: String) throws -> Source? {
    let folder: String = Self.directory(ofKustomization: file)
    guard let build = builds[ExactText(file)] else {
      addUnbuilt(folder, error: nil)
      return nil
    }
    let text: String
    do throws(Diagnostic) {
      text = try build.get()
    } catch {
      var placed = error
      placed.place = .source(SourceLocation(file: file))
      addUnbuilt(folder, error: placed)
      return nil
    }
    let objects = try parse(text, file: "kubectl kustomize \(folder)")
    let variables: [Diagnostic] = objects.flatMap(FluxVariables.problems)
    problems += variables.filter { $0.severity == .error }
    warnings += variables.filter { $0.severity != .error }
    var sources = EncryptedManifests()
    if objects.contains(where: EncryptedManifests.containsCiphertext) {
      try sources.add(kustomization: folder, reader: reader)
    }
    return Source(
      documents: objects, origin: .kustomization,
      secretNamesByCiphertext: sources.secretNamesByCiphertext)
  }

  private mutating func addUnbuilt(_ directory: String, error: Diagnostic?) {
    var sources = EncryptedManifests()
    // Ignore invalid files, because the build reports them.
    try? sources.add(kustomization: directory, reader: reader)
    unbuilt[unbuilt.count - 1].append(
      UnbuiltKustomization(directory: directory, error: error, secrets: sources.secretValueNames))
  }

  /// Returns the items of a Kubernetes list, or the document itself if it is not a list.
  private func items(of document: YAMLNode) -> [YAMLNode] {
    guard let mapping = document.mapping, mapping["kind"]?.text?.hasSuffix("List") == true,
      mapping["apiVersion"] != nil, let items = mapping["items"]?.list
    else { return [document] }
    return items
  }
}

// MARK: - Objects

extension ManifestFiles {
  private mutating func object(_ document: YAMLNode, in source: Source) -> ManifestObject? {
    guard let top = Fields(document) else {
      reportError(
        "this YAML document is not a Kubernetes object",
        "expected a mapping, but found \(document.value.typeName)",
        "use a mapping with apiVersion, kind and metadata", document.location)
      return nil
    }
    let secret = SecretDocument(
      top: top, origin: source.origin, secretNamesByCiphertext: source.secretNamesByCiphertext)
    let isEncrypted = source.origin == .encryptedFile || EncryptedManifests.isEncrypted(document)
    do throws(Diagnostic) {
      if isEncrypted { try secret.requireReadableMetadata() }
      guard let object = self.object(top) else { return nil }
      let hasValues = SecretDocument.valueFields.contains { top[$0] != nil }
      if hasValues || object.group.isEmpty && resemblesSecretKind(object.kind) {
        try refuseMistypedKind(of: object)
      }
      // Treat the object as a Secret even if its apiVersion is mistyped, so that its values stay out of the plan.
      if object.isSecret || object.kind == "Secret" && hasValues {
        return try attachingSecret(secret, to: object)
      }
      return isEncrypted ? try withoutSOPSBlock(object) : object
    } catch {
      problems.append(error)
      return nil
    }
  }

  /// Refuses an object with `data` or `stringData` that is probably meant to be a Secret, whose values a plan would show.
  private func refuseMistypedKind(of object: ManifestObject) throws(Diagnostic) {
    guard object.kind != "Secret", object.kind != "ConfigMap" || object.body["stringData"] != nil,
      object.group.isEmpty || resemblesSecretKind(object.kind)
    else { return }
    throw Diagnostic(
      "an object of kind \"\(object.kind)\" cannot have \(object.body["stringData"] == nil ? "data" : "stringData")",
      reason:
        "only a Secret has stringData, a Secret or a ConfigMap has data, and kinds are case-sensitive",
      remedy: "write kind: Secret for secret values, or kind: ConfigMap with data for others",
      at: object.body["kind"]?.location ?? object.location)
  }

  private mutating func object(_ top: Fields) -> ManifestObject? {
    let version = requiredString("apiVersion", of: top, "v1", at: top.location)
    let kind = requiredString("kind", of: top, "ConfigMap", at: top.location)
    guard let version, let kind, let name = name(of: top) else { return nil }
    checkMetadata(top.fields("metadata"))
    return ManifestObject(
      apiVersion: version.value, kind: kind.value,
      namespace: top.fields("metadata")?.text("namespace")?.value, name: name.value,
      body: top.mapping, location: name.location)
  }

  private mutating func requiredString(
    _ key: String, of fields: Fields, _ example: String, at place: SourceLocation
  ) -> Located<String>? {
    if let node = fields.mapping[key], let text = node.text, !text.isEmpty {
      return Located(text, at: node.location)
    }
    reportError(
      "the Kubernetes object has no valid \(key)", nil,
      "set \(key), for example \(key): \(example)",
      fields.mapping[key]?.location ?? place)
    return nil
  }

  private mutating func name(of top: Fields) -> Located<String>? {
    guard let metadata = top.fields("metadata") else {
      reportError(
        "the Kubernetes object has no valid name", "metadata is missing or is not a mapping",
        "add metadata: { name: … }", top.mapping["metadata"]?.location ?? top.location)
      return nil
    }
    if let node = metadata.mapping["name"], let name = node.text, !name.isEmpty {
      return Located(name, at: node.location)
    }
    if let generated = metadata.mapping.entry("generateName") {
      reportError(
        "metadata.generateName is not supported",
        "every apply would create another object", "set metadata.name instead",
        generated.keyLocation)
    } else {
      reportError(
        "the Kubernetes object has no valid name",
        metadata.mapping["name"].map {
          "metadata.name must be a non-empty string, but is \($0.value.typeName)"
        },
        metadata.mapping["name"]?.sourceText == nil
          ? "set metadata.name" : "put the value in quotes",
        metadata.mapping["name"]?.location ?? metadata.location)
    }
    return nil
  }

  /// Moves the content of a Secret from the object's `body` property to its `secret` property.
  private mutating func attachingSecret(
    _ document: SecretDocument, to object: ManifestObject
  ) throws(Diagnostic) -> ManifestObject {
    try document.requireKnownFields()
    var secret = try document.manifest()
    warnings += document.warnings
    secret.isImmutable = document.top.bool("immutable") ?? false
    secret.annotations = secret.annotations.filter { !ManifestOptions.annotations.contains($0.key) }
    var object = object
    object.secret = secret
    object.body = Mapping(object.body.entries.filter { $0.key == "metadata" })
    return object
  }

  /// Removes the SOPS metadata from an unencrypted object stored in the same file as an encrypted Secret.
  private func withoutSOPSBlock(_ object: ManifestObject) throws(Diagnostic) -> ManifestObject {
    var object = object
    object.body = Mapping(object.body.entries.filter { $0.key != "sops" })
    guard object.body.entries.map(\.value).contains(where: EncryptedManifests.containsCiphertext)
    else { return object }
    throw Diagnostic(
      "this object is encrypted with SOPS", reason: "helix-infra decrypts only Secrets",
      remedy: "move the \(object.kind) to an unencrypted file, and keep its secret values in a"
        + " Secret; to open the file: \(.edit(object.location.file))",
      at: object.body["kind"]?.location ?? object.location)
  }

  private mutating func checkMetadata(_ metadata: Fields?) {
    guard let metadata else { return }
    if let namespace = metadata.mapping["namespace"], namespace.text == nil {
      reportError(
        "metadata.namespace must be a string, but is \(namespace.value.typeName)", nil,
        "set it to the name of a namespace, or remove the key", namespace.location)
    }
    for part in ["labels", "annotations"] {
      for entry in metadata.mappingOrEmpty(part).entries {
        if entry.value.text == nil {
          reportError(
            "\"\(entry.key)\" must be a string, but is \(entry.value.value.typeName)",
            "Kubernetes accepts only string values in \(part)", "put the value in quotes",
            entry.value.location)
        } else if part == "annotations", entry.key.hasPrefix(ManifestOptions.prefix),
          let problem = ManifestOptions.problem(entry)
        {
          problems.append(problem)
        }
      }
    }
  }
}

// MARK: - Namespaces and duplicates

extension ManifestFiles {
  /// Sets the default namespace on namespaced objects, and clears the namespace of cluster-scoped objects.
  private mutating func assignNamespaces(_ objects: inout [ManifestObject]) {
    let added = Dictionary(
      objects.compactMap(Self.definedKindAndScope), uniquingKeysWith: { first, _ in first })
    for position in objects.indices {
      let object = objects[position]
      let known = KindScope.of(group: object.group, kind: object.kind)
      let scope = known == .unknown ? added["\(object.group)/\(object.kind)"] ?? known : known
      switch scope {
      case .unknown: break
      case .namespaced: objects[position].namespace = object.namespace ?? "default"
      case .cluster:
        // Drop the namespace, as the API server does (`BeforeCreate` in kubernetes/kubernetes).
        guard object.namespace != nil, var metadata = object.body.entry("metadata"),
          let entries = metadata.value.mapping?.entries
        else { break }
        metadata.value.value = .mapping(Mapping(entries.filter { $0.key != "namespace" }))
        objects[position].body.set(metadata)
        objects[position].namespace = nil
      }
    }
  }

  /// Returns the kind that a CustomResourceDefinition defines, and its scope.
  private static func definedKindAndScope(_ object: ManifestObject) -> (String, KindScope)? {
    guard let names = object.definedKind, let scope = Fields(object.body["spec"])?.text("scope")
    else {
      return nil
    }
    return ("\(names.group)/\(names.kind)", scope.value == "Cluster" ? .cluster : .namespaced)
  }

  private mutating func refuseDuplicates(_ objects: [ManifestObject]) {
    var first: [String: SourceLocation] = [:]
    for object in objects {
      let identity = [object.group, object.kind, object.namespace ?? "", object.name]
      if let place = first.updateValue(object.location, forKey: identity.joined(separator: "/")) {
        let namespace = object.namespace.map { "\($0)/" } ?? ""
        reportError(
          "\(object.kind) \(namespace)\(object.name) is declared twice",
          "it is also declared at \(place), and the two would overwrite each other",
          "remove one of them",
          object.location)
      }
    }
  }

  private mutating func reportError(
    _ summary: String, _ reason: String?, _ remedy: Remedy, _ place: SourceLocation
  ) {
    problems.append(Diagnostic(summary, reason: reason, remedy: remedy, at: place))
  }
}
