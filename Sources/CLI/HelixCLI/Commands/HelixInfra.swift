package import ArgumentParser
import Glibc
package import HelixApp
import HelixFailover
import HelixLinode
import HelixModel
import HelixRun
import HelixSSH
import HelixSystem

/// The root command.
///
/// The `helix-infra` executable only calls `runProcess()`.
package struct HelixInfra: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "helix-infra",
    abstract: "Plan and apply k3s clusters over SSH.",
    discussion: """
      Compares an Ansible inventory and playbooks with the current state of every host, shows the \
      differences as a plan, and applies the plan as a dependency graph of steps.

      Exit status:
        0    success
        1    failure
        2    changes are pending (plan --detailed-exitcode, drift, upgrade status),
             or the cluster has warnings (status --detailed-exitcode)
        3    partially applied
        4    refused as unsafe
        5    another run holds the lock
        64   usage error or invalid input
        130  interrupted

      Paths that start with docs/ refer to the manual, which is installed in \
      share/doc/helix-infra. For shell completion, use --generate-completion-script bash, zsh or \
      fish.

      Examples:
        helix-infra init --help
        helix-infra plan
        helix-infra apply
      """,
    version: Build.version,
    groupedSubcommands: [
      CommandGroup(
        name: "Plan and apply",
        subcommands: [
          InitCommand.self, ValidateCommand.self, PlanCommand.self, ApplyCommand.self,
          DriftCommand.self, ShowCommand.self, HistoryCommand.self, ReportCommand.self,
        ]),
      CommandGroup(
        name: "Cluster",
        subcommands: [
          StatusCommand.self, KubeconfigCommand.self, UpgradeCommand.self, NodeCommand.self,
          EtcdCommand.self,
          TokenCommand.self, SecretsEncryptCommand.self, CertificateCommand.self, PoolCommand.self,
          FailoverCommand.self, ResetCommand.self,
          UnlockCommand.self, SupportBundleCommand.self,
        ]),
      CommandGroup(
        name: "Host",
        subcommands: [
          InventoryCommand.self, FactsCommand.self, LogsCommand.self, ExecCommand.self,
          ConnectionsCommand.self,
        ]),
      CommandGroup(name: "Secrets", subcommands: [SecretsCommand.self]),
      CommandGroup(
        name: "Other",
        subcommands: [GraphCommand.self, SimulateCommand.self, SchemaCommand.self]),
    ])

  package init() {}

  /// Runs the command line and exits the process.
  ///
  /// Skips the `atexit` handlers, because OpenSSL's handler frees memory that an open libssh2 connection may still use.
  package static func runProcess() async -> Never {
    HomeDirectory.export()
    var status = ExitCode.success
    let hints = UsageHints(arguments: Array(CommandLine.arguments.dropFirst()))
    do {
      if let mistake = hints.versionOptionError { throw ValidationError(mistake) }
      var command = try await asyncParseAsRoot()
      // Parsing the words again loads the syntax of all commands, so do it only if the option may be repeated.
      if hints.arguments.count(where: { $0.hasPrefix("-i") || $0.hasPrefix("--inventory") }) > 1,
        let warning = Invocation(hints.arguments)?.repeatedInventoryWarning
      {
        Console().report([warning])
      }
      if var command = command as? any AsyncParsableCommand {
        try await command.run()
      } else {
        try command.run()
      }
    } catch {
      status = exitCode(for: error)
      var text = HelpSections.arranged(
        PrivateKeys.hidden(in: fullMessage(for: error)),
        inFull: hints.arguments.contains("--help-hidden"))
      if status == .validationFailure,
        let hint = hints.unknownCommandHint ?? hints.unknownOptionHint
      {
        let unexpected = text.prefix { $0 != "\n" }
        text = "Error: \(hint)" + text.dropFirst(unexpected.count)
      }
      let stream = status.isSuccess ? STDOUT_FILENO : STDERR_FILENO
      if !text.isEmpty { try? LocalFile.write("\(text)\n".utf8, to: stream) }
    }
    restoreTerminals()
    fflush(nil)
    _exit(status.rawValue)
  }
}

extension Catalogue {
  /// Every feature of helix-infra.
  package static let all = core.addingLinode().addingFailover()
}
