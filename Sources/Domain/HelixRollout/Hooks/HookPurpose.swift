package import HelixModel
import HelixPlan

/// The type of change that triggers a node's hooks, stored in `HookAnnotation.node`.
package enum HookPurpose: String, Sendable {
  case restart, update

  package func beforeHookAddress(on host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: HookStep.Phase.before.rawValue, name: rawValue)
  }

  package func afterHookAddress(on host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: HookStep.Phase.after.rawValue, name: rawValue)
  }
}
