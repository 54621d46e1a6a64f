import HelixClusterRecord
package import HelixModel
package import HelixPlan
import HelixSpec

extension FailoverTarget {
  /// Returns the health checks that must pass before traffic is switched to the addresses.
  package func checks(of addresses: [String], for purpose: TargetPurpose) -> [any Resource] {
    target.checks.enumerated().map { number, check in
      ServiceCheck(
        target: target, number: number + 1, command: check, addresses: addresses, purpose: purpose)
    }
  }

  /// Returns whether this target has a DNS record that it does not share with `other`.
  ///
  /// Switching traffic to `other` leaves such a record unchanged.
  package func hasDNSRecord(otherThanThatOf other: FailoverTarget) -> Bool {
    switch (target.dns, other.target.dns) {
    case (nil, _): false
    case (.route53(let zone, let name, _)?, .route53(let otherZone, let otherName, _)?):
      (zone, name) != (otherZone, otherName)
    case (let own?, let others): own != others
    }
  }

  /// Returns the resources that switch traffic to the addresses.
  func trafficSwitch(
    to addresses: [String], site: SiteName, after checks: [ResourceAddress]
  ) -> [any Resource] {
    switch target.dns {
    case nil: []
    case .route53(let zone, let name, _):
      [
        DNSRecord(
          zone: zone, name: name, addresses: addresses, region: target.region.value, after: checks,
          location: target.name.location)
      ]
    case .command(let command):
      [
        TrafficCommand(
          target: target, command: command, addresses: addresses,
          site: site, after: checks)
      ]
    }
  }
}

/// Returns the shell `export` line for commands configured in aws.yaml.
///
/// `HELIX_ADDRESSES` contains all addresses, and `HELIX_ADDRESS` contains the first address.
private func addressExportScript(_ addresses: [String]) -> String {
  "export HELIX_ADDRESS=\(shellQuoted(addresses.first ?? ""))"
    + " HELIX_ADDRESSES=\(shellQuoted(addresses.joined(separator: " ")))\n"
}

/// A command that must succeed before traffic is switched to a site.
private struct ServiceCheck: Resource {
  let target: AWSSpec.Target
  let number: Int
  let command: Located<String>
  let addresses: [String]
  let purpose: TargetPurpose

  var address: ResourceAddress {
    ResourceAddress(.provider("aws"), kind: "check", name: "\(target.name.value)-\(number)")
  }
  var location: SourceLocation? { command.location }
  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .update, fields: [FieldChange("command", after: command.value)],
        reason: "health check is configured in aws.yaml",
        steps: [
          step(
            "check", "check: \(command.value)", on: .aws,
            [
              .wait(
                Wait(
                  "\(command.value) succeeds",
                  script: addressExportScript(addresses) + command.value,
                  timeout: 600, interval: 5
                ).showingOutput(remedy: purpose.remedy("fix the application or the check")))
            ])
        ]))
  }
}

/// A command that switches traffic to a site.
private struct TrafficCommand: Resource {
  let target: AWSSpec.Target
  let command: String
  let addresses: [String]
  let site: SiteName
  let after: [ResourceAddress]

  var address: ResourceAddress {
    ResourceAddress(.provider("aws"), kind: "users", name: target.name.value)
  }
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] { [] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    .change(
      ResourceChange(
        .update, fields: [FieldChange("traffic", after: site.rawValue)],
        reason: "traffic must go to the active site",
        steps: [
          step(
            "send", command, on: .aws,
            run: addressExportScript(addresses)
              + "export HELIX_SITE=\(shellQuoted(site.rawValue))\n\(command)",
            timeout: 1800)
        ]))
  }
}

