import FoundationEssentials
import HelixApp
package import HelixLinodeAPI
package import HelixModel
package import HelixPlan
package import HelixRun
package import HelixSpec

extension LinodeClient: CloudAPI {
  package static var host: HostName { .linode }
  package static var changeType: any ProviderChange.Type { LinodeChange.self }

  package init?(_ inventory: Inventory, secrets: any SecretStore) throws {
    guard let spec = inventory.linode else { return nil }
    try self.init(spec, secrets: secrets)
  }

  /// Creates a client with the API token referenced in linode.yaml.
  package init(_ spec: LinodeSpec, secrets: any SecretStore) throws {
    do {
      try self.init(
        environment: ProcessInfo.processInfo.environment,
        token: try secrets.value(of: spec.token.value))
    } catch var diagnostic as Diagnostic {
      diagnostic.place = diagnostic.place ?? .source(spec.token.location)
      throw diagnostic
    }
  }

  package func observe(_ requests: [FactRequest]) async -> Observation.HostAnswers {
    do {
      var answers: [FactID: FactAnswer] = [:]
      for request in requests {
        guard let query = LinodeQuery(request.command) else { continue }
        answers[request.id] = FactAnswer(status: 0, output: try await answer(query))
      }
      return .answered(answers)
    } catch {
      return .unreachable(error as? Diagnostic ?? Diagnostic("\(error)"))
    }
  }

  package var handler: ProviderHandler {
    ProviderHandler(for: LinodeChange.self) { change, fill in
      switch change {
      case .create(let creation):
        let cluster = try await fill(creation.cluster, "the Linodes' tags")
        let userData = try await fill(creation.userData, "the Linodes' user data")
        for name in creation.names {
          try await create(
            name, from: creation.template,
            cluster: String(decoding: cluster.reveal(), as: UTF8.self), userData: userData)
        }
      case .delete(let id, _): try await deleteMachine(id)
      case .discard(let creation, let only):
        let cluster = try await fill(creation.cluster, "the Linodes' tags")
        let selected = try await fill(only, "the Linodes' names")
        let names = words(of: String(decoding: selected.reveal(), as: UTF8.self))
        for name in creation.names where names.contains(name) {
          try await discard(
            name, from: creation.template,
            cluster: String(decoding: cluster.reveal(), as: UTF8.self))
        }
      case .power(let action, let id, _): try await power(action, machine: id)
      case .write(let firewall): try await write(firewall)
      }
    }
  }
}
