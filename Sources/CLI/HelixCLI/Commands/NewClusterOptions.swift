import ArgumentParser
import HelixApp
import HelixInventory
import HelixModel
import HelixSpec

/// The `init` options for creating a new cluster.
struct NewClusterOptions: ParsableArguments {
  @Option(
    parsing: .upToNextOption,
    help: ArgumentHelp(
      "IP addresses or DNS names of a new cluster's servers; repeatable.", valueName: "address"))
  var server: [String] = []

  @Option(
    parsing: .upToNextOption,
    help: ArgumentHelp(
      "IP addresses or DNS names of a new cluster's agents; repeatable.", valueName: "address"))
  var agent: [String] = []

  @Option(help: "SSH user on a new cluster's hosts: root, or a user with sudo.")
  var user: String?

  @Option(
    name: .customLong("k3s-version"),
    help: ArgumentHelp(
      "k3s version of a new cluster (default: a recent stable one).", valueName: "tag"))
  var k3sVersion: String?

  @Option(
    help: ArgumentHelp(
      "Virtual IP for a new cluster's API: an unused address in the servers' network.",
      valueName: "address"))
  var vip: String?

  var isRequested: Bool { !server.isEmpty || !agent.isEmpty || (user ?? k3sVersion ?? vip) != nil }

  /// Writes the project into the working directory, without contacting any host.
  func writeProject(
    named name: String, _ options: InventoryOptions, _ invocation: InitInvocation,
    _ console: Console
  ) throws {
    let inventory = try NewInventory(name: name, servers: server, agents: agent, user: user)
    guard options.extraVars.isEmpty else {
      throw Diagnostics(
        Diagnostic(
          "cannot use --extra-vars with --server",
          reason: "init does not store variables",
          remedy: "omit the option, and add the variables to the inventory afterwards"))
    }
    if let vip, vip.contains("/") {
      throw Diagnostics(
        Diagnostic(
          "invalid virtual IP \"\(vip)\"", reason: "--vip takes an address without a prefix length",
          remedy: "pass an address such as 192.168.1.10"))
    }
    if let vip, (server + agent).contains(vip) {
      throw Diagnostics(
        Diagnostic(
          "the virtual IP \(vip) is the address of a host",
          reason: "a virtual IP moves between the servers",
          remedy: "pass an unused address in the servers' network to --vip"))
    }
    let ambiguities = misplacedNameDiagnostics(
      in: Array(CommandLine.arguments.dropFirst()), name: name)
    if ambiguities.contains(where: { $0.severity == .error }) { throw Diagnostics(ambiguities) }
    let project = try NewProject(
      inventory, in: options.path, version: k3sVersion, virtualIP: vip,
      vault: options.vault.vault(), invocation: invocation)
    if let key = project.key { console.writeOutput(Self.text(about: key)) }
    let (paths, warnings) = try project.write()
    console.writeOutput(paths.map { "Wrote \($0).\n" }.joined())
    let ansible = options.selection.clusterFileWarning(
      hostsFiles: ["\(project.directory)/hosts.yaml"])
    console.report(ambiguities + warnings + [ansible].compactMap(\.self))
    console.writeOutput(Self.nextSteps(name, in: project.directory))
  }

  /// Reports trailing values of `--server` and `--agent` that were probably meant as the cluster name.
  ///
  /// Nothing is reported if the user gave a cluster name. The diagnostic is an error if the value is the only
  /// unqualified host name, and a warning otherwise.
  private func misplacedNameDiagnostics(in arguments: [String], name: String) -> [Diagnostic] {
    let values = server + agent + [user ?? ""]
    guard arguments.count(where: { $0 == name }) <= values.count(where: { $0 == name }) else {
      return []
    }
    let short = (server + agent).filter { isPlain($0, and: "-") }
    return short.compactMap { word in
      guard let index = arguments.lastIndex(of: word), index > 0,
        !["--server", "--agent"].contains(arguments[index - 1]),
        arguments.dropFirst(index + 1).first?.hasPrefix("-") != false
      else { return nil }
      return Diagnostic(
        "\"\(word)\" is read as the address of a host, not as the cluster name",
        reason: "--server and --agent take all the words that follow them",
        remedy: "put the cluster name directly after init; the default name is \(name)",
        severity: short.count == 1 ? .error : .warning)
    }
  }

  static func text(about key: UserAgeKey) -> String {
    key.isNew
      ? "Generated the age key \(key.source).\n"
        + "Back it up: without it, the cluster token cannot be decrypted.\n"
      : "Using the age key in \(key.source).\n"
  }

  private static func nextSteps(_ name: String, in directory: String) -> String {
    let path = KubectlConfig.defaultPath
    let file = KubectlConfig.path == path ? "" : " --kubeconfig \(path)"
    return """

      Next: \(RunCommands.current.line(of: .apply))
        Add --ask-become-pass if sudo requires a password.
      Then: kubectl\(file) --context \(name) get nodes
      To deploy applications, see the comment in \(directory)/cluster.yaml.

      """
  }
}
