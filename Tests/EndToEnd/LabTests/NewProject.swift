import Foundation
import TestSupport
import Testing

/// An empty project directory and home directory, in which commands run in the lab's network.
struct NewProject {
  let lab: Lab
  let scratch: ScratchFolder

  init() throws {
    lab = try Lab.acquire()
    scratch = try ScratchFolder()
    try scratch.folder("project")
    try scratch.folder("home")
  }

  /// The variables that select the lab's SSH key and an empty known_hosts file.
  ///
  /// Setting `HOME` is not enough, because SSH does not use `HOME` to locate `~/.ssh`.
  private var sshVariables: [(name: String, value: String)] {
    [
      ("ansible_ssh_private_key_file", "\(lab.folder.path)/id_ed25519"),
      ("ansible_ssh_common_args", "-oUserKnownHostsFile=\(scratch.file("known_hosts"))"),
    ]
  }

  var sshOptions: [String] { sshVariables.flatMap { ["-e", "\($0.name)=\($0.value)"] } }

  /// Writes the variables of `sshOptions` to a file of the project.
  func writeSSHVariables(to path: String = "inventory/group_vars/all.yaml") throws {
    try scratch.write(
      sshVariables.map { "\($0.name): \($0.value)\n" }.joined(), to: "project/\(path)")
  }

  func execute(_ command: [String]) throws -> ProcessResult {
    let environment = [
      "-u", "KUBECONFIG", "-u", "XDG_CONFIG_HOME", "HOME=\(scratch.file("home"))",
      "XDG_CACHE_HOME=\(lab.folder.path)/cache",
    ]
    return try run(
      Lab.script, lab.runArguments("/usr/bin/env", environment + command),
      in: URL(filePath: scratch.file("project")))
  }

  @discardableResult
  func runChecked(_ command: [String]) throws -> String {
    let result = try execute(command)
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  /// Configures the lab's mirror and a mirrored k3s version, because the lab has no internet access.
  func useMirror(in directory: String = "inventory", release: String = Lab.release) throws {
    let path = "project/\(directory)/cluster.yaml"
    let mirror = #"  artifacts: { mirror: "http://10.77.0.1:8000" }"#
    let lines = scratch.text(of: path).components(separatedBy: "\n").map { line in
      line.hasPrefix("  version:") ? "  version: \(release)\n\(mirror)" : line
    }
    try scratch.write(lines.joined(separator: "\n"), to: path)
  }

  /// Replaces text in a file of the project, which must contain it.
  func replace(_ old: String, with new: String, in path: String = "inventory/cluster.yaml") throws {
    let text = scratch.text(of: "project/\(path)")
    try #require(text.contains(old), "\(text)")
    try scratch.write(text.replacing(old, with: new), to: "project/\(path)")
  }
}
