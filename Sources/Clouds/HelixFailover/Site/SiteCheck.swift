import HelixCluster
import HelixClusterRecord
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Installs the script that a server uses to detect that another site is active.
///
/// The script reads the cluster record from S3 before k3s starts, and once a minute.
struct SiteCheck: Resource {
  let host: HostName
  /// The bucket that contains the cluster record.
  let bucket: SnapshotBucket
  let cluster: String
  /// The server's site: the primary site or a failover target.
  let site: SiteName
  /// The address of the k3s unit, which this resource extends with a drop-in.
  let after: [ResourceAddress]
  /// Whether the periodic check must load `k3s.environment`.
  ///
  /// The pre-start check already inherits those variables from the k3s unit.
  let usesEnvironment: Bool
  let cleanup: NetworkCleanup

  var address: ResourceAddress { ResourceAddress(host: host, kind: "k3s-place-check") }
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] { [FactQuery(InstalledSiteCheck.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let installed = try facts.read(InstalledSiteCheck.fact, on: host)
    let parts = files.flatMap(\.content.parts)
    let wanted = try facts.fingerprints.fingerprint(of: TemplateText(joining: parts))
    guard wanted != installed.fingerprint else {
      return .unchanged(reason: "active-site check is up to date")
    }
    return .change(
      ResourceChange(
        installed.fingerprint == nil ? .create : .update,
        fields: [
          FieldChange(
            "reads", before: installed.fingerprint == nil ? nil : "(outdated check)",
            after: "s3://\(bucket.name)/\(ClusterRecordPath.key(cluster))")
        ],
        reason: "k3s must not start here after a failover to another site",
        steps: [
          step(
            "write", "install the active-site check on \(host)", on: host,
            files.map(Instruction.write) + [
              .run(
                script: """
                  systemctl daemon-reload
                  systemctl enable --quiet --now helix-place.timer
                  """)
            ])
        ]))
  }

  private var files: [FileWrite] {
    [
      FileWrite(path: SiteCheckFiles.request, content: request, mode: "0600"),
      FileWrite(
        path: SiteCheckFiles.script,
        content: TemplateText(SiteCheckFiles.text(at: site, cleanup: cleanup))),
      FileWrite(
        path: SiteCheckFiles.dropIn,
        content: "[Service]\nExecCondition=/bin/sh \(SiteCheckFiles.script)\n"),
      FileWrite(
        path: SiteCheckFiles.service,
        content: """
          [Unit]
          Description=Whether the cluster lives here

          [Service]
          Type=oneshot
          \(environmentLine)ExecStart=/bin/sh \(SiteCheckFiles.script) leave

          """),
      FileWrite(
        path: SiteCheckFiles.timer,
        content: """
          [Unit]
          Description=Reads every minute whether the cluster lives here

          [Timer]
          OnBootSec=60
          OnUnitActiveSec=60
          AccuracySec=1

          [Install]
          WantedBy=timers.target

          """),
    ]
  }

  private var environmentLine: String {
    usesEnvironment ? "EnvironmentFile=-\(K3sPaths.declaredEnvironment)\n" : ""
  }

  /// The curl configuration that requests the cluster record with the S3 credentials of k3s.
  private var request: TemplateText {
    bucket.curlConfig(
      for: ClusterRecordPath.key(cluster),
      options: [#"write-out = "\nstatus %{http_code}""#, "max-time = 8"])
  }
}

extension SiteCheckFiles {
  /// Returns the text of the check script for a site's servers.
  static func text(at site: SiteName, cleanup: NetworkCleanup = .withoutEndpoint) -> String {
    let script = renderScript(.siteCheck(here: site.rawValue, arguments: cleanup.arguments))
    return """
      # Checks whether this server's site is the active one; \(GeneratedFile.marker)
      # usage: place-check [leave]
      \(script)

      """
  }
}

extension SiteCheck {
  /// Returns the checks for the servers among `hosts`, if the cluster can fail over.
  static func resources(
    on hosts: [HostName], in inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    guard let spec = inventory.cluster, let aws = inventory.aws,
      aws.targets.contains(where: \.isSite),
      let bucket = try SnapshotBucket(spec, inventory), bucket.hasKeys
    else { return [] }
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    return cluster.servers.filter { hosts.contains($0.host) }.map {
      SiteCheck(
        host: $0.host, bucket: bucket, cluster: spec.name.value, site: inventory.site,
        after: [ResourceAddress(host: $0.host, kind: K3sUnit.kind)],
        usesEnvironment: inventory.k3sEnvironment != nil,
        cleanup: NetworkCleanup(cluster.node($0, .server, at: spec.name.location, for: .apply)))
    }
  }
}
