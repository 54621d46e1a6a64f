import Foundation
import TestSupport
import Testing

/// Checks the arguments that the wrapper passes to the container engine.
///
/// Tests/EndToEnd/container covers the wrapper with a real engine.
@Suite("the container wrapper")
struct ContainerWrapperTests {
  @Test("runs the helix-infra image as the current user, without secret values on the command line")
  func commandLine() throws {
    let folder = try ScratchFolder()
    let (home, project) = (try folder.folder("my home"), try folder.folder("project"))
    let engine = try folder.program(
      """
      #!/bin/sh
      case $* in *' stat -c '*) echo 501:20 ;; *) printf '<%s>' "$@"; exit 2 ;; esac
      """, "engine")
    let result = try run(
      repository.appending(path: "scripts/helix-infra-container").path, ["plan", "a $b.yaml"],
      in: URL(filePath: project),
      environment: [
        "PATH": "/usr/bin:/bin", "HOME": home, "HELIX_CONTAINER_ENGINE": engine,
        "SOPS_AGE_KEY": "canary",
      ])
    let version = try run(helixInfra, ["--version"]).output.trimmingCharacters(in: .newlines)
    #expect(result.status == 2, "\(result.all)")
    for expected in [
      "<--volume><\(home):\(home)>", "<--volume><\(project):\(project)>", "<--user><501:20>",
      "<--env><SOPS_AGE_KEY>", "<localhost/helix-infra:\(version)><helix-infra><plan><a $b.yaml>",
    ] {
      #expect(result.output.contains(expected))
    }
    #expect(!result.output.contains("canary") && !result.output.contains("--tty"))
  }
}
