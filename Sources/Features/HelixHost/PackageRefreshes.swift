import HelixModel
import HelixSpec

/// Propagates `update_cache` to later `apt` tasks, because a task without changes does not refresh the package lists.
struct PackageRefreshes {
  /// The smallest maximum age, in seconds, that a task has set for the package lists of each host.
  private var maxAges: [HostName: Int] = [:]

  /// Returns the age at which a task refreshes the package lists, or nil if it never does.
  ///
  /// As in Ansible, a `cache_valid_time` other than 0 implies `update_cache`.
  static func maxAge(_ arguments: Arguments) -> Int? {
    let seconds = arguments.text("cache_valid_time").flatMap { Int($0) } ?? 0
    return arguments.bool("update_cache") == true || seconds != 0 ? max(seconds, 0) : nil
  }

  /// Returns an `apt` task with the cache settings of earlier tasks; nil if it only refreshes the package lists.
  mutating func inherited(by call: TaskCall) -> TaskCall? {
    let maxAge = [maxAges[call.host], Self.maxAge(Arguments(call))].compactMap(\.self).min()
    maxAges[call.host] = maxAge
    let concernsLists = ["update_cache", "cache_valid_time"].contains { call.arguments[$0] != nil }
    if call.arguments["name"] == nil, concernsLists { return nil }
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
