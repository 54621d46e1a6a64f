import HelixCluster
import HelixModel
import HelixSpec

/// The preflight checks of a machine's kernel, disks and routes.
struct MachineChecks {
  let node: K3sNode
  let machine: MachineFacts
  let state: K3sHostState
  let isNewNode: Bool
  let version: K3sVersion

  var problems: [HostProblem] {
    [
      memoryCgroupProblem, cgroupVersionProblem, diskSpaceProblem, noexecProblem,
      defaultRouteProblem,
      machine.selinux?.missingPolicyProblem(on: node),
    ].compactMap(\.self)
  }

  private var settings: K3sSettings { node.cluster.settings(of: node.host, node.role) }
}

// MARK: - Cgroups

extension MachineChecks {
  private static let bootFiles = ["/boot/", "/etc/default/grub", "cmdline.txt"]

  private var memoryCgroupProblem: HostProblem? {
    guard !machine.hasMemoryController else { return nil }
    let role = RoleSpec.raspberryPi.name
    let parameters = KernelCommandLine.parameters.joined(separator: " ")
    let lacksRole = machine.kernelCommandLineFile != nil && !node.cluster.rolesInRun.contains(role)
    return node.problem(
      "memory-cgroup", "\(node.host) has no memory cgroup",
      reason: "the kubelet cannot limit memory without it",
      remedy: lacksRole
        ? "add this line to the roles of the play, before \(RoleSpec.k3s.name): - \(role)"
        : "add \(parameters) to the kernel command line and reboot",
      fixedBy: Self.bootFiles, blocks: .everyNode)
  }

  private var cgroupVersionProblem: HostProblem? {
    guard machine.usesCgroupV1, version.minor >= 35,
      settings["kubelet-arg"]?.texts.contains("fail-cgroupv1=false") != true
    else { return nil }
    return node.problem(
      "cgroup-version", "\(node.host) uses cgroup v1",
      reason: "the kubelet of \(version) does not start with cgroup v1",
      remedy:
        "boot the host with systemd.unified_cgroup_hierarchy=1, or add fail-cgroupv1=false to kubelet-arg",
      fixedBy: Self.bootFiles, blocks: .everyNode)
  }
}

// MARK: - Disks

extension MachineChecks {
  private static let mountFiles = ["/etc/fstab", "*.mount"]

  private var diskSpaceProblem: HostProblem? {
    node.diskError(to: isNewNode ? .install : .run, on: machine).map {
      HostProblem(
        name: "disk", diagnostic: $0, host: node.host, fixKeywords: Self.mountFiles + ["kubelet"])
    }
  }

  /// The problem to report if the data or binary directory is mounted `noexec`.
  ///
  /// k3s extracts its binaries to the data directory and runs them there (k3s cmd/k3s/main.go, `stageAndRun`).
  private var noexecProblem: HostProblem? {
    for space in [machine.data, machine.binary] where space.isNoexec {
      let mount = space.mountPoint
      return node.problem(
        "noexec", "\(space.path) on \(node.host) is on a file system that is mounted noexec",
        reason: "k3s runs programs from that directory",
        remedy: "remove noexec from the entry of \(mount) in /etc/fstab, and remount it:"
          + " \(.asRoot("mount -o remount,exec \(shellQuoted(mount))", on: node.host))",
        fixedBy: Self.mountFiles)
    }
    return nil
  }
}

// MARK: - The default route

extension MachineChecks {
  /// The problem to report if k3s needs a default route and the host has none.
  ///
  /// k3s uses the route to choose the node's address (pkg/util/net.go, `GetHostnameAndIPs`). Flannel uses the route to
  /// choose its interface (pkg/agent/flannel/flannel.go, `LookupExtInterface`).
  /// With `flannel-iface`, no route is needed.
  private var defaultRouteProblem: HostProblem? {
    let missing = machine.familiesWithoutDefaultRoute
    guard !missing.isEmpty, !isSet("flannel-iface"), !isSet("vpn-auth"), !isSet("vpn-auth-file")
    else { return nil }
    let networks = node.cluster.podNetworks
    let family: IPFamily = networks.allSatisfy { $0.base.family == .ipv6 } ? .ipv6 : .ipv4
    let address = IPAddress(node.member.address)
    // Also count the `node-ip` that `NodeSettings` derives from the inventory address.
    let hasNodeIP =
      isSet("node-ip")
      || machine.addresses.contains(node.member.address)
        && networks.allSatisfy { $0.base.family == address?.family }
    let reason: String
    if node.cluster.providesNetwork, !isSet("disable-agent"), missing.contains(family) {
      reason = "flannel uses the interface of the default route, and k3s exits without one"
    } else if !hasNodeIP, missing.count == IPFamily.allCases.count {
      reason = "k3s takes the node's address from the default route, and exits without one"
    } else {
      return nil
    }
    // Suggest a route without a gateway, which needs no router. Its high metric lets a real default route win.
    let interfaces = machine.interfaces.filter { $0.network.base.family == family }
    let device =
      (interfaces.first { $0.network.base == address } ?? interfaces.first)?.name ?? "INTERFACE"
    return node.problem(
      "default-route", "\(node.host) has no \(family.rawValue) default route", reason: reason,
      remedy: "add a default route to the host's network configuration. On a network without a"
        + " gateway, this route is enough until the next boot:"
        + " \(.asRoot("ip \(family == .ipv6 ? "-6 " : "")route add default dev \(shellQuoted(device)) metric 50000", on: node.host))",
      fixedBy: HostProblem.networkKeywords)
  }

  private func isSet(_ key: String) -> Bool {
    settings[key] != nil || state.settings.valueOutsideConfigFile(node.role, key) != nil
  }
}

extension SELinuxState {
  /// Returns a problem if SELinux is enforcing but the k3s policy is not installed.
  ///
  /// The upstream install.sh also fails in this case.
  func missingPolicyProblem(on node: K3sNode) -> HostProblem? {
    guard isEnforcing, !hasPolicy else { return nil }
    let remedy: Remedy? = policyPackage.map { package in
      "\(package.needsReboot ? "install the policy, then reboot" : "install the policy"):"
        + " \(.asRoot(package.installCommand, on: node.host))"
    }
    return node.problem(
      "selinux", "\(node.host) enforces SELinux, but the k3s-selinux policy is not installed",
      reason: "without the policy, SELinux prevents k3s from starting pods",
      remedy: remedy
        ?? "k3s publishes the policy only for RPM-based distributions; build it from"
        + " https://github.com/k3s-io/k3s-selinux, load it with semodule, and copy it to"
        + " /usr/share/selinux/packages/k3s.pp",
      fixedBy: ["/etc/selinux/", "*-selinux"])
  }
}
