import Foundation
import TestSupport
import Testing

/// A mock AWS account for scripts/aws-rehearsal, in which no instance boots.
struct RehearsalAccount {
  static let script = "\(repository.path)/scripts/aws-rehearsal"
  static let options = ["--region", "eu-central-1", "--allow", "203.0.113.7/32"]

  let folder: ScratchFolder
  /// The operation of the aws CLI that fails, such as `delete-bucket`.
  var deniedOperation = "none"
  private let moto: Moto

  init() throws {
    folder = try ScratchFolder()
    moto = try Moto()
    try folder.program(Self.awsWrapper, "bin/aws")
    try folder.program(Self.helixWrapper, "bin/helix-infra")
    try folder.program(Self.mockHook, "bin/hook")
    try folder.program("#!/bin/sh\nexit 1\n", "bin/kubectl")
  }

  private static let awsWrapper = """
    #!/bin/sh
    echo "$2" >>"$HOME/operations"
    case $2 in
    "$DENIED") echo AccessDenied >&2; exit 254 ;;
    get-console-output)
      echo '-----BEGIN SSH HOST KEY KEYS-----'
      cat secrets/ssh-key.pub
      echo '-----END SSH HOST KEY KEYS-----' ;;
    *) PATH=${PATH#*:} exec aws "$@" ;;
    esac
    """

  private static let helixWrapper = """
    #!/bin/sh
    [ "$1 $2" != 'apply --auto-approve' ] || exec sh -e "$HOME/installation"
    exec "$REAL_HELIX" "$@"
    """

  private static let mockHook = """
    #!/bin/sh
    sed -i 's/ansible_host: [^,]*/ansible_host: 127.0.0.1, ansible_port: 9/' inventory/hosts.yaml
    echo '  artifacts: { mirror: "http://127.0.0.1:9" }' >>inventory/cluster.yaml
    """

  /// Runs a command in its own process group.
  func execute(_ command: [String], input: String = "") throws -> ProcessResult {
    var environment = Moto.environment(home: folder.path, moto)
    let path = environment["PATH"] ?? ""
    environment["PATH"] = "\(folder.path)/bin:\(path)"
    environment["DENIED"] = deniedOperation
    environment["REAL_HELIX"] = helixInfra
    environment["REHEARSAL_MOCK_HOOK"] = folder.file("bin/hook")
    return try run(
      "setsid", ["--wait", "env", "--default-signal"] + command, in: URL(filePath: folder.path),
      input: input, environment: environment)
  }

  /// Runs a rehearsal, with shell commands in place of the installation of k3s.
  func rehearse(in directory: String = "run", answer: String = "yes\n", installation: String)
    throws -> ProcessResult
  {
    try folder.write(installation, to: "installation")
    return try execute([Self.script, "--directory", directory] + Self.options, input: answer)
  }

  func cleanUp(_ directory: String) throws -> ProcessResult {
    try execute([Self.script, "--clean-up", directory])
  }

  /// The operations of the aws CLI so far that can change the account.
  var changes: [String] {
    folder.text(of: "operations").components(separatedBy: "\n").filter { operation in
      !operation.isEmpty && !["get-", "list-", "describe-"].contains { operation.hasPrefix($0) }
    }
  }

  private static let listing = """
    export AWS_DEFAULT_OUTPUT=text
    aws cloudformation describe-stacks --query 'Stacks[].StackName'
    aws ec2 describe-instances --filters Name=instance-state-name,Values=pending,running,stopped --query 'Reservations[].Instances[].InstanceId'
    aws ec2 describe-addresses --query 'Addresses[].AllocationId'
    aws ec2 describe-snapshots --filters Name=tag-key,Values=helix-cluster --query 'Snapshots[].SnapshotId'
    aws s3api list-buckets --query 'Buckets[].Name'
    aws iam list-users --query 'Users[].UserName'
    aws route53 list-hosted-zones --query 'HostedZones[].[Name, ResourceRecordSetCount]'
    """

  /// Lists the resources in the account, independently of the script's own list.
  func resources() throws -> String {
    let result = try execute(["sh", "-ec", Self.listing])
    try #require(result.status == 0, "\(result.all)")
    return result.output.trimmingCharacters(in: .whitespacesAndNewlines)
  }
}
