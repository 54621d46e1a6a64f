import HelixModel
import HelixSpec

/// Propagates `update_cache` to later `apt` tasks.
///
/// This is needed because a task does not refresh the package lists if it has nothing to install.
struct PackageRefreshes {
  /// The lowest maximum age of the package lists that any earlier task has set, in seconds, by host.
  private var maxAges: [HostName: Int] = [:]

  /// Returns the task's maximum age for the package lists, or nil if the task never refreshes them.
  ///
  /// As in Ansible, a `cache_valid_time` other than 0 implies `update_cache`.
  static func maxAge(_ arguments: Arguments) -> Int? {
    let seconds = arguments.text("cache_valid_time").flatMap { Int($0) } ?? 0
    return arguments.bool("update_cache") == true || seconds != 0 ? max(seconds, 0) : nil
  }

  /// Applies the cache settings of earlier tasks to an `apt` task.
  ///
  /// Returns nil if the task only refreshes the package lists.
  mutating func inherited(by call: TaskCall) -> TaskCall? {
    let maxAge = [maxAges[call.host], Self.maxAge(Arguments(call))].compactMap(\.self).min()
    maxAges[call.host] = maxAge
    let hasCacheArguments = ["update_cache", "cache_valid_time"].contains {
      call.arguments[$0] != nil
    }
    if call.arguments["name"] == nil, hasCacheArguments { return nil }
    guard let maxAge else { return call }
    var call = call
    let values: [(String, Value)] = [
      ("update_cache", .bool(true)), ("cache_valid_time", .integer(maxAge)),
    ]
    for (key, value) in values {
      call.arguments.set(
        .init(key: key, keyLocation: call.location, value: YAMLNode(value, at: call.location)))
    }
    return call
  }
}
