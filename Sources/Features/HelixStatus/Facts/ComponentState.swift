import HelixManifests

/// The state and dependencies of an object that a Flux or k3s controller installs.
struct ComponentState: Sendable, Hashable {
  var kind: String
  /// Whether the component is a k3s HelmChart, as opposed to Flux's kind of the same name.
  var isK3sChart: Bool
  var namespace: String
  var name: String
  /// Whether reconciliation is suspended for the component.
  var isSuspended: Bool
  /// The status of the `Ready` condition; nil if it is missing or describes an earlier generation.
  var isReady: Bool?
  /// Whether `Ready` is `False`, as opposed to `Unknown`, for the current generation.
  var hasError: Bool
  var isStalled: Bool
  var reason: String
  var message: String
  /// The keys of the components that must be ready first.
  var dependencies: [String]
  /// The applied revision.
  ///
  /// For a Flux source, this is the available revision.
  var revision: String?
  /// The restart count of the chart's installer.
  var restarts = 0

  var key: String { Self.key(isK3sChart ? Self.k3sGroup : kind, namespace, name) }

  private static let k3sGroup = "helm.cattle.io"

  private static func key(
    _ kind: some StringProtocol, _ namespace: some StringProtocol, _ name: some StringProtocol
  )
    -> String
  { "\(kind)/\(namespace)/\(name)" }

  private static let condition = ObjectRollout.condition(_:_:)
  private static let columns: [String] = [
    "{.kind}", "{.metadata.namespace}", "{.metadata.name}", "{.metadata.generation}",
    "{.status.observedGeneration}",
    #"{.spec.suspend}{.metadata.annotations.fluxcd\.controlplane\.io/reconcile}"#,
    condition("Ready", "status"),
    condition("Stalled", "status"), condition("Ready", "reason"),
    "{range .spec.dependsOn[*]}{.namespace}/{.name} {end}",
    "{.spec.sourceRef.kind}{.spec.chart.spec.sourceRef.kind}{.spec.chartRef.kind}",
    "{.spec.sourceRef.namespace}{.spec.chart.spec.sourceRef.namespace}{.spec.chartRef.namespace}",
    "{.spec.sourceRef.name}{.spec.chart.spec.sourceRef.name}{.spec.chartRef.name}",
    "{.status.lastAppliedRevision}{.status.artifact.revision}", "{.status.inventory.entries[*].id}",
    condition("Ready", "observedGeneration"), "{.apiVersion}", "{.spec.type}",
    "{.status.helmChart}",
    condition("Ready", "message"),
  ]

  /// The JSONPath template that prints one row for each component.
  ///
  /// A filter expression detects the `unmanaged` annotation, because the annotation's value can be empty.
  static let template =
    #"{range .items[?(@.kind!="Job")]}component"# + columns.map { #"{"\t"}\#($0)"# }.joined()
    + #"{"\n"}{end}{range .items[?(@.metadata.annotations.helmcharts\.helm\.cattle\.io/unmanaged)]}"#
    + #"unmanaged{"\t"}{.metadata.namespace}{"\t"}{.metadata.name}{"\n"}{end}"#

  /// Parses the components from kubectl's rows.
  ///
  /// If `isComplete` is false, charts without a listed Job are skipped, because their state is unknown.
  static func read(_ rows: [[Substring]], isComplete: Bool = true) -> [ComponentState] {
    var installers: [String: (isComplete: Bool, hasFailed: Bool, restarts: Int)] = [:]
    for row in rows where row.first == "installer" && row.count == 5 {
      installers["\(row[1])/\(row[2])"] = (row[3] == "True", row[4] == "True", 0)
    }
    for row in rows where row.first == "restarts" && row.count == 4 {
      let key = "\(row[1])/\(row[2])"
      let known = installers[key]?.restarts ?? 0
      installers[key]?.restarts = max(known, Int(row[3]) ?? 0)
    }
    // Skip charts annotated as unmanaged. helm-controller deletes their Jobs, but leaves their releases installed
    // (k3s-io/helm-controller pkg/controllers/chart/chart.go, `shouldManage`).
    let unmanaged = rows.filter { $0.first == "unmanaged" && $0.count == 3 }
      .map { key(k3sGroup, $0[1], $0[2]) }
    return rows.filter { $0.first == "component" && $0.count > columns.count }
      .compactMap { row -> ComponentState? in
        var state = ComponentState(row.dropFirst().map(String.init))
        guard state.isK3sChart else { return state }
        guard !unmanaged.contains(state.key) else { return nil }
        let job = installers["\(state.namespace)/helm-install-\(state.name)"]
        guard job != nil || isComplete else { return nil }
        state.isReady = job?.isComplete ?? false
        state.isStalled = job?.hasFailed ?? false
        state.restarts = job?.restarts ?? 0
        return state
      }
  }

  private init(_ cells: [String]) {
    (kind, namespace, name) = (cells[0], cells[1], cells[2])
    // For `Ready=False`, check the condition's `observedGeneration`. The object's `observedGeneration` is not updated
    // until the object is ready or stalled, and a FluxInstance has none.
    hasError = cells[6] == "False" && cells[15] == cells[3]
    let observed: String = cells[4].isEmpty ? cells[15] : cells[4]
    let isCurrent: Bool = hasError || ["", cells[3]].contains(observed)
    isK3sChart = cells[16].hasPrefix("\(Self.k3sGroup)/")
    // Since Flux 2.2 an OCI HelmRepository has no status and cannot be suspended
    // (fluxcd/source-controller internal/controller/helmrepository_controller.go, `migrationToStatic`).
    let isStatic = cells[0] == "HelmRepository" && cells[17] == "oci" && cells[6].isEmpty
    // The annotation suspends only flux-operator's kinds (controlplaneio-fluxcd/flux-operator api/v1, `IsDisabled`).
    let suspension: String = cells[0] == "FluxInstance" ? "disabled" : "true"
    isSuspended = cells[5].lowercased().hasPrefix(suspension) && !isStatic
    isReady = isStatic ? true : isCurrent && !cells[6].isEmpty ? cells[6] == "True" : nil
    isStalled = isCurrent && cells[7] == "True"
    reason = cells[8]
    message = cells[19...].joined(separator: " ")
    revision = cells[13].isEmpty ? nil : cells[13]
    let defaultNamespace = namespace
    dependencies = cells[9].split(separator: " ").map { other in
      let parts = other.split(separator: "/", omittingEmptySubsequences: false)
      return Self.key(
        cells[0], parts[0].isEmpty ? defaultNamespace[...] : parts[0], parts.last ?? "")
    }
    if !cells[12].isEmpty {
      dependencies.append(
        Self.key(cells[10], cells[11].isEmpty ? defaultNamespace : cells[11], cells[12]))
    }
    // A HelmRelease also depends on the HelmChart that Flux creates for it. The cell contains `namespace/name`.
    if !cells[18].isEmpty { dependencies.append("HelmChart/\(cells[18])") }
    // Count the applied objects as dependencies only during health checks. They are not the cause if the build fails.
    guard ["HealthCheckFailed", "Progressing", "ProgressingWithRetry", ""].contains(reason) else {
      return
    }
    // Parse Flux's inventory entries, which have the form `namespace_name_group_kind`. Entries that are not components
    // are ignored later.
    dependencies += cells[14].split(separator: " ").compactMap { id in
      let parts = id.split(separator: "_", omittingEmptySubsequences: false)
      guard parts.count == 4 else { return nil }
      return Self.key(parts[2] == Self.k3sGroup ? parts[2] : parts[3], parts[0], parts[1])
    }
  }
}
