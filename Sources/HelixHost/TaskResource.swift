package import HelixModel
package import HelixPlan
package import HelixSpec

/// A resource that a playbook asks for by a module's name.
package protocol TaskResource: Resource {
  /// What a playbook may say to it; the first name is the one it is known by.
  static var module: ModuleSpec { get }
  /// Whether it is meant, where several kinds share a module.
  static func handles(_ call: TaskCall) -> Bool
  /// - Throws: every argument that makes no sense, at its place.
  init(_ call: TaskCall) throws(Diagnostics)
}

extension TaskResource {
  package static func handles(_ call: TaskCall) -> Bool { true }
  package var isRefusalLocal: Bool { true }
}
