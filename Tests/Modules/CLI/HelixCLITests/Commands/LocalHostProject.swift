import Foundation
import TestSupport
import Testing

/// A project whose only server is a private copy of this machine, without a network; it needs root.
struct LocalHostProject {
  let folder: ScratchFolder
  let helix: HelixCommand

  init() throws {
    folder = try ScratchFolder()
    let host = repository.appending(path: "Tests/Modules/CLI/HelixCLITests/Fixtures/local-host")
      .path
    helix = HelixCommand(
      ["/usr/bin/unshare", "--mount", "--net", "--uts", host, folder.path, helixInfra],
      in: URL(filePath: folder.path),
      environment: [
        "PATH": "\(folder.path)/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": folder.path,
      ])
    for version in ["v1.34.3+k3s1", "v1.34.4+k3s1"] {
      let k3s =
        "#!/bin/sh\ncase \"$*\" in --version) echo 'k3s version \(version) (0)' ;; *readyz*) echo ok ;; esac\n"
      try folder.write(k3s, to: "releases/\(version)/k3s", mode: 0o755)
      let sum = try run(
        "/usr/bin/sha256sum", ["k3s"], in: URL(filePath: folder.file("releases/\(version)")))
      for architecture in ["amd64", "arm64"] {
        try folder.write(
          sum.output + sum.output.replacing("k3s", with: "k3s-arm64"),
          to: "releases/\(version)/sha256sum-\(architecture).txt")
      }
    }
    try folder.write("#!/bin/sh\ncat \(folder.file("bucket"))\n", to: "bin/aws", mode: 0o755)
    try folder.write("[server]\nlocalhost ansible_connection=local\n", to: "inventory/hosts")
    try folder.write(
      "- { hosts: all, become: true, roles: [helix.infra.k3s] }\n", to: "playbooks/site.yaml")
    try folder.write("ours\n", to: "secrets/k3s-token")
    try declare()
  }

  func declare(
    _ name: String = "home", in directory: String = "inventory", version: Int = 3,
    _ more: String = ""
  ) throws {
    try folder.write(
      """
      cluster: \(name)
      k3s:
        version: v1.34.\(version)+k3s1
        servers: server
        token: { secret: k3s-token }
        artifacts: { folder: releases }
      \(more)

      """, to: "\(directory)/cluster.yaml")
  }

  func expect(
    _ status: Int32, _ text: String, from arguments: String...,
    at source: SourceLocation = #_sourceLocation
  ) throws {
    let result = try helix(arguments)
    #expect(
      result.status == status && result.all.contains(text), "\(result.all)", sourceLocation: source)
  }
}
