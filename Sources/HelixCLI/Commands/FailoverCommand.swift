import ArgumentParser
import HelixFailover

/// Another site for the cluster.
struct FailoverCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "failover", abstract: "Move the cluster to AWS, rehearse that, and come back.",
    subcommands: [
      FailoverStatusCommand.self, FailoverPlanCommand.self, FailoverApplyCommand.self,
      FailoverDrillCommand.self, FailoverBackCommand.self, FailoverTemplateCommand.self,
    ])
}

/// Shows whether the targets are ready.
struct FailoverStatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status",
    abstract: "Show whether the targets are ready; exits with 1 when one is not.",
    discussion: """
      Checks the cluster record, the AWS credentials, the stack, the cluster's secrets, the token \
      of the newest snapshot, an SSH key in authorized-keys, and the source of k3s. It starts no \
      machine, and lists what only a drill can prove.
      """)

  @Argument(help: "A target of aws.yaml (default: all).")
  var name: String?

  @OptionGroup var options: ApplyOptions

  func run() async throws {
    try await options.withInterface { ui in
      try await Failover.status(of: name, options.settings(), ui)
    }
  }
}

/// What an operator may decide beside the target of a move.
struct FailoverOptions: ParsableArguments {
  @Option(help: "Restore this snapshot, by its name; what was written after it is lost.")
  var snapshot: String?

  @Option(
    help:
      "Repair a missing, outdated or undecodable cluster record: the site with the current data, home or a target."
  )
  var place: String?

  @Flag(help: "With --auto-approve: go on in the place of a run that may still be at work.")
  var takeOver = false

  var choices: FailoverChoices {
    FailoverChoices(snapshot: snapshot, activeSite: place, takeOver: takeOver)
  }
}

/// Shows what a failover would do.
struct FailoverPlanCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "plan", abstract: "Show what a failover would do; changes nothing.")

  @Argument(help: "A target of aws.yaml.")
  var name: String

  @Flag(help: "Of a cluster that runs at home.")
  var planned = false

  @OptionGroup var failover: FailoverOptions
  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("failover plan") }

  func run() async throws {
    try await options.withInterface { ui in
      try await Failover(name, failover.choices, options.settings(), ui).plan(isPlanned: planned)
    }
  }
}

/// Moves the cluster to a target.
struct FailoverApplyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "apply", abstract: "Move the cluster to a target.",
    discussion: """
      Starts the target's machines, stops what is left of the cluster where it lived, restores its \
      newest snapshot of etcd, runs the checks of aws.yaml, and sends users there. To approve, type \
      the target's name. If it is interrupted or fails, run it again: it goes on, on any machine.

      Refused while the cluster runs at home.
      """)

  @Argument(help: "A target of aws.yaml.")
  var name: String

  @Flag(help: "Move it although it runs at home, after a last snapshot.")
  var planned = false

  @OptionGroup var failover: FailoverOptions
  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("failover apply") }

  func run() async throws {
    try await options.withInterface { ui in
      try await Failover(name, failover.choices, options.settings(), ui)
        .move(to: name, isPlanned: planned)
    }
  }
}

/// Rehearses a failover.
struct FailoverDrillCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "drill", abstract: "Rehearse a failover beside the running cluster.",
    discussion: """
      Restores the newest snapshot on the target's machines, runs the checks of aws.yaml, deletes the \
      machines again, and says how long it took and how old the data was. Before any pod of the copy \
      starts, what would act on production is stopped: Flux, Argo CD, external-dns, tunnels, \
      autoscalers, Velero, all Jobs and CronJobs, and what the target's key quiet names.
      """)

  @Argument(help: "A target of aws.yaml.")
  var name: String

  @OptionGroup var failover: FailoverOptions
  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("failover drill") }

  func run() async throws {
    try await options.withInterface { ui in
      try await Failover(name, failover.choices, options.settings(), ui).drill()
    }
  }
}

/// Brings the cluster home.
struct FailoverBackCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "back", abstract: "Bring the cluster home from a target.",
    discussion: """
      Saves a last snapshot on the target, stops its machines, restores the snapshot on the hosts of \
      the inventory, sends users home, and deletes the target's machines. All servers at home must \
      be reachable; they may be new. If it is interrupted or fails, run it again: it goes on, on any \
      machine. While nothing has served on the target yet, the cluster at home goes on with its own \
      data.
      """)

  @Argument(help: "The target of aws.yaml on which the cluster runs.")
  var name: String

  @OptionGroup var failover: FailoverOptions
  @OptionGroup var options: ApplyOptions

  func validate() throws { try options.rejectFilters("failover back") }

  func run() async throws {
    try await options.withInterface { ui in
      try await Failover(name, failover.choices, options.settings(), ui).move(
        to: ClusterRecord.home)
    }
  }
}

/// Prints what CloudFormation gets.
struct FailoverTemplateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "template", abstract: "Print the CloudFormation template of a target.")

  @Argument(help: "A target of aws.yaml.")
  var name: String

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let inventory = try self.inventory.read()
      console.answer(try FailoverTarget(name, in: inventory).templateText)
    }
  }
}
