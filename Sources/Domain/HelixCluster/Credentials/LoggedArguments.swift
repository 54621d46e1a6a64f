import HelixModel

/// Finds argument values in the component command lines logged by k3s (k3s pkg/daemons/control/server.go).
///
/// Any argument can be a secret. The journal may still contain secrets that were removed from the inventory and
/// config.yaml.
enum LoggedArguments {
  private static let components: [String] = [
    "kube", "cloud-controller-manager ", "helm-controller ",
  ]
  private static let directories: [String] = ["/etc/", "/run/", "/var/", "unix:///run/"]

  /// Returns the ranges of the argument values in a log line, except for numbers, addresses and k3s paths.
  ///
  /// `line` is the text after `Running `.
  static func ranges(in line: ArraySlice<UInt8>) -> [Range<Int>] {
    guard components.contains(where: { line.starts(with: $0.utf8) }) else { return [] }
    let starts = line.indices.filter { line[$0] == 0x20 && line[$0...].starts(with: " --".utf8) }
    let last = line.last == UInt8(ascii: "\"") ? line.endIndex - 1 : line.endIndex
    return zip(starts, starts.dropFirst() + [last]).compactMap { start, end in
      // k3s gives every argument a value, so it logs the item `name value` as `--name value=true` (`GetArgs`).
      // Text without a separator is a continuation of the previous value.
      guard let sign = line[start + 1..<end].firstIndex(where: { " =".utf8.contains($0) }) else {
        return start..<end
      }
      return isPublic(String(decoding: line[sign + 1..<end], as: UTF8.self)) ? nil : sign + 1..<end
    }
  }

  private static func isPublic(_ value: String) -> Bool {
    value.count < 6 || CIDR(addressOrNetwork: value) != nil
      || directories.contains { value.hasPrefix($0) } && value.contains("/k3s/")
        && isPlain(value, and: ":/._-")
  }
}
