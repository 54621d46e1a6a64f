internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// Renders the templates in cluster.yaml and `k3s_config`, using each node's variables.
///
/// A template in cluster.yaml must render to the same value on every node to which it applies. `server-config`
/// applies to servers, `agent-config` to agents, and everything else to all nodes.
struct ClusterTemplates {
  private let inventory: Inventory
  private let sharedVariables: SharedVariables
  private let renderer: Renderer
  private(set) var problems: [Diagnostic] = []
  /// See `Inventory.omittedSettings`.
  private(set) var omittedSettings: [String] = []

  init(_ inventory: Inventory, names sharedVariables: SharedVariables, reader: any SourceReader) {
    self.inventory = inventory
    self.sharedVariables = sharedVariables
    renderer = Renderer(sources: SourceTexts(reader))
  }

  mutating func rendered(_ document: YAMLNode) -> YAMLNode {
    let k3s = Fields(document)?.fields("k3s")
    let servers = hosts(k3s?.texts("servers") ?? [])
    let agents = hosts(k3s?.texts("agents") ?? [])
    return mapEntries(document) { templates, entry in
      switch entry.key {
      // Reject templates in this section, because the `secrets` commands read it without host variables.
      case "secrets": templates.rejectingTemplates(entry.value)
      case "k3s":
        templates.mapEntries(entry.value) { templates, entry in
          let nodes =
            switch entry.key {
            case "server-config": servers
            case "agent-config": agents
            default: servers + agents
            }
          return templates.rendered(entry.value, of: entry.key, on: nodes)
        }
      default: templates.rendered(entry.value, of: entry.key, on: servers + agents)
      }
    }
  }

  /// The variables that the templates have read so far.
  var usedVariables: Set<String> { renderer.usedVariables }

  /// Renders the `k3s_config` variable of each node.
  ///
  /// `document` is the already rendered cluster.yaml.
  mutating func hostConfigs(_ document: YAMLNode, at target: TargetSettings?) -> [HostName: Mapping]
  {
    let k3s = Fields(document)?.fields("k3s")
    var configs: [HostName: Mapping] = [:]
    let servers = hosts(k3s?.texts("servers") ?? [])
    for host in servers + hosts(k3s?.texts("agents") ?? []) {
      guard var node = host.variables["k3s_config"] else { continue }
      let role: K3sNodeRole = servers.contains { $0.name == host.name } ? .server : .agent
      if let target, let settings = unrenderedSettings(node, of: host) {
        node.value = .mapping(target.applied(toHost: settings, role))
      }
      if target != nil, inventory.hostsFiles.contains(node.location.file) {
        node.value = omittingUndefined(node, of: host)
      }
      do throws(Diagnostic) {
        guard let settings = try config(node, of: host) else { continue }
        configs[host.name] = target?.applied(toHost: settings, role) ?? settings
      } catch {
        problems.append(error)
      }
    }
    return configs
  }

  /// Returns a copied `k3s_config` without the settings that use variables of the primary site's hosts.
  private mutating func omittingUndefined(_ node: YAMLNode, of host: Host) -> Value {
    guard let settings = node.mapping else {
      guard usesUndefinedValue(node, of: host) else { return node.value }
      omittedSettings.append("all of k3s_config")
      return .null
    }
    let keys: [String] = settings.entries.filter { usesUndefinedValue($0.value, of: host) }.map(
      \.key)
    omittedSettings += keys
    return .mapping(Mapping(settings.entries.filter { !keys.contains($0.key) }))
  }

  private func usesUndefinedValue(_ node: YAMLNode, of host: Host) -> Bool {
    guard Self.containsTemplate(node) else { return false }
    do throws(Diagnostic) {
      _ = try renderer.render(node, in: HostScope(host, sharedVariables))
      return false
    } catch {
      // The renderer marks only undefined values in this way.
      return error.delegation == .afterOthers
    }
  }

  /// Returns the mapping that `k3s_config` is, or that it refers to as `{{ name }}`.
  private func unrenderedSettings(_ node: YAMLNode, of host: Host) -> Mapping? {
    guard let match = node.text?.wholeMatch(of: #/\{\{\s*(\w+)\s*\}\}/#) else {
      return node.mapping
    }
    let name = String(match.output.1)
    return (sharedVariables.extraVariables[name] ?? host.variables[name])?.mapping
  }

