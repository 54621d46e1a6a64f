package import HelixModel
package import HelixSpec
package import HelixTemplates

/// The template variables that all hosts of an inventory share.
package final class SharedVariables: Sendable {
  /// The value of `inventory_dir`, as the user specified it.
  ///
  /// The value is nil in plays, because Ansible would provide an absolute path there.
  let folder: String?
  package let extraVariables: Mapping
  let hosts: [String: Host]
  let groups: GroupLists
  /// Ansible's implicit localhost: the machine that runs helix-infra.
  package let localhost: Host

  package init(_ inventory: Inventory, folder: String? = nil, extraVariables: Mapping) {
    self.folder = folder
    self.extraVariables = extraVariables
    hosts = Dictionary(inventory.hosts.map { ($0.name.rawValue, $0) }) { first, _ in first }
    groups = GroupLists(inventory)
    // The inventory's become settings are meant for the nodes, so they do not select the user on this machine.
    var variables = Mapping(
      inventory.localhostVariables.entries.filter { !$0.key.hasPrefix("ansible_become") })
    variables.undecryptedFile = inventory.localhostVariables.undecryptedFile
    localhost = Host(
      name: .controller, connection: Connection(address: HostName.controller.rawValue), groups: [],
      variables: variables, location: SourceLocation(file: "localhost"))
  }
}

/// The variables of one host without play variables, as exposed by `hostvars['name']`.
package final class HostScope: VariableScope {
  /// The reserved names of Ansible's magic variables.
  package static let magicVariableNames: Set<String> = [
    "group_names", "groups", "hostvars", "inventory_dir", "inventory_hostname",
    "inventory_hostname_short",
  ]
  private static let addressVariable = "ansible_host"

  package let host: Host
  private let shared: SharedVariables

  package init(_ host: Host, _ shared: SharedVariables) {
    self.host = host
    self.shared = shared
  }

  package var identity: String { host.name.rawValue }

  package func member(_ name: String) -> Member? {
    magicVariable(name) ?? extraVariable(name) ?? inventoryVariable(name)
  }

  package var memberNames: [String] {
    Self.magicVariableNames.union(shared.extraVariables.keys).union(host.variables.keys)
      .union([Self.addressVariable]).sorted()
  }

  package var undecryptedFile: String? {
    shared.extraVariables.undecryptedFile ?? host.variables.undecryptedFile
  }

  /// Looks up a magic variable, which no other variable can shadow.
  package func magicVariable(_ name: String) -> Member? {
    switch name {
    case "inventory_hostname": return .value(.text(identity))
    case "inventory_hostname_short":
      return .value(.text(identity.split(separator: ".").first.map(String.init) ?? identity))
    case "inventory_dir": return shared.folder.map { .value(.text($0)) }
    case "group_names":
      let groups = host.groups.filter { $0 != InventoryDraft.all }
      return .value(.list(groups.map { YAMLNode(.text($0), at: host.location) }))
    case "groups": return .scope(shared.groups)
    case "hostvars": return .scope(HostVariables(shared: shared))
    default: return nil
    }
  }

  /// Looks up an extra variable from the command line.
  package func extraVariable(_ name: String) -> Member? {
    shared.extraVariables[name].map(Member.unrendered)
  }

  /// Looks up an inventory variable; as in Ansible, `ansible_host` has a default.
  package func inventoryVariable(_ name: String) -> Member? {
    if let node = host.variables[name] { return .unrendered(node) }
    if name == Self.addressVariable { return .value(.text(host.connection.address)) }
    return FactNames.unsupportedFactMember(of: name)
  }
}

/// The magic variable `groups`: the hosts of every group, in Ansible's order.
struct GroupLists: VariableScope {
  let identity = "groups"
  private let tree: GroupTree
  /// The cached host lists of the first 32 groups.
  ///
  /// Templates read these lists once per host. The remaining lists are computed on demand, because caching every
  /// list takes quadratic time for nested groups.
  private var cachedHostLists: [String: Value] = [:]

  init(_ inventory: Inventory) {
    tree = GroupTree(inventory.groups)
    for name in tree.names.prefix(32) { cachedHostLists[name] = list(of: name) }
  }

  func member(_ name: String) -> Member? {
    tree.contains(name) ? .value(cachedHostLists[name] ?? list(of: name)) : nil
  }

  var memberNames: [String] { tree.names.sorted() }

  private func list(of name: String) -> Value {
    let place = SourceLocation(file: "inventory")
    return .list(tree.hosts(of: name).map { YAMLNode(.text($0.rawValue), at: place) })
  }
}

/// The magic variable `hostvars`: the variables of every host.
private struct HostVariables: VariableScope {
  let identity = "hostvars"
  let shared: SharedVariables

  func member(_ name: String) -> Member? {
    let implicit = name == HostName.controller.rawValue ? shared.localhost : nil
    return (shared.hosts[name] ?? implicit).map { .scope(HostScope($0, shared)) }
  }

  var memberNames: [String] { shared.hosts.keys.sorted() }
}

/// The names of Ansible's fact variables, which helix-infra does not provide.
enum FactNames {
  private static let facts: Set<String> = [
    "all_ipv4_addresses", "all_ipv6_addresses", "apparmor", "architecture", "bios_date",
    "bios_version", "cmdline", "date_time", "default_ipv4", "default_ipv6", "device_links",
    "devices", "distribution", "distribution_file_variety", "distribution_major_version",
    "distribution_release", "distribution_version", "dns", "domain", "effective_user_id", "env",
    "eth0", "fips", "form_factor", "fqdn", "hostname", "interfaces", "is_chroot", "kernel",
    "kernel_version", "loadavg", "lsb", "lvm", "machine", "machine_id", "memfree_mb",
    "memory_mb", "memtotal_mb", "mounts", "nodename", "os_family", "pkg_mgr", "processor",
    "processor_cores", "processor_count", "processor_nproc", "processor_vcpus", "product_name",
    "python", "python_version", "selinux", "service_mgr", "swapfree_mb", "swaptotal_mb",
    "system", "system_vendor", "uptime_seconds", "user_dir", "user_id", "userspace_architecture",
    "virtualization_role", "virtualization_type",
  ]

  /// If `name` is an Ansible fact, returns a placeholder that raises an error when a template uses it.
  ///
  /// If facts were merely undefined, the `default` filter would silently give a different result than in Ansible.
  static func unsupportedFactMember(of name: String) -> Member? {
    guard name.hasPrefix("ansible_") else { return nil }
    let fact = name.dropFirst("ansible_".count)
    guard fact == "facts" || fact == "local" || facts.contains(String(fact)) else { return nil }
    return .refused(
      reason: "Ansible gathers this fact at run time, but the plan needs its value earlier",
      remedy: "define your own variable in the inventory")
  }
}
