internal import HelixModel
import HelixSpec

/// The local file or directory tree that a task copies to a host.
struct CopySource {
  struct Item {
    /// The path relative to the destination.
    var name: String
    var content: Content
  }

  enum Content {
    case text(YAMLNode)
    case bytes([UInt8])
    case folder
  }

  var items: [Item]
  var isFolder: Bool

  static func file(_ path: String, _ content: YAMLNode) -> CopySource {
    CopySource(
      items: [Item(name: FilePath.name(of: path), content: .text(content))], isFolder: false)
  }

  /// Expands a task into one call per file and directory.
  func calls(_ task: TaskCall, at place: SourceLocation) -> [TaskCall] {
    let arguments = task.arguments
    let destination = arguments["dest"]?.text ?? ""
    let mode = arguments["directory_mode"]
    var shared = task
    shared.arguments = Mapping(arguments.entries.filter { $0.key != "directory_mode" })
    if isFolder || destination.hasSuffix("/") {
      // Always set `directory_mode`, so that new parent directories get the task's owner, as in Ansible. The fallback
      // value `u+rwx` leaves mkdir's default mode unchanged.
      shared.arguments.set("directory_mode", mode?.value ?? .text("u+rwx"), at: place)
    } else {
      shared.sourceName = items.first?.name
    }
    return items.map { item in
      var call = shared
      if isFolder || destination.hasSuffix("/") {
        let folder = destination.hasSuffix("/") ? String(destination.dropLast()) : destination
        call.arguments.set("dest", .text("\(folder)/\(item.name)"), at: place)
      }
      switch item.content {
      case .text(let text): call.arguments.set("content", text.value, at: text.location)
      case .bytes(let bytes): call.bytes = bytes
      case .folder:
        call.module = "ansible.builtin.file"
        call.arguments = Self.directoryTaskArguments(call.arguments, mode: mode, at: place)
      }
      return call
    }
  }

  private static func directoryTaskArguments(
    _ copy: Mapping, mode: YAMLNode?, at place: SourceLocation
  ) -> Mapping {
    var arguments = Mapping()
    arguments.set("state", .text("directory"), at: place)
    let taken = [
      ("path", copy["dest"]), ("owner", copy["owner"]), ("group", copy["group"]), ("mode", mode),
    ]
    for (name, node) in taken {
      if let node { arguments.set(name, node.value, at: node.location) }
    }
    return arguments
  }
}

extension Mapping {
  fileprivate mutating func set(_ name: String, _ value: Value, at place: SourceLocation) {
    set(Entry(key: name, keyLocation: place, value: YAMLNode(value, at: place)))
  }
}