  private func config(_ written: YAMLNode, of host: Host) throws(Diagnostic) -> Mapping? {
    var node = written
    if Self.containsTemplate(written) {
      let scope = HostScope(host, sharedVariables)
      node = try renderer.render(written, in: scope)
        .withOctalDigits(from: try? renderer.render(written, in: OctalPreservingScope(scope)))
    }
    guard node.mapping != nil || node.value == .null else {
      throw Diagnostic(
        "k3s_config must be a mapping, but is \(node.value.typeName)",
        reason: "its keys override the k3s settings in cluster.yaml",
        remedy: "put k3s settings under it, for example node-label: [rack=a1]", at: node.location)
    }
    return node.mapping
  }

  /// Returns the hosts that the patterns select; `ClusterChecks` reports invalid patterns.
  private func hosts(_ patterns: [Located<String>]) -> [Host] {
    let selected = (try? HostPattern(joining: patterns)?.select(from: inventory)) ?? []
    return selected.compactMap { sharedVariables.hosts[$0.rawValue] }
  }

  static func containsTemplate(_ node: YAMLNode) -> Bool {
    switch node.value {
    case .text(let text): TemplatedNode.mayBeTemplate(text)
    case .list(let nodes): nodes.contains(where: containsTemplate)
    case .mapping(let mapping): mapping.entries.contains { containsTemplate($0.value) }
    default: false
    }
  }

  private mutating func mapEntries(
    _ node: YAMLNode, _ fill: (inout ClusterTemplates, Mapping.Entry) -> YAMLNode
  ) -> YAMLNode {
    guard let mapping = node.mapping else { return node }
    var rendered = node
    rendered.value = .mapping(mapping.mapValues { fill(&self, $0) })
    return rendered
  }

  private mutating func rendered(_ node: YAMLNode, of key: String, on nodes: [Host]) -> YAMLNode {
    var rendered = node
    switch node.value {
    case .list(let elements):
      rendered.value = .list(elements.map { self.rendered($0, of: key, on: nodes) })
    case .mapping:
      return mapEntries(node) { $0.rendered($1.value, of: $1.key, on: nodes) }
    case .text(let text) where TemplatedNode.mayBeTemplate(text):
      do throws(Diagnostic) {
        rendered = try renderUniformValue(of: node, key, on: nodes) ?? node
        if rendered.text == nil, rendered.sourceText == nil {
          rendered.sourceText = rendered.value.templateText
        }
      } catch {
        var problem = error
        if let hint = K3sFilesReader.fields.first(where: { $0.key == key })?.hints.template {
          problem.remedy = error.remedy.map { "\($0); \(hint)" } ?? "\(hint)"
        }
        problems.append(problem)
      }
    default: break
    }
    return rendered
  }

  /// Renders a template that must have the same value on all nodes; returns nil if there are no nodes.
  private func renderUniformValue(
    of node: YAMLNode, _ key: String, on nodes: [Host]
  ) throws(Diagnostic) -> YAMLNode? {
    var first: (host: Host, value: Value)?
    for host in nodes {
      let value = try renderer.render(node, in: HostScope(host, sharedVariables)).value
      guard let known = first else {
        first = (host, value)
        continue
      }
      guard value.templateText != known.value.templateText else { continue }
      throw Diagnostic(
        "\(key) must have the same value on every node",
        reason:
          "the template evaluates to \"\(known.value.templateText)\" on \(known.host.name) and"
          + " \"\(value.templateText)\" on \(host.name), but cluster.yaml applies to all nodes",
        remedy: key.hasPrefix("node-ip")
          ? "remove it; helix-infra sets each node's address automatically"
          : "move it to the host or group variable k3s_config",
        at: node.location)
    }
    guard let first else { return nil }
    return YAMLNode(first.value, at: node.location).withOctalDigits(
      from: try? renderer.render(
        node, in: OctalPreservingScope(HostScope(first.host, sharedVariables))))
  }

  private mutating func rejectingTemplates(_ node: YAMLNode) -> YAMLNode {
    if Self.containsTemplate(node) {
      problems.append(
        Diagnostic(
          "templates are not supported in the secrets section",
          reason: "this section is read without any host variables",
          remedy: "replace the template with a literal value", at: node.location))
    }
    return node
  }
}
