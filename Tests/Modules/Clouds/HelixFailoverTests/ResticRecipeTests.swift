import Foundation
import TestSupport
import Testing

@Suite("the restic recipe")
struct ResticRecipeTests {
  /// Runs the recipe with a stub kubectl: the claim `none` has no CronJob, and the Job for the claim `bad` fails.
  private func runRecipe(_ action: String, claims: String, optional: String) throws -> ProcessResult
  {
    let folder = try ScratchFolder()
    defer { withExtendedLifetime(folder) {} }
    try folder.program(
      """
      #!/bin/sh
      case "$*" in
      *cronjob/restic-none*) exit 1 ;;
      *--from*) echo "${7#*/}" ;;
      'set env'*BACKUP=helix-after-1 | patch* | *'create -f'*) cat ;;
      '-n shop get job restic-bad '*) echo Failed ;;
      '-n shop get job restic-good '*) echo Complete; echo completed >&2 ;;
      *) exit 1 ;;
      esac
      """, "kubectl")
    return try run(
      repository.appending(path: "playbooks/restic/volumes").path, [action],
      environment: [
        "PATH": "\(folder.path):/usr/bin:/bin", "HELIX_BACKUP": "helix-after-1",
        "HELIX_CLAIMS": claims, "HELIX_OPTIONAL_CLAIMS": optional,
      ])
  }

  @Test("a missing or failed backup of an optional claim is only a warning")
  func optionalClaims() throws {
    let result = try runRecipe("backup", claims: "", optional: "shop/none shop/bad shop/good")
    #expect(result.status == 0 && result.errors.hasSuffix("completed\n"), "\(result.all)")
    for claim in ["none", "bad"] {
      #expect(
        result.output.contains("helix-note warning: claim shop/\(claim) was not"), "\(result.all)")
    }
  }

  @Test("fails if a required claim is not backed up", arguments: ["shop/none", "shop/bad"])
  func requiredClaim(_ claim: String) throws {
    #expect(try runRecipe("backup", claims: "\(claim) shop/good", optional: "").status == 1)
  }

  @Test("never restores an optional claim")
  func restore() throws {
    let result = try runRecipe("restore", claims: "shop/good", optional: "shop/bad")
    #expect(result.status == 0 && result.errors == "completed\n", "\(result.all)")
  }
}
