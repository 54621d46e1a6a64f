import ArgumentParser
import HelixAWS
import HelixClusterRecord
import HelixFailover

/// The parent of the failover subcommands.
struct FailoverCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "failover",
    abstract: "Fail over to AWS, run drills, and fail back (experimental).",
    discussion: """
      The cluster normally runs at the primary site, which is named home and consists of the \
      hosts in the inventory. Failover targets are defined in aws.yaml; see \
      docs/guides/failover-targets.md.

      Failover is experimental: it has run only against mock AWS APIs. To test it in your \
      account, see docs/guides/drills.md#rehearse-without-your-cluster.

      Examples:
        helix-infra failover status
        helix-infra failover drill pilot-light
      """,
    subcommands: [
      FailoverStatusCommand.self, FailoverPlanCommand.self, FailoverApplyCommand.self,
      FailoverDrillCommand.self, FailoverBackCommand.self, FailoverConnectCommand.self,
      FailoverPolicyCommand.self, FailoverTemplateCommand.self,
    ])
}

/// Shows whether the failover targets are ready.
struct FailoverStatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status",
    abstract: "Check whether the failover targets are ready.",
    discussion: """
      Checks what a failover needs: your AWS credentials, SSH key and secrets, the CloudFormation \
      stack, the k3s download, and a backup of each volume. Also checks the token of the newest \
      snapshot, and the cluster record (the S3 object that names the active site). Starts no \
      instances, and lists what only a drill can verify. Exits with 1 if a target is not ready.

      Also lists what AWS bills at each target. With --json, prints one line per target; see \
      `helix-infra schema failover-status`.

      Examples:
        helix-infra failover status
        helix-infra failover status pilot-light
      """)

  @Argument(help: "Name of a target in aws.yaml (default: all targets).")
  var name: String?

  @OptionGroup var cluster: ClusterOptions

  func run() async throws {
    var options: ApplyOptions = try ApplyOptions.parse([])
    options.cluster = cluster
    try await options.withInterface { [options] ui in
      try await Failover.status(of: name.map { SiteName($0) }, options.settings(), ui)
    }
  }
}

/// The options shared by the failover, failback and drill commands.
struct FailoverOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Restore this snapshot instead of the newest. Except in a drill, newer data is lost.",
      valueName: "name"))
  var snapshot: String?

  @Option(
    help: ArgumentHelp(
      "Restore the volumes from this backup instead of the newest. Except in a drill, newer data is lost.",
      valueName: "name"))
  var backup: String?

  @Option(
    help: ArgumentHelp(
      """
      Repair the cluster record in S3 if it is missing, outdated or unreadable. Name the site that \
      has the current data: a target, or home for the primary site.
      """, valueName: "site")
  )
  var place: String?

  @Flag(
    help: "With --auto-approve, take the failover lock from another run that may still be active.")
  var takeOver = false

  var choices: FailoverChoices {
    FailoverChoices(
      snapshot: snapshot, backup: backup, activeSite: place.map { SiteName($0) }, takeOver: takeOver
    )
  }
}

/// The options of the commands that switch traffic.
struct TrafficOptions: ParsableArguments {
  @Flag(
    help: "Switch traffic without waiting for a Ready node, cluster DNS or the checks in aws.yaml.")
  var skipChecks = false
}

/// Shows what a failover would do.
struct FailoverPlanCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "plan", abstract: "Show what a failover would do.",
    discussion: """
      Changes nothing.

      Examples:
        helix-infra failover plan pilot-light
        helix-infra failover plan pilot-light --planned
      """)

  @Argument(help: "Name of a target in aws.yaml.")
  var name: String

  @Flag(help: "Show a planned failover, for a cluster that is still running at the primary site.")
  var planned = false

  @OptionGroup var failover: FailoverOptions
  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.withInterface { ui in
      try await Failover.of(SiteName(name), failover.choices, options.settings(), ui).plan(
        isPlanned: planned)
    }
  }
}

/// Fails over the cluster to a target.
struct FailoverApplyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "apply", abstract: "Fail over the cluster to a target.",
    discussion: """
      Starts the target's instances, and stops k3s at the site that the cluster is leaving. Then \
      restores the newest etcd snapshot at the target. If the target sets `restore`, also restores \
      the volumes. Switches traffic once a node is Ready, cluster DNS is ready and the checks in \
      aws.yaml pass. To approve, type the name of the target. If the failover is interrupted or \
      fails, run it again from any machine to resume.

      At an eks target, the failover restores selected namespaces from a Velero backup, and no \
      etcd snapshot. At an ecs target, it starts the target's services and does not stop the \
      cluster.

      Without --planned, the failover to an ec2 or eks target is refused while the cluster is \
      running at the primary site.

      Examples:
        helix-infra failover apply pilot-light
        helix-infra failover apply pilot-light --planned
      """)

  @Argument(help: "Name of a target in aws.yaml.")
  var name: String

  @Flag(
    help: """
      Fail over even though the cluster is running at the primary site. Saves a final volume \
      backup and etcd snapshot first.
      """)
  var planned = false

  @OptionGroup var traffic: TrafficOptions
  @OptionGroup var failover: FailoverOptions
  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.withInterface { ui in
      var choices = failover.choices
      choices.skipsChecks = traffic.skipChecks
      try await Failover.of(SiteName(name), choices, options.settings(), ui)
        .move(to: SiteName(name), isPlanned: planned)
    }
  }
}

