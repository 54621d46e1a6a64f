import HelixModel
import HelixPlan
import HelixSpec

/// The type of the change that a node's hooks surround, as `HookAnnotation.node` records it.
enum HookPurpose: String, Sendable {
  case restart, update

  func beforeHook(on host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: HookStep.Phase.before.rawValue, name: rawValue)
  }

  func afterHook(on host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: HookStep.Phase.after.rawValue, name: rawValue)
  }
}
