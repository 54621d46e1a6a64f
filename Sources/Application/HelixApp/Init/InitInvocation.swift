import HelixModel

/// An `init` command line that can be repeated for another inventory.
package struct InitInvocation {
  var name: String
  var limit: String?
  private let options: [String]

  /// Stores a command line; `options` are its words other than the name, the inventory and the limit.
  package init(name: String, limit: String?, options: [String]) {
    (self.name, self.limit, self.options) = (name, limit, options)
  }

  func command(inventory: String) -> FixCommand {
    let selection: [String] = ["-i", inventory] + (limit.map { ["--limit", $0] } ?? [])
    return .initProject([name] + selection + options)
  }
}