/// Tests a failover on a temporary copy of the cluster.
struct FailoverDrillCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "drill", abstract: "Test a failover on a temporary copy of the cluster.",
    discussion: """
      Restores the newest snapshot and the volumes on the target's instances, runs the checks in \
      aws.yaml, deletes the instances, and reports the recovery time and the age of the data. The \
      drill fails if a restored workload does not become ready. To find the cause, read the pod \
      states, events and restore errors in .helix-infra/drills.

      Before any pod starts in the copy, the drill disables workloads that could affect \
      production: Flux, Argo CD, external-dns, tunnels, autoscalers, backups, all Jobs and \
      CronJobs, and the workloads listed under `quiet` in aws.yaml. At an ec2 target, the drill \
      also stops workloads that use host networking or network volumes. A firewall there lets pods \
      connect only to the copy itself and to the networks under `drill-egress`.

      At an eks target, the drill restores and deletes only the namespaces in \
      `restore.namespaces`. At an ecs target, it starts the services, runs the checks and stops \
      the services. At eks and ecs targets, the drill's workloads can reach production, so you \
      must set `unisolated-drills: true` in aws.yaml.

      If the drill is killed, AWS terminates its instances or ECS tasks an hour later.

      Examples:
        helix-infra failover drill pilot-light
      """)

  @Argument(help: "Name of a target in aws.yaml.")
  var name: String

  @OptionGroup var failover: FailoverOptions
  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.withInterface { ui in
      try await Failover.of(SiteName(name), failover.choices, options.settings(), ui).drill()
    }
  }
}

/// Fails back to the primary site.
struct FailoverBackCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "back", abstract: "Fail back from a target to the primary site.",
    discussion: """
      Saves a final volume backup and etcd snapshot at the target, and stops the target's \
      instances. Then restores the backup and the snapshot at the primary site, and switches \
      traffic there. Finally, snapshots the target's disks and deletes its instances.

      If the failover stopped before it had started the cluster and restored the volumes, the \
      failback restores nothing. The primary site then resumes with the data that it had before \
      the failover.

      From an eks target, the failback restores only the volumes, and the primary site keeps its \
      own etcd data. From an ecs target, the failback only switches traffic and stops the \
      services.

      All servers at the primary site must be reachable; they may be new hosts. If the failback \
      is interrupted or fails, run it again from any machine to resume.

      Examples:
        helix-infra failover back pilot-light
      """)

  @Argument(help: "Name of the target in aws.yaml where the cluster is running.")
  var name: String

  @Flag(
    help: """
      Resume the primary site with the data that it had before the failover. Everything written at \
      the target is discarded.
      """)
  var discardTarget = false

  @OptionGroup var traffic: TrafficOptions
  @OptionGroup var failover: FailoverOptions
  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func validate() throws {
    guard !discardTarget || failover.snapshot == nil && failover.backup == nil else {
      throw ValidationError("--discard-target restores nothing, so omit --snapshot and --backup")
    }
  }

  func run() async throws {
    try await options.withInterface { ui in
      var choices = failover.choices
      choices.discardsTarget = discardTarget
      choices.skipsChecks = traffic.skipChecks
      try await Failover.of(SiteName(name), choices, options.settings(), ui).move(
        to: .home, isPlanned: false)
    }
  }
}

/// Writes the local hosts file and kubeconfig for the active site.
struct FailoverConnectCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "connect", abstract: "Write the hosts file and kubeconfig of the active site.",
    discussion: """
      After a failover or failback, run this command on every other machine that manages the \
      cluster. Writes only local files: inventory/hosts-TARGET.yaml, and the kubeconfig if \
      cluster.yaml sets its path.

      Examples:
        helix-infra failover connect
      """)

  @OptionGroup var options: ApplyOptions
  @OptionGroup var filters: RejectedFilters

  func run() async throws {
    try await options.withInterface { ui in try await Failover.connect(options.settings(), ui) }
  }
}

/// Prints the CloudFormation template of a target.
struct FailoverTemplateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "template", abstract: "Print the CloudFormation template of a target.",
    discussion: """
      Examples:
        helix-infra failover template pilot-light
      """)

  @Argument(help: "Name of a target in aws.yaml.")
  var name: String

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      console.writeOutput(try FailoverTarget(SiteName(name), in: inventory).templateText)
    }
  }
}
