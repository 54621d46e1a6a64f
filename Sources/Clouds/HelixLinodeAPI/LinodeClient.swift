internal import FoundationEssentials
internal import HelixHTTP
package import HelixModel

/// A client for the parts of the Linode API that pools need.
///
/// The schemas follow Linode's OpenAPI document (linode/linode-api-docs).
package struct LinodeClient: Sendable {
  private static let defaultBaseURL = "https://api.linode.com"
  /// The maximum page size of the API.
  private static let pageSize = 500

  private let http: LinodeHTTP

  /// Creates a client.
  ///
  /// As in Linode's own tools, `LINODE_URL` overrides the endpoint.
  package init(environment: [String: String] = [:], token: SecretValue) throws(Diagnostic) {
    let address = environment["LINODE_URL"].flatMap { $0.isEmpty ? nil : $0 }
    http = try LinodeHTTP(
      address ?? Self.defaultBaseURL, token: token, caFile: CAFile(environment: environment))
  }
}

// MARK: - Machines

extension LinodeClient {
  /// Lists a cluster's pool machines.
  ///
  /// The same query returns the labels of other instances, which could conflict with the names of new machines.
  package func machines(
    cluster: String, pools: [String]
  ) async throws -> (machines: [LinodeMachine], others: [String]) {
    let names = pools.map { #"{"label":{"+contains":\#(quoted("\($0)-"))}}"# }
    let tag = #"{"tags":\#(quoted(Tags.cluster(cluster)))}"#
    let instances: [Instance] = try await listAll(
      "linode/instances", filter: #"{"+or":[\#(([tag] + names).joined(separator: ","))]}"#)
    let machines = instances.compactMap { instance in
      instance.tags.contains(Tags.cluster(cluster)) ? instance.machine : nil
    }
    let ours = Set(machines.map(\.id))
    return (machines, instances.filter { !ours.contains($0.id) }.map(\.label))
  }

  /// Creates a machine and returns its ID, or reuses an existing machine with the same name in the same pool.
  ///
  /// The API has no idempotency key, but labels are unique in an account. If the response is lost, this method looks up
  /// the label to check whether the machine was created.
  @discardableResult
  package func create(
    _ name: String, from template: MachineTemplate, cluster: String, userData: SecretValue
  ) async throws -> Int {
    let userData = UserData.encoded(userData.reveal())
    try UserData.check(size: userData.count, of: template.pool)
    guard let firewall = try await firewall(template.firewall) else {
      throw Diagnostic(
        "Linode firewall \(template.firewall) does not exist",
        reason: "without it, instance \(name) would be exposed to the internet",
        remedy: "to create the firewall, run \(.resume)")
    }
    guard firewall.isEnabled else {
      throw Diagnostic(
        "Linode firewall \(template.firewall) is disabled",
        reason: "instance \(name) would be exposed to the internet",
        remedy: "to enable the firewall, run \(.resume)")
    }
    var body = NewInstance(
      label: name, template: template, cluster: cluster, firewall: firewall.id,
      userData: Data(userData))
    var attempt = 1
    while true {
      do {
        let request = LinodeRequest(
          method: "POST", path: "linode/instances", body: try JSONEncoder().encode(body))
        return try JSONDecoder().decode(CreateResponse.self, from: try await http.send(request)).id
      } catch let refusal as LinodeAPIError {
        // Retry with a Linode interface if the legacy interface is rejected. This happens when the account sets
        // `interfaces_for_new_linodes` to `linode_only` (OpenAPI, post-linode-instance). A pool's token lacks the scope
        // to read that setting.
        if refusal.isInterfaceError, !refusal.isLabelTaken, let other = body.withLinodeInterface {
          body = other
          continue
        }
        if refusal.hadNoEffect, !refusal.isLabelTaken { throw refusal.diagnostic }
        // Do not reuse a machine that is being deleted. It keeps its label until the deletion completes.
        if let existing = try await instance(named: name), existing.status != "deleting" {
          guard Tags(existing.tags).hasSameClusterAndPool(as: body.tags) else {
            throw labelInUse(name)
          }
          return existing.id
        }
        attempt += 1
        guard attempt <= 5 else { throw refusal.diagnostic }
        try await Task.sleep(for: .seconds(attempt))
      }
    }
  }

  /// Deletes a machine; succeeds if it no longer exists.
  package func deleteMachine(_ id: Int) async throws {
    do {
      _ = try await http.send(LinodeRequest(method: "DELETE", path: "linode/instances/\(id)"))
    } catch let refusal as LinodeAPIError {
      guard refusal.status == 404 else { throw refusal.diagnostic }
    }
  }

  /// Deletes the machine that `create` has made from the same arguments, if it exists.
  package func discard(_ name: String, from template: MachineTemplate, cluster: String) async throws
  {
    guard let existing = try await instance(named: name), existing.status != "deleting",
      Tags(template, caHash: cluster).hasSameClusterAndPool(as: existing.tags)
    else { return }
    try await deleteMachine(existing.id)
  }

  /// Starts to boot or shut down a machine (OpenAPI, post-boot-linode-instance and post-shutdown-linode-instance).
  package func power(_ action: LinodePowerAction, machine id: Int) async throws {
    let path = "linode/instances/\(id)/\(action.rawValue)"
    do {
      _ = try await http.send(LinodeRequest(method: "POST", path: path, body: Data("{}".utf8)))
    } catch let refusal as LinodeAPIError {
      throw refusal.diagnostic
    }
  }

  private func instance(named name: String) async throws -> Instance? {
    let found: [Instance] = try await listAll(
      "linode/instances", filter: #"{"label":\#(quoted(name))}"#)
    return found.first
  }

  private func labelInUse(_ name: String) -> Diagnostic {
    Diagnostic(
      "Linode label \(name) is already in use",
      reason: "the instance with that label does not belong to this cluster's node pool",
      remedy: "to use another name, run \(.resume)")
  }
}

// MARK: - Types, images and firewalls

extension LinodeClient {
  /// Returns the specifications of an instance type and its price in a region.
  package func type(_ id: String, region: String) async throws -> LinodeType {
    struct Price: Decodable {
      let id: String?
      let hourly: Double
    }
    struct Response: Decodable {
      let price: Price
      let region_prices: [Price]?
      let memory, disk, vcpus: Int
    }
    do {
      let data = try await http.send(LinodeRequest(path: "linode/types/\(id)"))
      let found = try JSONDecoder().decode(Response.self, from: data)
      let price = found.region_prices?.first { $0.id == region } ?? found.price
      return LinodeType(
        id: id, price: Int((price.hourly * 1_000_000).rounded()), memory: found.memory,
        disk: found.disk, cores: found.vcpus)
    } catch let refusal as LinodeAPIError {
      guard refusal.status == 404 else { throw refusal.diagnostic }
      throw Diagnostic(
        "unknown Linode type \"\(id)\"",
        remedy: "see https://www.linode.com/pricing for the available types"
      )
    }
  }

  /// Returns whether an image supports cloud-init.
  ///
  /// The request is anonymous: public images need no authentication, and a token would need the `images:read_only`
  /// scope. The `cloud-init` capability is documented only for public images (OpenAPI, get-image).
  package func image(_ id: String) async throws -> LinodeImageSupport {
    struct Response: Decodable { let capabilities: [String] }
    guard !id.hasPrefix("private/") else { return .unverified }
    do {
      let data = try await http.send(LinodeRequest(path: "images/\(id)", isAnonymous: true))
      let found = try JSONDecoder().decode(Response.self, from: data)
      return found.capabilities.contains("cloud-init") ? .cloudInit : .noCloudInit
    } catch let refusal as LinodeAPIError {
      guard refusal.status == 404 else { throw refusal.diagnostic }
      return .notFound
    }
  }

  /// Returns whether a region exists; the request needs no token (OpenAPI, get-region).
  private func hasRegion(_ id: String) async throws -> Bool {
    do {
      _ = try await http.send(LinodeRequest(path: "regions/\(id)", isAnonymous: true))
      return true
    } catch let refusal as LinodeAPIError {
      guard refusal.status == 404 else { throw refusal.diagnostic }
      return false
    }
  }

  private func firewall(_ label: String) async throws -> Firewall? {
    let found: [Firewall] = try await listAll(
      "networking/firewalls", filter: #"{"label":\#(quoted(label))}"#)
    return found.first
  }

  /// Creates a firewall, or updates and enables the existing firewall with the same label.
  package func write(_ firewall: LinodeFirewall) async throws {
    let rules = FirewallRules(firewall)
    do {
      if let existing = try await self.firewall(firewall.label) {
        _ = try await http.send(
          LinodeRequest(
            method: "PUT", path: "networking/firewalls/\(existing.id)/rules",
            body: try JSONEncoder().encode(rules)))
        guard !existing.isEnabled else { return }
        // Enable the firewall last, so that outdated rules never take effect (OpenAPI, put-firewall).
        _ = try await http.send(
          LinodeRequest(
            method: "PUT", path: "networking/firewalls/\(existing.id)",
            body: try JSONEncoder().encode(["status": "enabled"])))
      } else {
        _ = try await http.send(
          LinodeRequest(
            method: "POST", path: "networking/firewalls",
            body: try JSONEncoder().encode(NewFirewall(label: firewall.label, rules: rules))))
      }
    } catch let refusal as LinodeAPIError {
      // Do not retry. If only the response was lost, the next run finds the new firewall.
      throw refusal.diagnostic
    }
  }
}

// MARK: - Lists

extension LinodeClient {
  /// Fetches all pages of a list, ordered by ID so that elements do not move between pages.
  private func listAll<Element: Decodable & Identifiable>(
    _ path: String, filter: String
  ) async throws -> [Element] where Element.ID == Int {
    var elements: [Element] = []
    var seen: Set<Int> = []
    var number = 1
    var pages = 1
    // The API takes the sort order in the filter.
    let ordered = filter.dropLast() + #","+order_by":"id"}"#
    while number <= pages {
      let request = LinodeRequest(
        path: path,
        query: [
          URLQueryItem(name: "page", value: String(number)),
          URLQueryItem(name: "page_size", value: String(Self.pageSize)),
        ], filter: String(ordered))
      do {
        let page = try JSONDecoder().decode(Page<Element>.self, from: try await http.send(request))
        elements += page.data.filter { seen.insert($0.id).inserted }
        pages = page.pages
        number += 1
      } catch let refusal as LinodeAPIError {
        throw refusal.diagnostic
      } catch let error as DecodingError {
        throw Diagnostic("cannot parse the Linode API response", reason: "GET /\(path): \(error)")
      }
    }
    return elements
  }
}

/// Returns a JSON string literal for use in a filter.
private func quoted(_ text: String) -> String { JSONText.write(.text(text)) }

/// The response to a create request.
private struct CreateResponse: Decodable { let id: Int }

/// One page of a list.
private struct Page<Element: Decodable>: Decodable {
  let data: [Element]
  let pages: Int
}

extension LinodeClient {
  private struct MachinesAnswer: Encodable {
    let machines: [LinodeMachine]
    let otherNames: [String]
  }

  private struct FirewallAnswer: Encodable {
    /// The allowed networks, or nil if helix-infra did not write the rules.
    let networks: [String]?
    /// True if the firewall is disabled, and nil otherwise.
    let disabled: Bool?
  }

  /// Runs a query and returns the result as JSON.
  ///
  /// The JSON keys are the property names of `LinodeMachine` and `LinodeType`.
  package func answer(_ query: LinodeQuery) async throws -> String {
    let data: Data
    switch query {
    case .machines(let cluster, let pools):
      let (machines, others) = try await machines(cluster: cluster, pools: pools)
      data = try JSONEncoder().encode(MachinesAnswer(machines: machines, otherNames: others))
    case .type(let type, let region):
      data = try JSONEncoder().encode(try await self.type(type, region: region))
    case .image(let id):
      data = try JSONEncoder().encode(["support": try await image(id).rawValue])
    case .region(let id): data = try JSONEncoder().encode(["exists": try await hasRegion(id)])
    case .firewall(let label):
      let rules = try await firewall(label).map {
        FirewallAnswer(networks: $0.rules.networks, disabled: $0.isEnabled ? nil : true)
      }
      data = try JSONEncoder().encode(rules)
    }
    return String(decoding: data, as: UTF8.self)
  }
}

/// A cache of Linode instance types.
actor MachineTypeCache {
  private let client: LinodeClient
  private var types: [String: LinodeType] = [:]

  init(_ client: LinodeClient) {
    self.client = client
  }

  func type(of template: MachineTemplate) async throws -> LinodeType {
    let key = "\(template.type) in \(template.region)"
    if let type = types[key] { return type }
    let type = try await client.type(template.type, region: template.region)
    types[key] = type
    return type
  }

  /// Returns the priority expander configuration that makes cluster-autoscaler prefer the cheapest suitable pool.
  ///
  /// The highest number wins (cluster-autoscaler/expander/priority/readme.md).
  func priorities(of templates: [MachineTemplate]) async -> String {
    var prices: [String: Int] = [:]
    for template in templates {
      // A pool whose price is unknown gets the lowest priority.
      prices[template.pool] = (try? await type(of: template).price) ?? .max
    }
    let ranks = prices.map { name, price in
      (rank: prices.values.count { $0 > price } + 1, name: name)
    }
    return Dictionary(grouping: ranks, by: \.rank).sorted { $0.key > $1.key }.map { rank, pools in
      "\(rank):\n" + pools.map(\.name).sorted().map { "  - ^\($0)$\n" }.joined()
    }.joined()
  }
}
