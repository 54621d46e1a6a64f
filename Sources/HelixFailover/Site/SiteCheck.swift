import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// Lets a server find out by itself that its cluster lives elsewhere: it reads the record in S3 before k3s starts,
/// and every minute.
struct SiteCheck: Resource {
  let host: HostName
  /// Where the record is.
  let bucket: SnapshotBucket
  let cluster: String
  /// The place of the server: home, or a failover target.
  let place: String
  /// The unit that it is laid over.
  let after: [ResourceAddress]

  var address: ResourceAddress { ResourceAddress(host: host, kind: "k3s-place-check") }
  var dependencies: [Dependency] { Dependency.on(after) }
  var requiredFacts: [FactQuery] { [FactQuery(InstalledSiteCheck.fact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let installed = try facts.read(InstalledSiteCheck.fact, on: host)
    let parts = files.flatMap(\.content.parts)
    let wanted = try facts.fingerprints.fingerprint(of: TemplateText(joining: parts))
    guard wanted != installed.fingerprint else {
      return .unchanged(reason: "it reads where the cluster lives")
    }
    return .change(
      ResourceChange(
        installed.fingerprint == nil ? .create : .update,
        fields: [
          FieldChange("reads", after: "s3://\(bucket.name)/\(ClusterRecordPlace.key(cluster))")
        ],
        reason: "after a failover k3s must not start here by itself",
        steps: [
          step(
            "write", "let \(host) read where the cluster lives", on: host,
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
        path: SiteCheckFiles.script, content: TemplateText(SiteCheckFiles.text(at: place))),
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
          ExecStart=/bin/sh \(SiteCheckFiles.script) leave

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

  /// What curl is to ask; its keys are those of k3s.
  private var request: TemplateText {
    bucket.curlConfig(
      for: ClusterRecordPlace.key(cluster),
      options: [#"write-out = "\nstatus %{http_code}""#, "max-time = 8"])
  }
}

extension SiteCheckFiles {
  /// Defines `seen`, which prints the stored generation, and `remember`, which only ever raises it.
  package static let generationShell = """
    seen() { sed -n '/^[0-9]\\{1,18\\}$/p' \(generation) 2>/dev/null; }
    remember() {
      highest=$(seen)
      [ "${highest:--1}" -lt "$1" ] || return 0
      mkdir -p \(HostPaths.state) && echo "$1" >\(generation).$$ && mv \(generation).$$ \(generation)
    }
    """

  /// The taint that takes pods off nodes whose cluster has moved.
  private static let taint = "helix.infra/moved"

  /// As a condition of k3s's unit it fails where the cluster lives elsewhere.
  ///
  /// Without an answer k3s runs, unless the server is marked as moved: home must work without the internet.
  /// A record that is missing, undecodable or older than one seen before counts as no answer.
  package static func text(at place: String) -> String {
    """
    # Whether the cluster of this server lives here; \(GeneratedFile.mark)
    # usage: place-check [leave]
    umask 077
    found() { printf '%s\\n' "$1" >\(answer).new && mv \(answer).new \(answer); }
    kubectl() { timeout 20 \(K3sPaths.binary) kubectl "$@" 2>/dev/null; }
    every_node() {
      for node in $(kubectl get nodes -o 'jsonpath={.items[*].metadata.name}'); do
        kubectl taint nodes "$node" "$@" >/dev/null
      done
    }
    here=\(shellQuoted(place))
    answer=$(curl -K \(request) 2>&1)
    field() { printf '%s\\n' "$answer" | sed -n "s/^  \\"$1\\" : \\"\\([^\\"]*\\)\\".*/\\1/p"; }
    \(generationShell)
    place=
    case ${answer##*status } in
    200)
      number=$(printf '%s\\n' "$answer" | sed -n 's/^  "number" : \\([0-9]\\{1,18\\}\\),\\{0,1\\}$/\\1/p')
      stage=$(field stage) highest=$(seen)
      if [ -z "$number" ] || [ -z "$stage" ] || [ -z "$(field place)" ]; then
        answer='the cluster record cannot be decoded (see: helix-infra failover status)'
      elif [ "$number" -lt "${highest:-0}" ]; then
        answer="the cluster record has generation $number, and this server has seen $highest"
        answer="$answer (see: helix-infra failover status)"
      else
        place=$(field place)
        remember "$number"
      fi ;;
    404)
      if [ -n "$(seen)" ] || [ -s \(K3sPaths.moved) ]; then
        answer='the cluster record is missing (see: helix-infra failover status)'
      else
        # The cluster has never had a record.
        place=$here stage=serving
      fi ;;
    # S3's error documents can quote the access key, so only their code is kept.
    [1-9][0-9][0-9])
      answer="S3 answered ${answer##*status } $(printf '%s' "$answer" | sed -n 's|.*<Code>\\([A-Za-z]*\\)</Code>.*|\\1|p')" ;;
    esac
    if [ -z "$place" ] && [ -s \(K3sPaths.moved) ]; then
      echo "the cluster had moved to $(cat \(K3sPaths.moved)), and S3 does not say that it is back" >&2
      [ "$1" = leave ]
      exit
    fi
    if [ -z "$place" ]; then
      found "unknown $(printf '%s' "$answer" | tr -s '[:cntrl:]' ' ')"
      exit 0
    fi
    if [ "$place $stage" = "$here serving" ]; then
      rm -f \(K3sPaths.moved)
      case $(cat \(answer) 2>/dev/null) in
      moved*)
        # Where it goes on with its own data, the nodes have the taint yet.
        if [ "$1" = leave ] && kubectl get --raw /readyz >/dev/null; then
          every_node \(taint)-
          found here
        fi ;;
      *) found here ;;
      esac
      exit 0
    fi
    to=$(field destination)
    [ -n "$to" ] && [ "$to" != "$here" ] || to=$place
    found "moved $to"
    echo "$to" >\(K3sPaths.moved)
    echo "the cluster has moved to $to, so k3s does not run here; see: helix-infra failover status" >&2
    [ "$1" = leave ] || exit 1
    systemctl is-active --quiet k3s.service || exit 0
    # Agents would go on with their pods.
    every_node \(taint)=:NoExecute --overwrite
    sleep 30
    systemctl stop k3s.service
    [ ! -x \(K3sPaths.killScript) ] || \(K3sPaths.killScript) >/dev/null 2>&1

    """
  }
}

extension SiteCheck {
  /// Returns the checks for the servers among some hosts, if the cluster can fail over.
  package static func resources(
    on hosts: [HostName], in inventory: Inventory
  ) throws(Diagnostics) -> [any Resource] {
    guard let spec = inventory.cluster, let aws = inventory.aws, aws.version >= 2,
      aws.targets.contains(where: { $0.platform == .ec2 }),
      let bucket = try SnapshotBucket(spec, inventory), bucket.hasKeys
    else { return [] }
    return spec.k3s.servers.filter(hosts.contains).map {
      SiteCheck(
        host: $0, bucket: bucket, cluster: spec.name.value, place: inventory.target ?? "home",
        after: [ResourceAddress(host: $0, kind: K3sUnit.kind)])
    }
  }
}
