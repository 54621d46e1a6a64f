import HelixCluster
import HelixLinodeAPI
import HelixModel
import HelixPreflight
import HelixSpec

/// The memory that the kubelet of a pool machine withholds from pods.
///
/// k3s reserves none and sets no memory threshold, so a small machine would accept a pod that does not fit.
struct PoolMemory {
  /// The megabytes of the largest type that gets a reservation.
  private static let smallMachine = 4096
  /// The agent needs about 275 MB (docs.k3s.io, "Resource Profiling"), and the rest is for the system and a VPN.
  private static let reservation = "kube-reserved=memory=400Mi"
  private static let reservationNames = ["kube-reserved", "system-reserved"]

  let type: LinodeType

  /// Returns the kubelet arguments for what the user's settings leave open.
  func defaultArguments(for settings: K3sSettings, files: [String]) -> [String] {
    let names = Set(arguments(in: settings).map(\.name))
    // An argument would override the user's configuration file.
    guard names.isDisjoint(with: ["config", "config-dir"]),
      !files.contains(where: { $0.contains("/kubelet.conf.d/") })
    else { return [] }
    var defaults: [String] = []
    if type.memory <= Self.smallMachine, names.isDisjoint(with: Self.reservationNames) {
      defaults.append(Self.reservation)
    }
    if !names.contains("eviction-hard") {
      defaults.append("eviction-hard=memory.available<100Mi,\(EvictionThreshold.defaultRules)")
    }
    return defaults
  }

  /// Returns the difference between a node's memory capacity and its allocatable memory.
  func reservedMebibytes(by settings: K3sSettings) -> Int {
    var amounts: [String: Int] = [:]
    for (name, value) in arguments(in: settings)
    where name == "eviction-hard" || Self.reservationNames.contains(name) {
      let prefix = name == "eviction-hard" ? "memory.available<" : "memory="
      let entries = value.split(separator: ",").map { String($0).trimmingWhitespace }
      guard let entry = entries.last(where: { $0.hasPrefix(prefix) }) else { continue }
      amounts[name] = EvictionThreshold.kibibytes(
        String(entry.dropFirst(prefix.utf8.count)), of: Double(type.memory * 1024))
    }
    return amounts.values.reduce(0, +) / 1024
  }

  private func arguments(in settings: K3sSettings) -> [(name: String, value: String)] {
    settings.words(of: "kubelet-arg").map(ComponentArgument.parse)
  }
}
