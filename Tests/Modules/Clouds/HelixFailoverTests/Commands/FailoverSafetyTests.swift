import Foundation
import HelixFailover
import HelixModel
import TestSupport
import Testing

/// Tests the checks that precede any change, with the real aws CLI against moto.
@Suite("failover safety checks", .needsMoto)
struct FailoverSafetyTests {
  private let project: FailoverProject

  init() throws { project = try FailoverProject() }

  private func expect(
    _ result: ProcessResult, _ status: Int32, _ texts: String...,
    sourceLocation: Testing.SourceLocation = #_sourceLocation
  ) {
    #expect(
      result.status == status && texts.allSatisfy(result.all.contains),
      "\(result.status): \(result.all)",
      sourceLocation: sourceLocation)
  }

  private func upload(record text: String) throws {
    let file = try project.folder.write(text, to: "record.json")
    try project.aws("s3", "cp", file, FailoverProject.recordAddress)
  }

  /// Repairs the cluster record to make the primary site active.
  ///
  /// The failback that follows is refused, because the primary site is down.
  private func repairClusterRecord() throws -> ProcessResult {
    try project.helix("failover", "back", "dublin", "--place", "home", "--auto-approve")
  }

  @Test(
    "a corrupt, outdated or missing cluster record needs a repair; a newer format is rejected",
    .long)
  func faultyRecords() throws {
    try upload(record: #"{"cluster": "ho"#)
    expect(try project.helix("plan"), 4, "cannot be decoded", "--place home", "--place dublin")
    let before = project.now
    expect(try repairClusterRecord(), 4, "The cluster record was repaired")
    #expect(try project.record().number >= before)
    #expect(try !project.helix("history").output.contains("aborted"))

    try project.write { $0.number = 1000 }
    expect(try project.helix("plan"), 4, "is outdated", "has generation 1000")
    try project.aws("s3", "rm", FailoverProject.recordAddress)
    expect(try project.helix("plan"), 4, "is missing")
    expect(
      try project.helix("failover", "drill", "dublin", "--auto-approve"), 4, "is missing",
      "--place home", "--place dublin", "--place frankfurt")

    try upload(record: #"{"version": 3, "stage": "unheard-of"}"#)
    expect(try project.helix("plan"), 4, "has unsupported format version 3")
    expect(try repairClusterRecord(), 1, "has unsupported format version 3")
    // Without the CLI, the cluster record is unreachable.
    expect(
      try project.helix.with(["PATH": project.folder.file("empty")])("plan"), 4,
      "warning: cannot access the cluster record of home")
  }

  /// Returns a PATH with an `aws` wrapper that strips the conditional write options.
  ///
  /// The wrapper runs the shell code in `lines` first.
  private func pathWithoutConditionalWrites(_ lines: String) throws -> String {
    let path = project.environment["PATH"] ?? ""
    try project.folder.program(
      """
      #!/bin/sh
      PATH='\(path)'
      \(lines)
      skip=
      for word; do
        shift
        case $word in
        --if-match | --if-none-match) skip=yes ;;
        *) [ -n "$skip" ] || set -- "$@" "$word"; skip= ;;
        esac
      done
      exec aws "$@"
      """, "bin/aws")
    return "\(project.folder.file("bin")):\(path)"
  }

  private func approveInTerminal(_ words: [String], path: String) throws -> String {
    try run(
      "/usr/bin/python3",
      ExpectScript.arguments(typing: "dublin\n", at: "is accepted", into: [helixInfra] + words),
      in: URL(filePath: project.folder.path),
      environment: project.environment.merging(["PATH": path]) { $1 }
    ).output
  }

  @Test(
    "requires interactive approval if the S3 store does not enforce conditional writes", .long
  )
  func ignoredConditions() throws {
    try project.write { ($0.destination, $0.target) = ("dublin", "dublin") }
    let back = ["failover", "back", "dublin", "--auto-approve"]
    expect(
      try project.helix.with(["PATH": pathWithoutConditionalWrites("")])(back), 4,
      "does not enforce conditional writes")

    // Simulate another operator completing the failover after this run has read the cluster record.
    let moved = try project.folder.write(
      #"{"cluster": "home", "number": 9, "place": "dublin", "stage": "serving", "version": 1}"#,
      to: "moved.json")
    let path = try pathWithoutConditionalWrites(
      """
      case "$*" in *probe*--if-match*)
        \(FailoverProject.policyVariable)= aws s3 cp --quiet \(moved) \(FailoverProject.recordAddress) ;;
      esac
      """)
    let shown = try approveInTerminal(back, path: path)
    #expect(shown.contains("does not enforce conditional writes"), "\(shown)")
    #expect(shown.contains("this run no longer holds the failover lock"), "\(shown)")
    #expect(try project.record().place == "dublin")
  }

  @Test(
    "refuses to continue if the cluster record is rolled back during the approval prompt",
    .long)
  func rollbackDuringApproval() throws {
    try project.write { ($0.destination, $0.target) = ("dublin", "dublin") }
    let marker = FailoverProject.recordAddress.replacing("record.json", with: "generations/1000")
    let path = try pathWithoutConditionalWrites(
      """
      case "$*" in *probe*--if-match*)
        \(FailoverProject.policyVariable)= aws s3 cp --quiet inventory/aws.yaml \(marker) ;;
      esac
      """)
    let shown = try approveInTerminal(["failover", "back", "dublin"], path: path)
    #expect(shown.contains("generation 1000 has already been seen"), "\(shown)")
    #expect(try project.record().destination == "dublin")
  }

  @Test(
    "writes the cluster record unconditionally if the S3 store rejects conditional writes",
    .long)
  func rejectedConditions() throws {
    try project.write { ($0.destination, $0.target) = ("dublin", "dublin") }
    let path = try pathWithoutConditionalWrites(
      """
      case "$*" in *--if-*)
        echo 'An error occurred (NotImplemented) when calling the PutObject operation' >&2
        exit 254
      esac
      """)
    let shown = try approveInTerminal(["failover", "back", "dublin"], path: path)
    #expect(shown.contains("does not enforce conditional writes"), "\(shown)")
    #expect(try project.record().destination == "home")
  }

  @Test("failover status checks the token, SSH key and k3s download without writing to S3", .long)
  func readiness() throws {
    let key = project.folder.file("id")
    _ = try run("/usr/bin/ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key])
    try project.folder.write(
      "ansible_ssh_private_key_file: \(key)", to: "inventory/group_vars/all.yaml")
    let hashless = try project.uploadSnapshot("home", hoursAgo: 2, tokenHash: nil)
    let foreign = try project.uploadSnapshot("home", hoursAgo: 1, tokenHash: "0123456789ab")
    let problems = [
      "cannot decrypt snapshot \(foreign)", "none of this machine's SSH keys",
      "sha256sum-amd64.txt",
    ]
    let unready = try project.helix("failover", "status", "dublin")
    expect(unready, 1, problems[0], problems[1], problems[2], "run a drill to verify")
    #expect(!unready.all.contains("openssl rand"))
    expect(try project.helix("failover", "plan", "dublin", "--snapshot", foreign), 4, problems[0])
    if isLongRun {
      expect(
        try project.helix("failover", "plan", "dublin"), 4,
        "cannot verify the token of snapshot \(hashless)")
    }

    let own = try project.uploadSnapshot("home", hoursAgo: 0)
    try project.folder.write(
      project.folder.text(of: "inventory/aws.yaml").replacing(
        "authorized-keys: [",
        with: "authorized-keys: [\(project.folder.text(of: "id.pub").dropLast()), "),
      to: "inventory/aws.yaml")
    let release = "artifacts/v1.29.1+k3s2"
    try project.folder.write("k3s", to: "\(release)/k3s")
    _ = try run(script: "cd \(project.folder.file(release)) && sha256sum k3s >sha256sum-amd64.txt")
    let ready = try project.helix("failover", "status", "dublin")
    #expect(
      ready.output.contains(own) && !problems.contains(where: ready.all.contains), "\(ready.all)")
    let written = try project.aws("s3api", "list-objects-v2", "--bucket", "backups")
    #expect(!written.contains("helix-infra/"))
  }
}
