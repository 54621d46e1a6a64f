import Foundation
import HelixInventory
import HelixModel
import HelixPlaybooks
import HelixSpec
import Testing

/// The fixture directory of this test target.
let fixtures = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Fixtures")

/// Returns the sorted case names in a fixture directory.
func cases(in folder: String) throws -> [String] {
  try FileManager.default.contentsOfDirectory(atPath: fixtures.appending(path: folder).path)
    .sorted()
}

/// Reads files with `root` as the working directory.
struct FolderReader: SourceReader {
  var root: URL

  func text(of path: String) throws(Diagnostic) -> String? {
    guard let data = try? Data(contentsOf: root.appending(path: path)) else { return nil }
    return String(decoding: data, as: UTF8.self)
  }

  func names(in folder: String) -> [String]? {
    try? FileManager.default.contentsOfDirectory(atPath: root.appending(path: folder).path)
      .sorted()
  }
}

/// Formats diagnostics without the source excerpt.
func formatted(_ diagnostics: [Diagnostic]) -> String {
  diagnostics.map { diagnostic in
    let place = diagnostic.location.map { "\($0): " } ?? ""
    return "\(place)\(diagnostic.severity.rawValue): \(diagnostic.summary)\n"
      + (diagnostic.reason.map { "why: \($0)\n" } ?? "")
      + (diagnostic.remedy.map { "fix: \($0.text)\n" } ?? "")
  }.joined()
}

extension ModuleCatalogue {
  /// A catalogue of modules and roles modelled on the real catalogue.
  static let sample = ModuleCatalogue(
    modules: [
      ModuleSpec(
        names: ["ansible.builtin.hostname", "hostname"],
        parameters: [.init("name", required: true)]),
      ModuleSpec(
        names: ["community.general.timezone", "timezone"],
        parameters: [.init("name", required: true)]),
      ModuleSpec(names: ["ansible.posix.mount", "mount"], parameters: mountParameters),
      ModuleSpec(
        names: ["community.general.modprobe", "modprobe"],
        parameters: [
          .init("name", required: true), .init("state", choices: ["present", "absent"]),
          .init("persistent", choices: ["present", "absent", "disabled"]),
        ]),
      ModuleSpec(names: ["ansible.posix.sysctl", "sysctl"], parameters: sysctlParameters),
      ModuleSpec(
        names: ["ansible.builtin.copy", "copy"],
        parameters: fileParameters + [
          .init("src", .sourceFile(rendered: false)),
          .init("content", .textOrJSON, mayHoldSecrets: true),
        ]),
      ModuleSpec(
        names: ["ansible.builtin.template", "template"],
        parameters: fileParameters + [.init("src", .sourceFile(rendered: true), required: true)]),
      ModuleSpec(
        names: ["ansible.builtin.apt", "apt"],
        parameters: [
          .init("name", .list, aliases: ["package", "pkg"]),
          .init("state", choices: ["present", "absent", "latest"]),
          .init("update_cache", .bool, aliases: ["update-cache"]),
          .init("cache_valid_time", .integer),
        ]),
      ModuleSpec(
        names: [
          "ansible.builtin.systemd_service", "ansible.builtin.systemd", "systemd",
          "systemd_service", "ansible.builtin.service", "service",
        ],
        parameters: serviceParameters),
      ModuleSpec(
        names: ["ansible.builtin.file", "file"],
        parameters: [
          .init("path", .path, required: true, aliases: ["dest", "name"]),
          .init("state", choices: ["absent", "directory", "file"]), .init("mode", .mode),
          .init("owner"), .init("group"), .init("labels", .mapping), .init("anything", .any),
        ]),
    ],
    roles: [
      RoleSpec(name: "helix.infra.k3s"),
      RoleSpec(name: "helix.infra.linode_pool"),
    ])

  private static let mountParameters: [ModuleSpec.Parameter] = [
    .init("path", .path, required: true, aliases: ["name"]), .init("src", .path),
    .init("fstype", choices: ["swap"]), .init("state", required: true, choices: ["absent"]),
  ]

  private static let sysctlParameters: [ModuleSpec.Parameter] = [
    .init("name", required: true, aliases: ["key"]), .init("value", aliases: ["val"]),
    .init("state", choices: ["present", "absent"]), .init("reload", .bool),
    .init("sysctl_file", .path), .init("sysctl_set", .bool),
  ]

  private static let serviceParameters: [ModuleSpec.Parameter] = [
    .init("name"), .init("state", choices: ["started", "stopped", "restarted", "reloaded"]),
    .init("enabled", .bool), .init("masked", .bool),
    .init("daemon_reload", .bool, aliases: ["daemon-reload"]),
  ]

  private static let fileParameters: [ModuleSpec.Parameter] = [
    .init("dest", .path, required: true), .init("owner"), .init("group"), .init("mode", .mode),
  ]
}
