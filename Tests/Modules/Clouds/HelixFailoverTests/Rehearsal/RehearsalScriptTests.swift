import Foundation
import TestSupport
import Testing

@Suite("the approval, clean-up and report of the AWS rehearsal", .needsMoto)
struct RehearsalScriptTests {
  /// Creates what a failover and a failback leave outside the stacks.
  private static let failoverTraces = """
    read -r cluster _ <state/identity
    aws s3 cp state/identity "s3://helix-$cluster/record.json"
    aws s3 rm "s3://helix-$cluster/record.json"
    aws ec2 create-snapshot --tag-specifications "ResourceType=snapshot,Tags=[{Key=helix-cluster,Value=$cluster}]" --volume-id "$(
      aws ec2 create-volume --size 1 --availability-zone eu-central-1a --query VolumeId --output text)"
    record="Name=app.helix-$cluster.internal,Type=A,TTL=60,ResourceRecords=[{Value=192.0.2.1}]"
    zone=$(sed -n 's/.*zone: //p' inventory/aws.yaml | cut -d , -f 1)
    aws route53 change-resource-record-sets --hosted-zone-id "$zone" --change-batch "Changes=[{Action=CREATE,ResourceRecordSet={$record}}]"

    """

  private static let leakingFailure = """
    { grep -h '' secrets/k3s-token secrets/restic-password secrets/s3-*; sed -n 3p secrets/ssh-key
      printenv AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN; } | tee "$HOME/leaked"
    echo 'arn:aws:iam::123456789012:user/alice was denied from 203.0.113.7'
    echo "$HOME/file is locked by $(id -un) on $(uname -n)"
    exit 4
    """

  @Test(
    "creates nothing without approval, valid options and permission to list its resources", .long)
  func refusals() throws {
    var account = try RehearsalAccount()
    for answer in ["no\n", ""] {
      let declined = try account.rehearse(answer: answer, installation: "exit 1")
      #expect(declined.status == 4, "\(declined.all)")
      for text in ["account 123456789012, region eu-central-1", "1 USD", "--clean-up", "MOCKS"] {
        #expect(declined.output.contains(text))
      }
    }
    let command = [RehearsalAccount.script, "--auto-approve"] + RehearsalAccount.options
    for options in [["--allow", "0.0.0.0/0"], ["--region"], ["--directory", "bin"]] {
      #expect(try account.execute(command + options).status == 64)
    }
    let mistakes: [(options: [String], message: String)] = [
      (["--k3s-version", "--no-role"], "--k3s-version has no value"),
      (["--instance-type=large"], "\"large\" is not an instance type"),
      (["--allow=0.0.0.0/0"], "--allow must not include every address"),
    ]
    for mistake in mistakes {
      let result = try account.execute(command + mistake.options)
      #expect(result.status == 64 && result.errors.contains(mistake.message), "\(result.all)")
    }
    account.deniedOperation = "list-buckets"
    let denied = try account.rehearse(installation: "exit 1")
    #expect(denied.status == 4 && denied.errors.contains("- bucket: unknown"), "\(denied.all)")
    #expect(account.changes == [])
    #expect(account.folder.files(below: "run") == [])
  }

  @Test("refuses to clean up another cluster, another account or a running rehearsal")
  func cleanUpRefusals() throws {
    let account = try RehearsalAccount()
    let identity = "run/state/identity"
    try account.folder.write("production 123456789012 eu-central-1\n", to: identity)
    #expect(try account.cleanUp("run").status == 64)
    try account.folder.write("rehearsal-0123abcd 210987654321 eu-central-1\n", to: identity)
    #expect(try account.cleanUp("run").status == 4)
    try account.folder.write("rehearsal-0123abcd 123456789012 eu-central-1\n", to: identity)
    let locked = try account.execute([
      "flock", identity, RehearsalAccount.script, "--clean-up", "run",
    ])
    #expect(locked.status == 5, "\(locked.all)")
  }

  @Test("deletes only its own resources after Ctrl-C, and on request after a kill", .long)
  func cleanUpScope() throws {
    let account = try RehearsalAccount()
    let killed = try account.rehearse(
      in: "other", installation: Self.failoverTraces + "kill -KILL 0")
    try #require(killed.status == 137, "\(killed.all)")
    // The first listing lacks the new snapshot.
    _ = try account.resources()
    let others = try account.resources()
    #expect(others.contains("snap-") && others.contains("-pilot-light"))

    let interrupted = try account.rehearse(installation: Self.failoverTraces + "kill -INT 0")
    #expect(interrupted.status == 130, "\(interrupted.all)")
    #expect(try account.resources() == others)

    let cleaned = try account.cleanUp("other")
    #expect(cleaned.status == 0, "\(cleaned.all)")
    #expect(try account.resources() == "")
    #expect(account.folder.text(of: "other/report.md").contains("The rehearsal was killed"))
    #expect(account.folder.text(of: "other/report.md").contains("## Last output"))
  }

  @Test("reports the failed step, the mocks and the remaining resources, without secrets", .long)
  func reportAfterFailure() throws {
    var account = try RehearsalAccount()
    account.deniedOperation = "delete-bucket"
    let result = try account.rehearse(installation: Self.leakingFailure)
    #expect(result.status == 3, "\(result.all)")
    let report = account.folder.text(of: "run/report.md")
    let bucket = try account.resources()
    #expect(report.contains("The rehearsal failed against MOCKS."))
    #expect(report.contains("| Install k3s and the application | failed |"))
    #expect(report.contains("## Remaining resources\n\n- bucket \(bucket)\n\n"))
    #expect(report.contains("arn:aws:iam::‹account›:user/‹name› was denied from ‹address›"))
    #expect(report.contains("‹home›/file is locked by ‹user›"))
    let secrets = account.folder.text(of: "leaked").components(separatedBy: "\n").dropLast()
    #expect(secrets.count == 7)
    for secret in secrets { #expect(!report.contains(secret)) }
    #expect(account.folder.files(below: "run/secrets") == [])
  }

  @Test("the template of the primary site passes cfn-lint", .long)
  func templateIsValid() throws {
    let folder = try ScratchFolder()
    let result = try run(
      "cfn-lint", ["--regions", "eu-central-1", "--", "scripts/rehearsal-parts/site.yaml"],
      in: repository, environment: Moto.environment(home: folder.path))
    #expect(result.status == 0, "\(result.all)")
  }
}
