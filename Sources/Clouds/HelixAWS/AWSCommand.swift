package import HelixModel
package import HelixPlan

extension HostName {
  /// The reserved host name for aws CLI commands, which run on this machine with the user's settings.
  package static let aws = HostName("aws")
}

extension ScriptLibrary {
  /// Returns the shell library that scripts use to call the user's aws CLI.
  package static func awsCLI(region: String) -> ScriptLibrary {
    ScriptLibrary(.awsCLI(awsRegion: region))
  }
}

/// Parses the output and errors of `helix_aws`.
package enum AWSCommand {
  /// Parses the output of a script that calls `helix_aws` into one JSON value per call.
  ///
  /// - Throws: a `Diagnostic` if a call failed or the output is incomplete.
  package static func parseResponses(_ answer: FactAnswer, count: Int) throws(Diagnostic)
    -> [YAMLNode]
  {
    let answers = try JSONReader.readAll(answer.output)
    for answer in answers {
      if let error = failure(in: answer) { throw error }
    }
    guard answer.status == 0, answers.count >= count else {
      throw Diagnostic(
        "the aws CLI did not return a complete response", reason: "exit status \(answer.status)")
    }
    return answers
  }

  /// Returns the error reported by `helix_aws`, or nil if the call succeeded.
  package static func failure(in answer: YAMLNode) -> Diagnostic? {
    guard let mapping = answer.mapping, let message = mapping["failed"]?.text else { return nil }
    return diagnosis(
      words(of: message).joined(separator: " "), profile: mapping["profile"]?.text ?? "default")
  }

  /// The cause that aws-cli.sh reports.
  package static let deniedCause = ReportedCause("aws-denied") { _, _ in .awsDenied }

  /// The kind of an error that reports a missing IAM permission.
  package struct Denial: DiagnosticKind {}

  /// Converts an aws CLI error message to a diagnostic.
  ///
  /// The patterns come from botocore's exceptions.py and AWS's list of common errors.
  private static func diagnosis(_ message: String, profile: String) -> Diagnostic {
    let mentions = { (texts: String...) in texts.contains { message.contains($0) } }
    let call =
      message.firstRange(of: "when calling the ").map { range in
        String(message[range.upperBound...].prefix { $0 != " " })
      } ?? "the request"
    if mentions("aws: not found", "aws: command not found") {
      return Diagnostic(
        "the aws CLI is not installed", reason: "helix-infra uses it for all AWS requests",
        remedy:
          "install it from https://docs.aws.amazon.com/cli/latest/userguide/getting-started-install.html"
      )
    }
    if mentions("Unable to locate credentials", "could not be found") {
      return Diagnostic(
        "no AWS credentials were found", reason: message,
        remedy:
          "set AWS_PROFILE to another profile, or run:"
          + " \(.shell("aws configure --profile \(shellQuoted(profile))"))"
      )
    }
    // Check for clock skew before expired credentials, because both messages can contain "expired" (aws/aws-cli#6676).
    if mentions("Signature expired", "Signature not yet current", "RequestTimeTooSkewed") {
      return Diagnostic(
        "the clock of this machine is out of sync with AWS", reason: message,
        remedy: "synchronize the clock: \(.shell("sudo timedatectl set-ntp true"))")
    }
    if mentions("Expired", "expired") {
      return Diagnostic(
        "the credentials of AWS profile \(profile) have expired", reason: message,
        remedy:
          "renew the credentials; with SSO, run:"
          + " \(.shell("aws sso login --profile \(shellQuoted(profile))"))")
    }
    if mentions("NoSuchHostedZone") {
      return Diagnostic(
        "the hosted zone does not exist", reason: message, remedy: "correct dns.zone in aws.yaml")
    }
    if mentions("AccessDenied", "not authorized", "UnauthorizedOperation") {
      var denial = Diagnostic(
        "AWS denied \(call) for profile \(profile)", reason: message, remedy: .awsDenied)
      denial.kind = Denial()
      return denial
    }
    return Diagnostic(
      "the aws CLI reported an error for \(call)", reason: message,
      remedy: "check the identity of profile \(profile): \(.shell("aws sts get-caller-identity"))")
  }
}

/// The `tags` of an AWS resource.
package struct AWSTags {
  private let all: [Mapping]

  init(_ node: YAMLNode) { all = (node.mapping?["tags"]?.list ?? []).compactMap(\.mapping) }

  package subscript(key: String) -> String? { all.first { $0["Key"]?.text == key }?["Value"]?.text }
}

/// The account that the credentials belong to.
enum AWSAccount {
  static func fact(region: String) -> Fact<String> {
    Fact<String>(
      "aws-account",
      command: """
        \(ScriptLibrary.awsCLI(region: region))
        helix_aws sts get-caller-identity --query Account
        """,
      parse: { (answer) throws(Diagnostic) in
        try AWSCommand.parseResponses(answer, count: 1)[0].text ?? ""
      }, summary: \.self)
  }

  /// Returns an error if the credentials belong to an account other than the configured one.
  static func mismatchError(_ account: String, wanted: Located<String>?) -> Diagnostic? {
    guard let wanted, wanted.value != account else { return nil }
    return Diagnostic(
      "the AWS credentials are for account \(account), but aws.yaml specifies account \(wanted.value)",
      reason: "helix-infra only changes the account that aws.yaml specifies",
      remedy: "set AWS_PROFILE to a profile for account \(wanted.value)", at: wanted.location)
  }
}
