import HelixK3s
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The end of a phase: the next one begins behind it.
///
/// It waits until the whole phase is ready, unless the phase is recorded as ready. Then it only orders the
/// changes of a run, so a phase that breaks later does not block a fix in a later phase. A change of a workload
/// removes the record until its rollout is complete, so a failed change keeps blocking later phases.
struct PhaseGate: Resource {
  static let kind = "phase"
  let api: ClusterAPI
  let phase: ManifestPhase
  let objects: [ClusterObject]
  /// The gate before it.
  let after: [ResourceAddress]
  let location: SourceLocation?

  private var name: String { phase.name ?? "" }

  var address: ResourceAddress { Self.address(name) }
  var dependencies: [Dependency] {
    Dependency.on(after) + Dependency.on(api.waits + objects.map(\.address), .selected)
  }
  var isRefusalLocal: Bool { true }

  static func address(_ name: String) -> ResourceAddress {
    ResourceAddress(.cluster, kind: kind, name: name)
  }

  var requiredFacts: [FactQuery] {
    api.requiredFacts + api.cluster.servers.map { FactQuery(PhaseRecord.fact, on: $0.host) }
      + objects.flatMap(\.requiredFacts)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    switch try api.availability(&facts) {
    case .unavailable(let why): return .deferred(why)
    case .starting(let host): return .change(untilReady(objects, on: host))
    case .available(let host):
      var own: [ClusterObject] = []
      for object in objects where try !object.isOthers(&facts, on: host) { own.append(object) }
      // What joins a phase that only begins things is left to others, too.
      guard try facts.read(PhaseRecord.fact, on: host).ready.contains(name),
        !phase.isOnce || own.isEmpty
      else { return .change(untilReady(own, on: host)) }
      for object in own {
        if case .change = try object.compare(&facts) { return .change(inOrder(on: host)) }
      }
      return .unchanged(reason: "it was ready")
    }
  }

  private func untilReady(_ own: [ClusterObject], on host: HostName) -> ResourceChange {
    let left = phase.isOnce ? ", and is then left to others" : ""
    var change = ResourceChange(
      .update, reason: "later phases wait until it is ready\(left)",
      dependencies: Dependency.on(api.waits + objects.map(\.address)),
      steps: [
        Step(
          StepID(address, "ready"), title: "wait until the phase \(name) is ready", host: host,
          instructions: own.flatMap(\.untilReady) + phase.checks.flatMap(wait) + [
            .run(script: end)
          ],
          timeout: phase.timeout + 120)
      ])
    change.dependencies += Dependency.on(objects.map(\.address), .succeededIfDetached)
    return change
  }

  private func inOrder(on host: HostName) -> ResourceChange {
    var change = ResourceChange(
      .update, reason: "it was ready; later phases come behind its changes",
      dependencies: Dependency.on(api.waits),
      steps: [
        Step(
          StepID(address, "changed"), title: "end the phase \(name)", host: host,
          instructions: [
            .run(script: "\(ScriptLibrary.kubectl)\n\(PhaseRecord.note(name, left: []))")
          ])
      ])
    change.dependencies += Dependency.on(objects.map(\.address), .succeededIfChanged)
    return change
  }

  private func wait(_ check: ReadyCheck) -> [Instruction] {
    switch check {
    case .object(let type, let namespace, let object):
      let title = "\(type) \(namespace.map { "\($0)/" } ?? "")\(object)"
      return ObjectRollout(type: type, namespace: namespace, name: object, phase: name)
        .instructions(title, within: phase.timeout)
    case .answer(let path, let text):
      return [
        .wait(
          Wait(
            "\(path) answers \(text)",
            script: """
              \(ScriptLibrary.kubectl)
              helix_answer=$(helix_kubectl get --raw \(shellQuoted(path)) 2>&1) || helix_failed=1
              printf '%s\\n' "$helix_answer" | tail -n 5
              [ -z "${helix_failed:-}" ] || exit 1
              case $helix_answer in *\(shellQuoted(text))*) ;; *) exit 1 ;; esac
              """, timeout: phase.timeout, interval: 2))
      ]
    }
  }

  /// k3s's helm-controller passes over a chart with this annotation (k3s-io/helm-controller pkg/controllers/chart),
  /// so that its next release does not put the old values back.
  private var end: String {
    let charts = phase.isOnce ? phase.objects.filter { $0.kind == "HelmChart" } : []
    let marks = charts.map { chart in
      let name = "helmchart.helm.cattle.io \(shellQuoted(chart.name))"
      let place = "-n \(shellQuoted(chart.namespace ?? "default"))"
      return """
        helix_chart=$(helix_kubectl \(place) get \(name) --ignore-not-found -o name)
        [ -z "$helix_chart" ] ||
          helix_kubectl \(place) annotate --overwrite \(name) helmcharts.helm.cattle.io/unmanaged=true
        """
    }
    return
      ([ScriptLibrary.kubectl.description] + marks
      + [PhaseRecord.note(name, left: phase.isOnce ? phase.objects : [])]).joined(separator: "\n")
  }
}

