package import HelixModel
import HelixPlan

/// The type of the change that a node's hooks surround, as `HookAnnotation.node` records it.
package enum HookPurpose: String, Sendable {
  case restart, update

  package func beforeHook(on host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: HookStep.Phase.before.rawValue, name: rawValue)
  }

  package func afterHook(on host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: HookStep.Phase.after.rawValue, name: rawValue)
  }
}
