package import HelixApp
package import HelixModel
import HelixRun
import HelixSystem

/// The contents of a support bundle before redaction.
package struct SupportBundle {
  /// The text of each file by its path in the archive.
  var files: [String: String] = [:]
  /// The credentials found on each host.
  ///
  /// These credentials are redacted from all files in the bundle.
  var credentials: [HostName: [SecretValue]] = [:]
  /// The hosts and files that could not be collected.
  package private(set) var missingParts: [(part: String, reason: Diagnostic)] = []

  /// Returns the archive path of a host's file, escaping `%` and `/` in the host name.
  static func file(_ directory: String, _ host: HostName, _ suffix: String) -> String {
    let name = host.rawValue.replacing("%", with: "%25").replacing("/", with: "%2F")
    return "\(directory)/\(name).\(suffix)"
  }

  /// Collects a part, or records why it is missing.
  mutating func collectPart(_ part: String, _ collect: (inout SupportBundle) throws -> Void) {
    do {
      try collect(&self)
    } catch {
      missingParts.append((part, error as? Diagnostic ?? Diagnostic("\(error)")))
    }
  }

  mutating func add(json document: some Encodable, as file: String) throws {
    files[file] = String(decoding: try document.jsonDocument(), as: UTF8.self)
  }

  /// Adds the newest run record that does not name another cluster.
  package mutating func addLastRun(of cluster: String?) {
    let last = RunHistory.list().last { entry in
      let recorded: String? = (try? RunHistory.excerpt(of: entry))?.run.start?.cluster
      return recorded == nil || recorded == cluster
    }
    collectPart("last-run.jsonl") { bundle in
      guard let path = last?.path, let bytes = try LocalFile.read(path) else {
        throw Diagnostic("\(StateDirectory.path)/runs has no run record")
      }
      bundle.files["last-run.jsonl"] = String(decoding: bytes, as: UTF8.self)
    }
  }

  /// Returns all files sorted by path, with secrets redacted and control characters escaped.
  ///
  /// The result includes missing.txt.
  package func redactedFiles(_ secrets: KnownSecrets, _ renderer: some SupportBundleRenderer) -> [(
    path: String, text: String
  )] {
    var secrets = secrets
    for (host, values) in credentials.sorted(by: { $0.key < $1.key }) {
      secrets.add(values, named: "on \(host)")
    }
    let redactor = secrets.redactor
    var files = files
    files["version.txt"] = "helix-infra \(renderer.version)\n"
    let gaps =
      missingParts.map { (title: $0.part, reason: $0.reason) }
      + secrets.readErrors.map { (title: "a secret may not be redacted", reason: $0) }
    files["missing.txt"] = gaps.map { "# \($0.title)\n\(renderer.text(of: $0.reason))\n" }
      .joined(separator: "\n")
    return files.sorted { $0.key < $1.key }.map { path, text in
      if path.hasSuffix(".json") || path.hasSuffix(".jsonl") {
        return (path, redactor.redacted(json: text))
      }
      let clean =
        path.hasSuffix(".log") ? redactor.redacted(journal: text) : redactor.redacted(text)
      return (path, renderer.sanitized(clean))
    }
  }
}
