import Foundation
@testable import HelixHost
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// A fixture directory with a task, the host's facts and the expected plan.
struct HostCase: CustomTestStringConvertible, Sendable {

  /// The name of the resource type's fixture directory.
  let kind: String
  let folder: URL

  var testDescription: String { "\(kind)/\(folder.lastPathComponent)" }

  static let all: [HostCase] = NativeModules.resourceTypes.map(folderName).flatMap(cases)

  static func cases(of kind: String) -> [HostCase] {
    let root = fixtureDirectory(of: "HelixHostTests").appending(path: kind)
    let names = (try? FileManager.default.contentsOfDirectory(atPath: root.path)) ?? []
    return names.sorted().map { HostCase(kind: kind, folder: root.appending(path: $0)) }
  }

  /// Returns the name of a type's fixture directory, such as `kernel-module` for `KernelModuleResource`.
  static func folderName(of type: any TaskResource.Type) -> String {
    var name = ""
    for letter in "\(type)".replacing("Resource", with: "") {
      if letter.isUppercase, !name.isEmpty { name += "-" }
      name += letter.lowercased()
    }
    return name
  }

  /// Reads the task from `desired.json`.
  ///
  /// The file contains a module name and its arguments, in the form produced by the playbook reader.
  func call() throws -> TaskCall {
    let data = try Data(contentsOf: folder.appending(path: "desired.json"))
    let call = try #require(JSONDecoder().decode([String: JSONValue].self, from: data).first)
    var task = TaskCall(call.key, mapping: try #require(call.value.node.mapping))
    task.bytes = (try? Data(contentsOf: folder.appending(path: "bytes"))).map { [UInt8]($0) }
    return task
  }

  /// Reads the host's facts; the first line of each file is the exit status, and the rest is the output.
  func observation(of resource: any Resource) throws -> Observation {
    var answers: [FactID: FactAnswer] = [:]
    // The account fact is omitted, so the umask defaults to 022.
    for question in resource.requiredFacts where question.request.id != Account.fact.request.id {
      let name = question.request.id.rawValue.prefix { $0 != ":" }
      let data = try Data(contentsOf: folder.appending(path: "facts/\(name).txt"))
      let lineEnd = try #require(data.firstIndex(of: UInt8(ascii: "\n")))
      let status = try #require(Int(String(decoding: data[..<lineEnd], as: UTF8.self)))
      let output = String(decoding: data[data.index(after: lineEnd)...], as: UTF8.self)
      answers[question.request.id] = FactAnswer(status: status, output: output)
    }
    return Observation(hosts: [TaskCall.testHost: .answered(answers)])
  }
}

/// A JSON value in the task arguments of a fixture.
enum JSONValue: Decodable {
  case scalar(Value)
  case list([JSONValue])
  case mapping([String: JSONValue])

  init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    if let flag = try? container.decode(Bool.self) {
      self = .scalar(.bool(flag))
    } else if let number = try? container.decode(Int.self) {
      self = .scalar(.integer(number))
    } else if let text = try? container.decode(String.self) {
      self = .scalar(.text(text))
    } else if let list = try? container.decode([JSONValue].self) {
      self = .list(list)
    } else {
      self = .mapping(try container.decode([String: JSONValue].self))
    }
  }

  var node: YAMLNode {
    let here = SourceLocation(file: "playbooks/site.yaml", line: 4, column: 9)
    return switch self {
    case .scalar(let value): YAMLNode(value, at: here)
    case .list(let values): YAMLNode(.list(values.map(\.node)), at: here)
    case .mapping(let values) where values["secret in"] != nil:
      YAMLNode(.sensitive(secretText(values["secret in"])), at: here)
    case .mapping(let values):
      YAMLNode(
        .mapping(
          Mapping(
            values.sorted { $0.key < $1.key }.map { key, value in
              Mapping.Entry(key: key, keyLocation: here, value: value.node)
            })), at: here)
    }
  }
}

extension JSONValue {
  /// Parses text that contains secrets, written as `{"secret in": ["text", {"secret": "name"}]}`.
  private func secretText(_ parts: JSONValue?) -> TemplateText {
    guard case .list(let parts)? = parts else { return "" }
    return TemplateText(
      parts: parts.map { part in
        let node = part.node
        let name = node.mapping?["secret"]?.text.map { SecretName($0) }
        return name.map { .secret($0) } ?? .literal(node.text ?? "")
      })
  }
}
