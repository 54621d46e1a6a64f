package import HelixLinodeAPI
package import HelixModel
import HelixPlan

extension HostName {
  /// A placeholder host name for Linode's API.
  ///
  /// Facts for this name are read from the API instead of a machine.
  package static let linode = HostName("linode")
}

extension Instruction {
  static func linode(_ change: LinodeChange) -> Instruction { .provider(AnyProviderChange(change)) }
}

/// A change that is made through Linode's API.
package enum LinodeChange: Hashable, Sendable {
  case create(MachineCreation)
  case delete(id: Int, name: String)
  /// Deletes the machines of a creation whose names are among the words of `only`; their IDs are unknown to the plan.
  case discard(MachineCreation, only: TemplateText)
  case power(LinodePowerAction, id: Int, name: String)
  case write(LinodeFirewall)
}

/// A request to create machines from one template.
///
/// A machine is skipped if its name already exists.
package struct MachineCreation: Hashable, Sendable, Codable {
  package var names: [String]
  package var template: MachineTemplate
  /// The CA hash of the cluster that the machines join.
  package var cluster: TemplateText
  package var userData: TemplateText
}

extension LinodeChange: ProviderChange {
  package static let provider = "linode"

  package var summary: String {
    switch self {
    case .create(let creation): "create \(creation.names.joined(separator: ", ")) on Linode"
    case .delete(_, let name): "delete Linode instance \(name)"
    case .discard(let creation, let only):
      only.plain.map { "delete Linode instance \($0)" }
        ?? "delete the new instances of pool \(creation.template.pool) that have not joined"
    case .power(let action, _, let name):
      "power \(action == .boot ? "on" : "off") Linode instance \(name)"
    case .write(let firewall): "configure Linode firewall \(firewall.label)"
    }
  }
}

extension LinodeChange: EnumCodable {
  private struct Deletion: Codable {
    var id: Int
    var name: String
  }

  private struct Discard: Codable {
    var creation: MachineCreation
    var only: TemplateText
  }

  private struct Power: Codable {
    var action: LinodePowerAction
    var id: Int
    var name: String
  }

  package func encodeCase(into container: inout KeyedEncodingContainer<AnyCodingKey>) throws {
    switch self {
    case .create(let creation): try container.encode(creation, as: "create")
    case .delete(let id, let name): try container.encode(Deletion(id: id, name: name), as: "delete")
    case .discard(let creation, let only):
      try container.encode(Discard(creation: creation, only: only), as: "discard")
    case .power(let action, let id, let name):
      try container.encode(Power(action: action, id: id, name: name), as: "power")
    case .write(let firewall): try container.encode(firewall, as: "firewall")
    }
  }

  package static func decodeCase(
    _ word: AnyCodingKey, from container: KeyedDecodingContainer<AnyCodingKey>
  ) throws -> LinodeChange? {
    switch word.stringValue {
    case "create": return .create(try container.decode(MachineCreation.self, forKey: word))
    case "delete":
      let deletion = try container.decode(Deletion.self, forKey: word)
      return .delete(id: deletion.id, name: deletion.name)
    case "discard":
      let discard = try container.decode(Discard.self, forKey: word)
      return .discard(discard.creation, only: discard.only)
    case "power":
      let power = try container.decode(Power.self, forKey: word)
      return .power(power.action, id: power.id, name: power.name)
    case "firewall": return .write(try container.decode(LinodeFirewall.self, forKey: word))
    default: return nil
    }
  }
}
