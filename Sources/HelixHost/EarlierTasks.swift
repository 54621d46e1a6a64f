import HelixModel
import HelixPlan

/// What earlier tasks of the same run create on a host: later tasks can rely on it, although it does
/// not exist yet.
extension FactReader {
  /// The latest package that this run installs first: it may bring any file, unit or package.
  func newPackage(on host: HostName) -> ResourceAddress? {
    changing("package", on: host).last { PackageResource.installs($0.change) }?.resource.address
  }

  /// The same where it may bring something to a path; Debian's policy (9.1) keeps packages out of some.
  func newPackage(for path: String, on host: HostName) -> ResourceAddress? {
    let others = ["/home/", "/media/", "/mnt/", "/root/", "/srv/", "/tmp/", "/usr/local/"]
    return others.contains { path.hasPrefix($0) } ? nil : newPackage(on: host)
  }

  /// The link on the way to a path that this run sets first: what is there now lies elsewhere then.
  func newLink(above path: String, on host: HostName) -> ResourceAddress? {
    directories(above: path).map { ResourceAddress(host: host, kind: "file", name: $0) }
      .first { (changing($0) as? FileStateResource)?.isLink == true }
  }

  /// What this run does first that may bring a unit: a package, or the file that defines it.
  func provider(ofUnit unit: String, on host: HostName) -> ResourceAddress? {
    let name = unit.split(separator: ".").dropLast().joined(separator: ".")
    let template = name.split(separator: "@").first.map { "/\($0)@." } ?? unit
    return newPackage(on: host)
      ?? file(on: host) { path in
        path.hasSuffix("/\(unit)") || path.contains(template) || path == "/etc/init.d/\(name)"
      }
  }

  /// What this run changes first of the files that systemd reads.
  func newUnitFile(on host: HostName) -> ResourceAddress? {
    file(on: host) { $0.contains("/systemd/") || $0.hasPrefix("/etc/init.d/") }
  }

  /// What this run does first to something in a directory.
  func change(below directory: String, on host: HostName) -> ResourceAddress? {
    file(on: host) { $0.hasPrefix("\(directory)/") }
  }

  private func file(on host: HostName, where isMeant: (String) -> Bool) -> ResourceAddress? {
    changing("file", on: host).first { isMeant($0.resource.address.name) }?.resource.address
  }
}

/// The directories on the way to a path, the nearest first, without the root.
func directories(above path: String) -> [String] {
  let names = path.split(separator: "/")
  return names.indices.dropFirst().reversed().map { "/" + names[..<$0].joined(separator: "/") }
}

extension ResourceAddress {
  /// As the plan shows it under its host's name.
  var onHost: String { name.isEmpty ? kind : "\(kind):\(name)" }
}
