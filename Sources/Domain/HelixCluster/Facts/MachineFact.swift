package import HelixModel
package import HelixPlan
import HelixSpec

/// The properties of a machine that determine whether k3s can run on it.
package struct MachineFacts: Sendable, Hashable {
  /// The output of `uname -m`.
  package var architecture: String
  package var machineID: String
  package var bootID: String
  package var hostname: String
  package var system: String
  package var hasSystemd: Bool
  package var memoryKiB: Int?
  var hasSwap: Bool
  package var hasMemoryController: Bool
  /// Whether the host uses cgroup v1.
  ///
  /// Since Kubernetes 1.35, the kubelet does not start on cgroup v1 by default.
  package var usesCgroupV1: Bool
  package var data: DiskSpace
  package var binary: DiskSpace
  /// Every address of the host; empty if they could not be read.
  package var addresses: [String]
  package var interfaces: [Interface]
  /// The interface of the preferred default route.
  package var defaultInterface: String?
  package var familiesWithoutDefaultRoute: Set<IPFamily>
  /// The path of cmdline.txt on a Raspberry Pi.
  package var kernelCommandLineFile: String?
  /// The SELinux state, or nil if SELinux is disabled.
  package var selinux: SELinuxState?
  /// The `UnitMigration` drop-ins that are still regular files but could be replaced by links.
  package var unlinkedDropIns: [String] = []

  /// A network interface address and its prefix length.
  package struct Interface: Sendable, Hashable {
    package var name: String
    package var network: CIDR
  }

  /// The disk space and mount options of a directory that k3s writes to.
  package struct DiskSpace: Sendable, Hashable {
    package var path: String
    /// The free space, in KiB.
    package var free: Int?
    /// The capacity of the file system, in KiB.
    package var size: Int?
    /// Whether a drop-in on the host may override the eviction thresholds from the inventory.
    package var hasEvictionOverride: Bool
    var isReadOnly: Bool
    package var isNoexec: Bool
    package var mountPoint: String

    /// Parses the output of machine-resources.awk, using the keys that end in `suffix`.
    init(path: String, _ lines: FactLines, suffix: String) {
      self.path = path
      free = lines.number("free-\(suffix)")
      size = lines.number("size-\(suffix)")
      hasEvictionOverride = lines.has("eviction-override-\(suffix)")
      isReadOnly = lines.has("read-only-\(suffix)")
      isNoexec = lines.has("noexec-\(suffix)")
      mountPoint = lines["mount-\(suffix)"] ?? "/"
    }
  }

  /// An operation with disk space requirements, in KiB, for data and binaries.
  package enum Purpose {
    /// Needs space for unpacked binaries, images and the datastore, and for the current, previous and uploaded binary.
    case install
    /// Needs space for a second set of unpacked binaries, and for the uploaded binary.
    case upgrade
    /// Needs space for the datastore, logs and containers.
    case run

    fileprivate var requiredSpace: (verb: String, data: Int, binary: Int?) {
      switch self {
      case .install: ("installing", 1 << 20, 256 << 10)
      case .upgrade: ("upgrading", 256 << 10, 128 << 10)
      case .run: ("running", 64 << 10, nil)
      }
    }
  }

  /// Returns the first disk problem (read-only or low on space), including a script to investigate it.
  ///
  /// `threshold` is the free space in the data directory, in KiB, below which the kubelet evicts pods.
  package func diskProblem(
    to purpose: Purpose, threshold: Int = 0
  ) -> (summary: String, reason: String, advice: String, script: String)? {
    let needed = purpose.requiredSpace
    var demands: [(DiskSpace, Int?, Int)] = [(data, needed.data, 0), (binary, needed.binary, 0)]
    if threshold > 0 {
      let shared = data.mountPoint == binary.mountPoint ? needed.binary ?? 0 : 0
      demands.insert((data, needed.data + shared, threshold), at: 0)
    }
    for (space, needed, threshold) in demands {
      guard let needed else { continue }
      if space.isReadOnly {
        return (
          "has a read-only file system at \(space.path)", "k3s needs to write to that directory",
          "fix the cause, then remount it read-write; to see the mount and the kernel log",
          "findmnt -T \(shellQuoted(space.path)); journalctl -k -n 50"
        )
      }
      if let free = space.free, free < needed + threshold {
        let margin =
          threshold > 0 ? " above the kubelet's eviction threshold of \(threshold >> 10) MiB" : ""
        let alternative = threshold > 0 ? ", or lower the threshold in kubelet-arg" : ""
        return (
          "has insufficient disk space in \(space.path)",
          "\(purpose.requiredSpace.verb) k3s requires"
            + " \(needed >> 10) MiB\(margin), but only \(free >> 10) MiB are free",
          "free or add disk space\(alternative); to list the largest directories",
          "du -xh -d 3 \(shellQuoted(space.mountPoint)) | sort -h | tail"
        )
      }
    }
    return nil
  }

  package static let fact = Fact<MachineFacts>(
    "k3s-machine", command: command, setup: unitCache, parse: parse, summary: \.summary)

  private static let binaryDirectory = "/usr/local/bin"

  private static let command: Script = .machineFact

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> MachineFacts {
    let lines = FactLines(answer.output)
    guard let machine = lines["machine"] else {
      throw Diagnostic(
        "cannot detect the host's architecture", reason: "uname -m printed nothing")
    }
    return MachineFacts(
      architecture: machine, machineID: lines["machine-id"] ?? "", bootID: lines["boot-id"] ?? "",
      hostname: lines["hostname"] ?? "", system: lines["system"] ?? "an unknown system",
      hasSystemd: lines.has("systemd"), memoryKiB: lines.number("memory"),
      hasSwap: lines.has("swap"), hasMemoryController: lines.has("memory-controller"),
      usesCgroupV1: lines.has("cgroup-v1"),
      data: DiskSpace(
        path: lines["data-dir"] ?? K3sDataDirectory.standard.path, lines, suffix: "data"),
      binary: DiskSpace(path: binaryDirectory, lines, suffix: "binary"),
      addresses: words(of: lines["addresses"] ?? ""),
      interfaces: lines.all("interface").map(words).compactMap { words in
        // Also accept a bare address, because point-to-point links have no prefix length.
        guard words.count == 2, let network = CIDR(addressOrNetwork: words[1]) else { return nil }
        return Interface(name: words[0], network: network)
      },
      defaultInterface: lines["default-interface"],
      familiesWithoutDefaultRoute: Set(
        lines.all("no-default-route").compactMap(IPFamily.init(rawValue:))),
      kernelCommandLineFile: lines["cmdline-file"], selinux: SELinuxState(lines),
      unlinkedDropIns: lines.all("unlinked-drop-in"))
  }

  // Omits or rounds values that change on their own, such as uptime, free bytes and pod bridges.
  private var summary: String {
    let space = diskProblem(to: .install) == nil ? "enough disk space" : "low disk space"
    let memory = memoryKiB.map { "\(($0 + (1 << 20) - 1) >> 20) GiB" } ?? "unknown memory"
    return [
      hostname, architecture, system, "machine-id \(machineID)", memory, space,
      hasSwap ? "swap" : "no swap",
      hasMemoryController ? "memory cgroup" : "no memory cgroup",
    ].joined(separator: ", ")
  }
}

extension MachineFacts {
  /// The boot ID of the machine that runs helix-infra, which identifies it even from a container.
  ///
  /// The summary is constant, so that another machine can apply a saved plan.
  package static let localBootID = Fact<String>(
    "local-boot-id", command: "cat /proc/sys/kernel/random/boot_id",
    parse: { $0.output.trimmingWhitespace }, summary: { _ in "read" })
}
