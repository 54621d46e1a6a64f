import TestSupport

/// Generates random systemd units and a valid Ansible playbook.
///
/// The playbook changes the units and other host settings. It has no modprobe task, because Ansible's module fails on a
/// kernel without loadable modules.
struct RandomHostTasks {
  private enum Unit: CaseIterable {
    case plain, `static`, indirect, alias, instance, linked, oneshot
    case enabledAtRuntime, masked, maskedAtRuntime
  }

  /// The kernel parameters, each with its default value and its test values.
  ///
  /// The test values include forms that Ansible or the kernel normalizes.
  private static let parameters: [(name: String, initial: String, values: [String])] = [
    ("tcp_fin_timeout", "60", ["33", "\" 34 \"", "\"0x23\"", "\"044\""]),
    ("tcp_slow_start_after_idle", "1", ["false", "no", "\"Off\"", "\"n\"", "0"]),
    ("tcp_no_metrics_save", "0", ["true", "yes", "\"ON\"", "\"t\"", "\"1\""]),
    ("tcp_rmem", "4096 131072 6291456", [#""8192\t87380   6291456""#, "\"8192 87380\""]),
    ("ip_local_reserved_ports", "", ["\"20002,20001,20000\"", "\"20100-20102,20103\""]),
  ]

  /// The names of the kernel parameters that the tasks change.
  static var parameterNames: [String] { parameters.map { "net.ipv4.\($0.name)" } }

  /// A command that resets the kernel parameters.
  ///
  /// Reinstalling a node does not reset them, because its network namespace is preserved.
  static var resetScript: String {
    parameters.map { "echo '\($0.initial)' >/proc/sys/net/ipv4/\($0.name)" }
      .joined(separator: "\n")
  }

  private var random: SeededGenerator
  private var unitDefinitionCommands = ["set -e", resetScript, "cd /usr/lib/systemd/system"]
  private var unitStateCommands: [String] = []
  private var tasks: [String] = []

  init(seed: UInt64, unitsOfEachType: Int) {
    random = SeededGenerator(seed: seed)
    for (index, unit) in (0..<unitsOfEachType).flatMap({ _ in Unit.allCases }).enumerated() {
      addTask(for: unit, named: defineUnit(unit, "random-\(index)"))
    }
    for parameter in Self.parameters { addTask(for: parameter.name, parameter.values) }
    tasks += [
      "sysctl: { name: net.ipv4.route.flush, value: 1, sysctl_file: /etc/sysctl.d/60-flush.conf }",
      "hostname: { name: \(pick(["Node-A", "node.Example.COM", String(repeating: "n", count: 63)])) }",
      "timezone: { name: \(pick(["Europe/Berlin", "Europe/Bratislava", "Etc/GMT+3"])) }",
    ]
    tasks.shuffle(using: &random)
  }

  /// The script that gives a host its initial state.
  var setup: String {
    (unitDefinitionCommands + ["systemctl daemon-reload"] + unitStateCommands).joined(
      separator: "\n")
  }

  var playbook: String {
    "- hosts: all\n  become: true\n  gather_facts: false\n  tasks:\n"
      + tasks.map { "    - \($0)\n" }.joined()
  }

  /// Adds a unit with a random state to the setup script, and returns the unit name to use in the task.
  private mutating func defineUnit(_ unit: Unit, _ name: String) -> String {
    let service = #"[Service]\nExecStart=/bin/sleep infinity\n"#
    let install = #"[Install]\nWantedBy=multi-user.target\n"#
    var (file, text, used) = ("\(name).service", service + install, name)
    switch unit {
    case .plain, .masked, .maskedAtRuntime: break
    case .static: text = service
    case .indirect:
      text = service + #"[Install]\nAlso=%N.timer\n"#
      unitDefinitionCommands.append(
        #"printf %b '[Timer]\nOnCalendar=2099-01-01\n\#(install)' >\#(name).timer"#)
    case .alias:
      used = "\(name)-alias"
      unitDefinitionCommands.append("ln -s \(file) \(used).service")
    case .instance: (file, used) = ("\(name)@.service", "\(name)@a")
    case .linked:
      (file, text) = ("/opt/\(file)", pick([service, text]))
      unitStateCommands.append("systemctl -q link \(file)")
    case .oneshot: text = #"[Service]\nType=oneshot\nExecStart=/bin/touch /srv/%N\n"# + install
    case .enabledAtRuntime:
      text = pick([service, text])
      unitStateCommands.append("systemctl -q add-wants --runtime multi-user.target \(name)")
    }
    unitDefinitionCommands.append("printf %b '\(text)' >\(file)")
    let real = unit == .alias ? name : used
    if text.contains("[Install]"), pick([true, false]) {
      unitStateCommands.append("systemctl -q enable \(real)")
    }
    if unit != .oneshot, pick([true, false]) {
      unitStateCommands.append("systemctl start \(real)")
    }
    if unit == .masked { unitStateCommands.append("systemctl -q mask \(name)") }
    if unit == .maskedAtRuntime { unitStateCommands.append("systemctl -q mask --runtime \(name)") }
    return used + pick(["", ".service"])
  }

  private mutating func addTask(for unit: Unit, named name: String) {
    var settings = [
      pick(["enabled: true", "enabled: false"]), pick(["state: started", "state: stopped", ""]),
    ]
    switch unit {
    case .masked: settings.append("masked: false")
    case .maskedAtRuntime: settings = [pick(["masked: true", "masked: false"])]
    // Keep a linked unit enabled. Disabling removes the unit, so a second run would fail even with Ansible.
    case .linked: settings[0] = "enabled: true"
    case .oneshot: settings[1] = "state: started"
    case .plain: settings = pick([settings, ["masked: true", "enabled: false", "state: stopped"]])
    case .alias: settings = pick([settings, settings, ["masked: true"]])
    default: break
    }
    let arguments = (["name: \(name)"] + settings).filter { !$0.isEmpty }.joined(separator: ", ")
    tasks.append("\(pick(["systemd", "systemd_service"])): { \(arguments) }")
  }

  private mutating func addTask(for parameter: String, _ values: [String]) {
    let name = pick([
      "net.ipv4.\(parameter)", "net/ipv4/\(parameter)", "\" net.ipv4.\(parameter) \"",
    ])
    let file = pick(["", ", sysctl_file: /etc/sysctl.d/60-random.conf"])
    let timing = pick(["", ", sysctl_set: true", ", sysctl_set: true, reload: false"])
    tasks.append("sysctl: { name: \(name), value: \(pick(values))\(file)\(timing) }")
  }

  private mutating func pick<Choice>(_ choices: [Choice]) -> Choice {
    choices[Int.random(in: choices.indices, using: &random)]
  }
}
