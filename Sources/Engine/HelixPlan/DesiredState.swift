package import HelixModel

/// The desired state, in the order of the playbooks.
package struct DesiredState: Sendable {
  package var stages: [Stage]

  package init(stages: [Stage]) { self.stages = stages }

  /// The facts that the resources need, by host, in order and without duplicates.
  ///
  /// Each access builds every fact's command, so store the result.
  package var requiredFacts: [HostName: [FactRequest]] {
    var seen: Set<FactQuery> = []
    var listed: Set<ObjectIdentifier> = []
    var requiredFacts: [HostName: [FactRequest]] = [:]
    for resource in resources {
      if let identity = resource.factsIdentity, !listed.insert(identity).inserted { continue }
      for query in resource.requiredFacts where seen.insert(query).inserted {
        requiredFacts[query.host, default: []].append(query.request)
      }
    }
    return requiredFacts
  }

  /// Returns the unanswered facts that the resources need in a second round, by host.
  package func followUpFacts(
    _ observation: Observation, fingerprints: any Fingerprinter
  ) -> [HostName: [FactRequest]] {
    var facts = FactReader(observation: observation, fingerprints: fingerprints)
    let queries: [FactQuery] = resources.flatMap { $0.followUpFacts(&facts) }
    let unanswered = queries.uniqued().filter {
      observation.answer($0.request.id, on: $0.host) == nil
    }
    return Dictionary(grouping: unanswered, by: \.host).mapValues { $0.map(\.request) }
  }

  /// Whether comparing any of the resources requires root.
  package var requiresRoot: Bool {
    resources.contains { $0.requiredFacts.contains { !$0.request.isOptional } }
  }

  /// Returns the release files whose checksums the plan needs, based on the observed facts.
  package func artifacts(
    _ observation: Observation, fingerprints: any Fingerprinter
  ) -> Set<ArtifactReference> {
    var facts = FactReader(observation: observation, fingerprints: fingerprints)
    return Set(resources.flatMap { $0.artifacts(&facts) })
  }

  /// Returns the release files whose checksums the plan can do without.
  package func optionalArtifacts(
    _ observation: Observation, fingerprints: any Fingerprinter
  ) -> Set<OptionalArtifact> {
    var facts = FactReader(observation: observation, fingerprints: fingerprints)
    return Set(resources.flatMap { $0.optionalArtifacts(&facts) })
  }

  /// All resources in order.
  package var resources: some Sequence<any Resource> {
    stages.lazy.flatMap(\.items).flatMap(\.resources)
  }
}

/// The resources of one play.
///
/// A stage's steps start only after the previous stage has finished.
package struct Stage: Sendable {
  package var title: String
  package var items: [Item]

  package init(title: String, items: [Item]) {
    self.title = title
    self.items = items
  }

  /// The resources of one task or role.
  ///
  /// Each resource depends on the resources of the previous task or role on the same host.
  package struct Item: Sendable {
    package var resources: [any Resource]

    package init(resources: [any Resource]) { self.resources = resources }
  }
}

extension DesiredState {
  /// Returns only the resources whose address matches a glob, and their transitive dependencies.
  ///
  /// - Throws: a diagnostic suggesting the closest address for each glob without a match.
  package func targeting(_ globs: [String]) throws(Diagnostics) -> DesiredState {
    guard !globs.isEmpty else { return self }
    let known = Dictionary(
      resources.map { ($0.address, $0) }, uniquingKeysWith: { first, _ in first })
    let names = known.keys.map { ($0, $0.description) }
    var problems: [Diagnostic] = []
    var wanted: Set<ResourceAddress> = []
    for text in globs {
      let glob = Glob(text)
      let found = names.filter { glob.matches($0.1) }.map(\.0)
      if found.isEmpty { problems.append(noMatchError(text, among: names.map(\.1).sorted())) }
      wanted.formUnion(found)
    }
    guard problems.isEmpty else { throw Diagnostics(problems) }
    var waiting = Array(wanted)
    while let address = waiting.popLast() {
      let dependencies = known[address]?.dependencies.map(\.target) ?? []
      for dependency in dependencies where wanted.insert(dependency).inserted {
        waiting.append(dependency)
      }
    }
    return filteringResources { wanted.contains($0.address) }
  }

  private func filteringResources(_ isIncluded: (any Resource) -> Bool) -> DesiredState {
    DesiredState(
      stages: stages.map { stage in
        Stage(
          title: stage.title,
          items: stage.items.map { Stage.Item(resources: $0.resources.filter(isIncluded)) })
      })
  }

  private func noMatchError(_ glob: String, among names: [String]) -> Diagnostic {
    Diagnostic(
      "no resource matches --target \"\(glob)\"",
      reason: "addresses look like \(names.first ?? "host/type:name")",
      remedy: suggestion(for: glob, among: names)
        ?? "run plan without --target, and copy an address from its output")
  }
}
