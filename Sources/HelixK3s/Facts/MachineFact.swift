import HelixModel
package import HelixPlan
import HelixSpec

/// What a machine is and whether k3s can run on it.
package struct MachineFacts: Sendable, Hashable {
  /// The word of `uname -m`.
  package var machine: String
  package var machineID: String
  package var bootID: String
  package var hostname: String
  package var system: String
  var hasSystemd: Bool
  package var memoryKiB: Int?
  var swaps: Bool
  var hasMemoryController: Bool
  /// The kubelet of Kubernetes 1.35 and later does not start there unless told to.
  var hasOldCgroups: Bool
  var data: DiskSpace
  var binary: DiskSpace
  /// Every address of the host; empty when it could not be told.
  package var addresses: [String]

  /// A place that k3s writes to.
  struct DiskSpace: Sendable, Hashable {
    var path: String
    /// In KiB.
    var free: Int?
    var isReadOnly: Bool
  }

  /// What is written to a host, in KiB of data and of binaries.
  package enum Purpose {
    /// Unpacked binaries, images and the datastore; the binary, the previous one and the upload.
    case install
    /// Binaries unpacked beside those that run; the upload.
    case upgrade

    fileprivate var needed: (data: Int, binary: Int) {
      switch self {
      case .install: (1 << 20, 256 << 10)
      case .upgrade: (256 << 10, 128 << 10)
      }
    }
  }

  /// The first place that cannot take what k3s brings; what is wrong, why, and how to mend it.
  func obstacle(to purpose: Purpose) -> (summary: String, reason: String, remedy: String)? {
    let needed = purpose.needed
    for (room, needed) in [(data, needed.data), (binary, needed.binary)] {
      if room.isReadOnly {
        return (
          "cannot be written to in \(room.path)", "its file system is mounted read-only",
          "see why: findmnt -T \(room.path); journalctl -k; then mount it read-write"
        )
      }
      if let free = room.free, free < needed {
        return (
          "has too little disk space in \(room.path)",
          "\(purpose == .install ? "a first install" : "another release") of k3s needs"
            + " \(needed >> 10) MiB there, and \(free >> 10) MiB are free",
          "free or add disk space"
        )
      }
    }
    return nil
  }

  package static let fact = Fact<MachineFacts>(
    "k3s-machine", command: command, parse: parse, summary: \.summary)

  private static let binaries = "/usr/local/bin"

  private static let command = """
    printf 'machine %s\\n' "$(uname -m)"
    helix_line() {
      helix_value=
      [ ! -r "$2" ] || IFS= read -r helix_value <"$2"
      printf '%s %s\\n' "$1" "$helix_value"
    }
    helix_line machine-id /etc/machine-id
    helix_line boot-id /proc/sys/kernel/random/boot_id
    helix_line hostname /proc/sys/kernel/hostname
    [ ! -d /run/systemd/system ] || echo systemd
    # A disk may be mounted at any folder of the path.
    helix_folder() {
      helix_at=$1
      until [ -d "${helix_at:-/}" ]; do helix_at=${helix_at%/*}; done
      printf '%s\\n' "${helix_at:-/}"
    }
    # An upload that broke off is gone on with.
    helix_part=$({ wc -c <\(K3sPaths.binary).part; } 2>/dev/null)
    df -Pk "$(helix_folder \(K3sPaths.data))" "$(helix_folder \(binaries))" | awk -v part="$helix_part" '
      { free[NR] = $4; at[NR] = $6 }
      END {
        while ((getline < "/proc/self/mounts") > 0) closed[$2] = $4 ~ /^ro(,|$)/
        if (NR == 3) { print "free-data", free[2]; printf "free-binary %.0f\\n", free[3] + part / 1024 }
        if (closed[at[2]]) print "read-only-data"
        if (closed[at[3]]) print "read-only-binary"
        while ((getline < "/proc/meminfo") > 0) {
          if ($1 == "MemTotal:") print "memory", $2
          if ($1 == "SwapTotal:" && $2 > 0) print "swap"
        }
        if ((getline line < "/sys/fs/cgroup/cgroup.controllers") > 0)
          memory = index(" " line " ", " memory ")
        else print "cgroup-v1"
        while (!memory && (getline < "/proc/cgroups") > 0) memory = $1 == "memory" && $4 == 1
        if (memory) print "memory-controller"
      }'
    # hostname omits addresses on the loopback interface, and on interfaces that are down.
    printf 'addresses %s %s\\n' "$(hostname -I 2>/dev/null)" \\
      "$(ip -o address show scope global 2>/dev/null | awk '{ sub("/.*", "", $4); printf "%s ", $4 }')"
    # Last, since a shell that cannot read it ends.
    . /etc/os-release && printf 'system %s\\n' "$PRETTY_NAME"
    """

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> MachineFacts {
    let lines = FactLines(answer.output)
    guard let machine = lines["machine"] else {
      throw Diagnostic(
        "the host did not report its architecture", reason: "uname -m printed nothing")
    }
    return MachineFacts(
      machine: machine, machineID: lines["machine-id"] ?? "", bootID: lines["boot-id"] ?? "",
      hostname: lines["hostname"] ?? "", system: lines["system"] ?? "an unknown system",
      hasSystemd: lines.has("systemd"), memoryKiB: lines.number("memory"),
      swaps: lines.has("swap"), hasMemoryController: lines.has("memory-controller"),
      hasOldCgroups: lines.has("cgroup-v1"),
      data: DiskSpace(
        path: K3sPaths.data, free: lines.number("free-data"),
        isReadOnly: lines.has("read-only-data")),
      binary: DiskSpace(
        path: binaries, free: lines.number("free-binary"), isReadOnly: lines.has("read-only-binary")
      ),
      addresses: words(of: lines["addresses"] ?? ""))
  }

  // Uptime, free bytes and pod bridges move by nature; only what they mean is told.
  private var summary: String {
    let room = obstacle(to: .install) == nil ? "room enough" : "little room"
    let memory = memoryKiB.map { "\(($0 + (1 << 20) - 1) >> 20) GiB" } ?? "unknown memory"
    return [
      hostname, machine, system, "machine-id \(machineID)", memory, room,
      swaps ? "swap" : "no swap",
      hasMemoryController ? "memory cgroup" : "no memory cgroup",
    ].joined(separator: ", ")
  }
}
