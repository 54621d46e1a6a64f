import HelixAWS
import HelixCluster
import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// Publishes the join script for an EC2 target's elastic group, and starts the autoscaler.
struct StartElasticAgents: ClusterOperation {
  let group: ElasticGroup
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    guard case .mirror(let mirror) = spec.k3s.artifacts else {
      throw Diagnostics(group.target.mirrorRequiredError)
    }
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    return [
      ElasticAgents(
        group: group, api: ClusterAPI(cluster: cluster, operation: .apply), mirror: mirror)
    ]
  }
}

/// A resource that stores the join script in Secrets Manager, starts the autoscaler and sets the group's minimum size.
struct ElasticAgents: Resource {
  private static let token = LearnedName("elastic join token")
  private static let unit = "helix-elastic-nodes"

  /// The script that the servers run every minute.
  static var timerScript: String {
    renderScript(.deleteElasticNodes(label: ElasticGroup.key))
  }

  let group: ElasticGroup
  let api: ClusterAPI
  /// The base URL of the k3s release files.
  let mirror: String

  private var cluster: K3sCluster { api.cluster }
  private var template: TargetTemplate { group.target.template }
  private var awsCLI: ScriptLibrary { .awsCLI(region: template.target.region.value) }

  var address: ResourceAddress { ResourceAddress(.cluster, kind: "elastic-group") }
  var requiredFacts: [FactQuery] { api.requiredFacts }

  func artifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    JoinScript.artifacts(of: cluster, machine: group.target.architecture, &facts)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let server: HostName
    switch try api.availability(&facts) {
    case .unavailable(let why): return .refused(why)
    case .available(let host), .starting(let host): server = host
    }
    let artifacts = artifacts(&facts)
    let script = joinScript(
      try JoinScript.installs(of: artifacts, in: cluster, group: ElasticGroup.name, facts))
    let version = try ClusterState.read(cluster, for: .apply, &facts).effectiveVersion
    let kubernetes = KubernetesAPI(server: server)
    // Create the autoscaler before the token. A later failover or failback deletes the token only if it finds the
    // autoscaler.
    let join = step(
      "token", "start cluster-autoscaler, and create a join token on \(server)", on: server,
      [
        kubernetes.apply(
          group.autoscalerObjects(minor: version.minor, onServers: true),
          titled: "apply cluster-autoscaler"),
        ElasticGroup.deleteJoinTokensInstruction(kubernetes),
        .learn(
          Self.token,
          script: "NO_PROXY='*' \(K3sPaths.binary) token create --ttl 0"
            + " --description \(ElasticGroup.tokenDescription) | tail -n 1"),
      ], timeout: 300)
    let cleanups = cluster.servers.map(\.host).filter { facts.isReachable($0) }.map {
      step(
        "timer-\($0)", "install the timer that deletes lost elastic nodes on \($0)", on: $0,
        cleanupTimerInstructions)
    }
    return .change(
      ResourceChange(
        .update,
        fields: [
          FieldChange(
            template.groupName(ElasticGroup.name), after: "at least \(group.minimum) instances")
        ],
        reason: "aws.yaml sets autoscale",
        steps: cleanups + [
          join,
          step(
            "script", "store the join script in Secrets Manager", on: .aws, after: [join.id],
            publishInstructions(script)),
        ]))
  }

  private func joinScript(_ installs: [ArtifactInstall]) -> JoinScript {
    JoinScript(
      cluster: cluster,
      group: JoinScript.Group(
        Located(ElasticGroup.name, at: template.target.name.location),
        labels: [ElasticGroup.key: "true"],
        taints: ["\(ElasticGroup.key)=true:NoSchedule"], identity: .awsIdentity,
        receivesSecretFiles: true),
      mirror: mirror, installs: installs, token: "\(learned: Self.token)")
  }

  /// Returns an error if the join script exceeds the limit of `SecretString` (Secrets Manager API reference).
  fileprivate func scriptSizeError(_ secrets: any SecretStore) -> Diagnostic? {
    // `TargetStatus` reports unreadable secrets.
    guard let script = try? secrets.fill(joinScript([]).script) else { return nil }
    // The token and the checksums of the downloads are not known before a failover.
    let reserve = 2048
    let size = script.value.reveal().count + reserve
    guard size > 65_536 else { return nil }
    return Diagnostic(
      "the join script for the elastic group of \(template.target.name.value) is too large",
      reason: "it needs about \(size / 1024 + 1) KB and Secrets Manager stores at most 64 KB,"
        + " so a failover would not start the group",
      remedy: "shorten the agents' k3s.files, or set role: server on those that agents do not need",
      at: template.target.name.location)
  }

  private func publishInstructions(_ script: JoinScript) -> [Instruction] {
    // Pipe through `cat`, because the script's stdin is a socket and cannot be opened as /dev/stdin.
    let store = renderScript(
      """
      \(awsCLI)
      cat | aws secretsmanager put-secret-value --secret-id \(template.joinSecret) --secret-string file:///dev/stdin
      """)
    // Suspend AZRebalance, which would terminate nodes without draining them (kubernetes/autoscaler#1744), and
    // ReplaceUnhealthy, which would delete the volumes of a hung node. Raising the minimum size also raises the desired
    // capacity (botocore's description of UpdateAutoScalingGroup).
    let resize = renderScript(
      """
      \(awsCLI)
      set -- --auto-scaling-group-name \(template.groupName(ElasticGroup.name))
      aws autoscaling suspend-processes "$@" --scaling-processes ReplaceUnhealthy AZRebalance &&
        aws autoscaling update-auto-scaling-group "$@" --min-size \(group.minimum)
      """)
    return [
      .feed(StdinScript("store the join script", script: store, input: script.script)),
      .run(titled: "set the minimum size of the elastic group", resize),
      .run(
        titled: "tag the elastic group with the labels of its nodes",
        template.nodeLabelScript(script.settings.words(of: "node-label"))),
    ]
  }

  private var cleanupTimerInstructions: [Instruction] {
    let path = "/var/lib/helix-infra/\(Self.unit)"
    let description = "[Unit]\nDescription=Deletes the nodes of terminated elastic instances\n\n"
    let files = [
      (path, Self.timerScript + "\n"),
      (
        "/etc/systemd/system/\(Self.unit).service",
        "\(description)[Service]\nType=oneshot\nExecStart=/bin/sh \(path)\n"
      ),
      (
        "/etc/systemd/system/\(Self.unit).timer",
        "\(description)[Timer]\nOnCalendar=minutely\n\n[Install]\nWantedBy=timers.target\n"
      ),
    ]
    return files.map { .write(FileWrite(path: $0, content: TemplateText($1))) }
      + [.run(script: "systemctl daemon-reload\nsystemctl enable --quiet --now \(Self.unit).timer")]
  }
}

extension ElasticGroup {
  /// Returns an error if a failover to this EC2 target could not store the join script.
  func joinScriptError(_ inventory: Inventory, _ secrets: any SecretStore) -> Diagnostic? {
    guard let spec = inventory.cluster, case .mirror(let mirror) = spec.k3s.artifacts,
      let cluster = try? K3sCluster(spec, inventory: inventory, managed: [])
    else { return nil }
    return ElasticAgents(
      group: self, api: ClusterAPI(cluster: cluster, operation: .apply), mirror: mirror
    )
    .scriptSizeError(secrets)
  }
}
