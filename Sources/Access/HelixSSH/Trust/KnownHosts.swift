private import CLibSSH2
import HelixModel

/// The parsed entries of known_hosts files, with lookup by hostname.
struct KnownHosts: Sendable {
  /// The file and line of an entry.
  struct Place: Hashable, Sendable, CustomStringConvertible {
    let file: String
    let line: Int
    var description: String { "\(file):\(line)" }
  }

  /// A known key and the location of its entry.
  struct KnownKey: Hashable, Sendable {
    let key: HostKey
    let place: Place
  }

  /// The entries that match one host.
  struct LookupResult: Hashable, Sendable {
    var keys: [KnownKey] = []
    /// The keys listed under the hostname without a port.
    ///
    /// A matching key is trusted. A mismatch with these keys is not reported as a changed host key.
    var keysWithoutPort: [KnownKey] = []
    var revoked: [KnownKey] = []
    var authorities: [Place] = []
  }

  private enum Marker { case none, revoked, authority }

  private enum HostField {
    /// Hostname patterns, which may contain the wildcards `*` and `?` or start with `!`.
    case patterns([String])
    case hashed(salt: [UInt8], hash: [UInt8])
  }

  private struct Entry {
    let marker: Marker
    let names: HostField
    let known: KnownKey
  }

  private var entries: [Entry] = []

  init() {}

  /// Adds the entries of a file, and skips invalid lines as OpenSSH does.
  mutating func add(_ text: String, file: String) {
    var number = 0
    for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
      number += 1
      if let entry = Self.parseEntry(line, at: Place(file: file, line: number)) {
        entries.append(entry)
      }
    }
  }

  /// Returns the entries that match `name`, which is an alias, a hostname or `[host]:port`.
  func lookUp(for name: String, portless: String?) -> LookupResult {
    let name = name.lowercased()
    let portless = portless?.lowercased()
    var answer = LookupResult()
    for entry in entries {
      let matchesFullName = matches(entry.names, name)
      guard matchesFullName || portless.map({ matches(entry.names, $0) }) == true else { continue }
      switch entry.marker {
      case .none where matchesFullName: answer.keys.append(entry.known)
      case .none: answer.keysWithoutPort.append(entry.known)
      case .revoked: answer.revoked.append(entry.known)
      case .authority where matchesFullName: answer.authorities.append(entry.known.place)
      case .authority: break
      }
    }
    return answer
  }

  /// Returns the name under which OpenSSH stores a host's key.
  static func name(host: String, port: Int) -> String {
    port == 22 ? host : "[\(host)]:\(port)"
  }
}

// MARK: - Parsing

extension KnownHosts {
  private static func parseEntry(_ line: Substring, at place: Place) -> Entry? {
    var fields = line.split { $0 == " " || $0 == "\t" || $0 == "\r" }[...]
    guard var first = fields.popFirst(), !first.hasPrefix("#") else { return nil }
    var marker = Marker.none
    if first.hasPrefix("@") {
      switch first {
      case "@revoked": marker = .revoked
      case "@cert-authority": marker = .authority
      default: return nil
      }
      guard let next = fields.popFirst() else { return nil }
      first = next
    }
    guard let algorithm = fields.popFirst(), let encoded = fields.popFirst(),
      let names = parseHostField(first), let blob = Base64.decode(encoded)
    else { return nil }
    let key = HostKey(blob: blob)
    guard key.algorithm == algorithm else { return nil }
    return Entry(marker: marker, names: names, known: KnownKey(key: key, place: place))
  }

  private static func parseHostField(_ field: Substring) -> HostField? {
    guard field.hasPrefix("|") else {
      return .patterns(field.split(separator: ",").map { $0.lowercased() })
    }
    let parts = field.split(separator: "|")
    guard parts.count == 3, parts[0] == "1", let salt = Base64.decode(parts[1]),
      let hash = Base64.decode(parts[2]), salt.count == 20, hash.count == 20
    else { return nil }
    return .hashed(salt: salt, hash: hash)
  }
}

// MARK: - Matching

extension KnownHosts {
  private func matches(_ names: HostField, _ name: String) -> Bool {
    switch names {
    case .hashed(let salt, let hash):
      var digest = [UInt8](repeating: 0, count: 20)
      let bytes = Array(name.utf8)
      return helix_hmac_sha1(salt, Int32(salt.count), bytes, bytes.count, &digest) != 0
        && digest == hash
    case .patterns(let patterns): return ConfigPattern.evaluate(patterns, name) == .matches
    }
  }
}
