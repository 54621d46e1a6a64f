import Foundation

/// A value in the JSON document of `status`, for comparing the documents of two scenarios.
enum StatusDocument: Decodable, Equatable {
  case object([String: StatusDocument])
  case list([StatusDocument])
  /// A string, number, Boolean or null, as text.
  case scalar(String)

  init(from decoder: any Decoder) throws {
    let value = try decoder.singleValueContainer()
    if value.decodeNil() {
      self = .scalar("null")
    } else if let text = try? value.decode(String.self) {
      self = .scalar("\"\(text)\"")
    } else if let flag = try? value.decode(Bool.self) {
      self = .scalar("\(flag)")
    } else if let number = try? value.decode(Double.self) {
      self = .scalar(Int(exactly: number).map(String.init) ?? "\(number)")
    } else if let items = try? value.decode([StatusDocument].self) {
      self = .list(items)
    } else {
      self = .object(try value.decode([String: StatusDocument].self))
    }
  }

  /// Returns one line for each object that differs from `base`: its path, changed values and absent keys.
  func differences(from base: StatusDocument?, at path: String = "$") -> [String] {
    let (new, old) = (members ?? [], base?.members ?? [])
    var values: [String] = []
    var nested: [String] = []
    for (key, value) in new {
      let before = old.first { $0.key == key }?.value
      if value.members != nil {
        nested += value.differences(from: before, at: "\(path).\(key)")
      } else if value != before {
        values.append("\(key)=\(value.text)")
      }
    }
    let (keys, oldKeys) = (new.map(\.key), old.map(\.key))
    if case .list = self, keys != oldKeys {
      if !oldKeys.isEmpty { values.append("items \(keys.joined(separator: " "))") }
    } else {
      values += oldKeys.filter { !keys.contains($0) }.map { "no \($0)" }
    }
    return (values.isEmpty ? [] : ["\(path): \(values.joined(separator: ", "))"]) + nested
  }

  /// The members of an object, or the objects in a list by node name or index.
  private var members: [(key: String, value: StatusDocument)]? {
    switch self {
    case .object(let members) where !members.isEmpty:
      return members.sorted { $0.key < $1.key }
    case .list(let items) where items.first?.members != nil:
      return items.enumerated().map { ($1.nodeName ?? "\($0)", $1) }
    default:
      return nil
    }
  }

  private var nodeName: String? {
    guard case .object(let members) = self, members["role"] != nil else { return nil }
    return members["name"]?.text.replacing("\"", with: "")
  }

  private var text: String {
    switch self {
    case .object: "{}"
    case .list(let items): "[\(items.map(\.text).joined(separator: ", "))]"
    case .scalar(let text): text
    }
  }
}
