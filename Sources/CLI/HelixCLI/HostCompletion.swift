import ArgumentParser
import HelixModel
import HelixSpec

/// Shell completion for the host and group names in the selected inventory.
enum HostCompletion {
  static var hosts: CompletionKind { completion { $0.hosts.map(\.name.rawValue) } }

  static var patterns: CompletionKind {
    completion { $0.hosts.map(\.name.rawValue) + $0.groups.map(\.name) }
  }

  private static func completion(_ names: @escaping @Sendable (Inventory) -> [String])
    -> CompletionKind
  {
    .custom { words, _, prefix in
      let path = Invocation(Array(words.dropFirst()))?.inventory
      let options = try? InventoryOptions.parse(path.map { ["--inventory", $0] } ?? [])
      guard let inventory = try? options?.read(skipsDecryption: true) else { return [] }
      // Omit names with special characters, because Bash expands completion candidates.
      return Set(names(inventory)).filter { $0.hasPrefix(prefix) && isPlain($0, and: "._-") }
        .sorted()
    }
  }
}
