import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite(
    "the AWS rehearsal", .long, .needsKubectl,
    .disabled(if: Lab.isOfficialK3s, "adapt-rehearsal configures only the stand-in"))
  struct RehearsalTests {
    @Test("keeps both rows through a drill, a failover and a failback, and deletes its resources")
    func passesAgainstMocks() throws {
      let lab = try Lab.acquire()
      try lab.install([])
      try? FileManager.default.removeItem(at: lab.folder.appending(path: "cloud"))
      let moto = try Moto(lab)
      let folder = try ScratchFolder()
      // moto ignores the policy of a role, so the double enforces it on each command that has a session.
      try folder.program(
        """
        #!/bin/sh
        STRICT_AWS_POLICY=${AWS_SESSION_TOKEN:+$PWD/policy.json} exec '\(helixInfra)' "$@"
        """, "bin/helix-infra")
      var environment = Moto.environment(home: folder.path, moto)
      let path = environment["PATH"] ?? ""
      environment["PATH"] =
        "\(folder.path)/bin:\(repository.path)/Tests/Support/Doubles/AWS:\(path)"
      environment["XDG_CACHE_HOME"] = "\(lab.folder.path)/cache"
      environment["LAB_FOLDER"] = lab.folder.path
      environment["LAB_NAME"] = lab.name
      environment["LAB_SPARE"] = "worker-3 worker-4"
      environment["REHEARSAL_MOCK_HOOK"] = "\(repository.path)/Tests/Lab/programs/adapt-rehearsal"
      let options = [
        "--region", "eu-central-1", "--allow", "10.77.0.0/24", "--k3s-version", Lab.release,
        "--directory", folder.file("run"), "--auto-approve",
      ]

      let result = try run(
        Lab.script, lab.runArguments("\(repository.path)/scripts/aws-rehearsal", options),
        environment: environment)

      withExtendedLifetime((lab, moto)) {}
      try #require(result.status == 0, "\(result.all)")
      #expect(result.output.contains("site pilot-light, which serves the rows: A\n"))
      #expect(result.output.contains("site home, which serves the rows: A B\n"))
      #expect(result.output.contains("Deleting disk snapshot"))
      #expect(folder.text(of: "run/policy.json.denied") == "")
      let report = folder.text(of: "run/report.md")
      #expect(report.contains("The rehearsal passed against MOCKS."))
      #expect(report.contains("| Run a drill | passed |"))
      #expect(report.hasSuffix("## Remaining resources\n\nNone.\n"))
    }
  }
}