/// What the cluster remembers of phases, in a ConfigMap.
struct PhaseRecord: Sendable, Hashable {
  static let name = "helix-infra-phases"

  /// The names of phases that became ready after their last change.
  var ready: Set<String> = []
  /// The keys of objects that were left to others.
  var left: Set<String> = []
  /// The completions of Jobs that have a TTL; see `ExpiringJob`.
  var done: Set<String> = []
  /// What Helm has installed, as `namespace/name`.
  var releases: Set<String> = []

  func isLeft(_ object: ManifestObject) -> Bool { left.contains(AppliedObjects.key(of: object)) }

  /// Whether Helm has installed what a chart would bring.
  func isInstalled(_ object: ManifestObject) -> Bool {
    guard object.kind == "HelmChart" else { return false }
    let place = object.body["spec"]?.mapping?["targetNamespace"]?.text ?? object.namespace ?? ""
    return releases.contains("\(place)/\(object.name)")
  }

  static let fact = Fact<PhaseRecord>(
    "phases",
    command: #"""
      \#(ScriptLibrary.kubectl)
      if helix_served; then
        helix_data=$(helix_kubectl -n \#(AppliedObjects.namespace) get configmap \#(name) \
          --ignore-not-found -o jsonpath='{.data}') &&
        helix_releases=$(helix_kubectl get secrets -A -l owner=helm,status=deployed --no-headers \
          --ignore-not-found) &&
        printf '%s\n' "$helix_data" | tr ',' '\n' |
          sed -n 's/^{*"\(ready\|left\|done\)\.[^"]*":"\([^"]*\)"}*$/\1 \2/p' &&
        printf '%s\n' "$helix_releases" |
          sed -n 's/^\([^ ]*\)  *sh\.helm\.release\.v1\.\([^ ]*\)\.v[0-9]*  *.*/release \1\/\2/p' &&
        echo whole
      else
        echo whole
      fi
      """#,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard lines.has("whole") else { throw LiveObject.brokenOff }
      return PhaseRecord(
        ready: Set(lines.all("ready")), left: Set(lines.all("left")), done: Set(lines.all("done")),
        releases: Set(lines.all("release")))
    },
    summary: { record in
      (record.ready.map { "ready \($0)" } + record.left.map { "left \($0)" }
        + record.done.map { "done \($0)" }).sorted()
        .joined(separator: ", ")
    })

  /// POSIX sh that succeeds for an object that was left to others.
  static func isLeft(_ object: ManifestObject) -> String {
    let entry = #"{.data.left\.\#(shortDigest(AppliedObjects.key(of: object)))}"#
    return """
      [ -n "$(helix_kubectl -n \(AppliedObjects.namespace) get configmap \(name) --ignore-not-found \
        -o jsonpath='\(entry)')" ]
      """
  }

  /// POSIX sh that replaces the record that a phase is ready with the record that it was.
  static func reopen(_ phase: String) -> String {
    let patch = #"{"data":{"ready.\#(phase)":null,"was-ready.\#(phase)":"\#(phase)"}}"#
    return """
      # record that the phase \(phase) is changing
      \(ScriptLibrary.kubectl)
      \(read(["ready.\(phase)"]))
      [ -z "$helix_recorded" ] ||
        helix_kubectl -n \(AppliedObjects.namespace) patch configmap \(name) --type merge -p \(shellQuoted(patch))
      """
  }

  /// POSIX sh that sets `helix_recorded`, which is empty if the phase has never been ready.
  static func readWasReady(_ phase: String) -> String {
    read(["ready.\(phase)", "was-ready.\(phase)"])
  }

  /// POSIX sh that sets `helix_recorded` to the concatenated values of entries.
  static func read(_ entries: [String]) -> String {
    let path = entries.map { "{.data.\($0.replacing(".", with: #"\."#))}" }.joined()
    return """
      helix_recorded=$(helix_kubectl -n \(AppliedObjects.namespace) get configmap \(name) \\
        --ignore-not-found -o jsonpath=\(shellQuoted(path))) || exit 1
      """
  }

  /// POSIX sh that notes a phase as ready, and objects as left.
  static func note(_ phase: String, left objects: [ManifestObject]) -> String {
    let entries =
      [("ready.\(phase)", phase)]
      + objects.map(AppliedObjects.key).map { ("left.\(shortDigest($0))", $0) }
    return patch(entries.map { "\"\($0)\":\"\($1)\"" }.joined(separator: ","))
  }

  /// POSIX sh that merges JSON members into the record's data, and creates the record if necessary.
  static func patch(_ data: String) -> String {
    let place = "-n \(AppliedObjects.namespace)"
    return """
      helix_kubectl \(place) get configmap \(name) -o name >/dev/null 2>&1 ||
        helix_kubectl \(place) create configmap \(name) ||
        helix_kubectl \(place) get configmap \(name) -o name
      helix_kubectl \(place) patch configmap \(name) --type merge -p \(shellQuoted("{\"data\":{\(data)}}"))
      """
  }
}