/// An A record in Route 53.
package struct DNSRecord: Resource {
  package let zone: String
  package let name: String
  package let addresses: [String]
  package let region: String
  var after: [ResourceAddress] = []
  package let location: SourceLocation?

  package var address: ResourceAddress {
    ResourceAddress(.provider("aws"), kind: "record", name: name)
  }
  package var dependencies: [Dependency] { Dependency.on(after) }
  package var requiredFacts: [FactQuery] { [FactQuery(stateFact, on: .aws)] }

  /// The current state of the record in Route 53.
  package struct RecordState: Sendable, Hashable {
    package var addresses: [String] = []
    package var ttlSeconds = 0
    /// The reason why the record cannot be updated; nil if it can.
    var unsupportedReason: String?
  }

  /// The record name as listed by Route 53, with `*` replaced by an octal escape (aws/aws-cli#2701).
  private var listedName: String { name.replacing("*", with: "\\052") }

  /// The fact that reads the record from Route 53.
  ///
  /// Route 53 returns names with a trailing dot. If the requested name does not exist, the list starts at the next
  /// name.
  package var stateFact: Fact<RecordState> {
    Fact<RecordState>(
      "aws-record:\(name)",
      command: """
        \(ScriptLibrary.awsCLI(region: region))
        helix_aws route53 list-resource-record-sets --hosted-zone-id \(shellQuoted(zone)) \\
          --start-record-name \(shellQuoted(listedName)) --max-items 10 --query ResourceRecordSets
        """,
      parse: { (answer) throws(Diagnostic) in
        let wanted = self.name.hasSuffix(".") ? self.listedName : "\(self.listedName)."
        let all = (try AWSCommand.parseResponses(answer, count: 1)[0].list ?? []).compactMap(
          \.mapping
        )
        .filter { $0["Name"]?.text?.lowercased() == wanted.lowercased() }
        var current = RecordState()
        for record in all {
          let type = record["Type"]?.text ?? ""
          if type == "CNAME" || type == "A" && record["AliasTarget"] != nil {
            current.unsupportedReason =
              type == "CNAME" ? "the record is a CNAME" : "the record is an alias"
          } else if type == "A", record["SetIdentifier"] != nil {
            current.unsupportedReason = "the record uses a routing policy (such as weighted)"
          } else if type == "A" {
            current.addresses = (record["ResourceRecords"]?.list ?? []).compactMap {
              $0.mapping?["Value"]?.text
            }
            current.ttlSeconds = record["TTL"]?.scalarText.flatMap { Int($0) } ?? 0
          }
        }
        return current
      }, summary: { $0.unsupportedReason ?? $0.addresses.joined(separator: " ") })
  }

  /// Returns an error if Route 53 would reject the change, or a warning if a long TTL would delay it.
  package func problem(_ current: RecordState) -> Diagnostic? {
    if let unsupportedReason = current.unsupportedReason {
      return Diagnostic(
        "cannot update DNS record \(name)", reason: "\(unsupportedReason) in Route 53",
        remedy: "change it to a simple A record, or set dns: { command: … } in aws.yaml",
        at: location.map { .source($0) })
    }
    guard current.ttlSeconds > 300 else { return nil }
    return Diagnostic(
      "after a failover, clients may use the old addresses of \(name) for up to"
        + " \(current.ttlSeconds / 60) minutes",
      reason: "the record's TTL in Route 53 is \(current.ttlSeconds) s",
      remedy: "lower the TTL to 60 s",
      at: location.map { .source($0) }, severity: .warning)
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let current = try facts.read(stateFact, on: .aws)
    if let problem = problem(current), problem.severity == .error { return .refused(problem) }
    guard Set(current.addresses) != Set(addresses) else {
      return .unchanged(reason: "DNS record is up to date")
    }
    return .change(
      ResourceChange(
        current.addresses.isEmpty ? .create : .update,
        fields: [
          FieldChange(
            "addresses",
            before: current.addresses.isEmpty ? nil : current.addresses.joined(separator: " "),
            after: addresses.joined(separator: " "))
        ], reason: "traffic must go to the active site",
        steps: [
          step(
            "point", "point \(name) at \(addresses.joined(separator: ", "))", on: .aws,
            run: updateScript,
            timeout: 600)
        ]))
  }

  /// The script that updates the record and waits until it has propagated to all Route 53 name servers.
  var updateScript: String {
    let records = addresses.map { "{\"Value\":\(quoted($0))}" }.joined(separator: ",")
    let batch =
      "{\"Changes\":[{\"Action\":\"UPSERT\",\"ResourceRecordSet\":{\"Name\":\(quoted(name)),"
      + "\"Type\":\"A\",\"TTL\":60,\"ResourceRecords\":[\(records)]}}]}"
    return renderScript(
      """
      set -e
      \(ScriptLibrary.awsCLI(region: region))
      change=$(aws route53 change-resource-record-sets --hosted-zone-id \(shellQuoted(zone)) \\
        --change-batch \(shellQuoted(batch)) --query ChangeInfo.Id --output text)
      aws route53 wait resource-record-sets-changed --id "$change"
      """)
  }
}
