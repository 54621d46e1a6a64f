import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the script that restarts containers after a restore")
struct ContainerRestartTests {
  private static let doneMarker = "var/lib/helix-infra/k3s-restore.done"
  /// Simulates crictl, the API and a kubelet that replaces stopped containers.
  ///
  /// Each file in `containers` is named after a container ID and contains `POD NAME CREATED STATE`.
  private static let k3s = #"""
    cd "$ROOT/containers" || exit
    case $* in
    'crictl --timeout 30s ps --all --output json')
      printf '{\n  "containers": ['
      separator=
      for id in *; do
        read -r pod name created state <"$id"
        printf '%s\n' "$separator" '{' '"annotations": {' \
          '"io.kubernetes.pod.terminationGracePeriod": "45"' '},' \
          "\"createdAt\": \"${created}123456789\"," "\"id\": \"$id\"," '"labels": {' \
          "\"io.kubernetes.container.name\": \"$name\"," "\"io.kubernetes.pod.name\": \"$pod\"," \
          '"io.kubernetes.pod.namespace": "shop",' "\"io.kubernetes.pod.uid\": \"$pod\"" '},' \
          "\"state\": \"CONTAINER_$state\""
        printf '}'
        separator=,
      done
      printf '\n  ]\n}\n' ;;
    'crictl --timeout 30s stop --timeout '*)
      read -r pod name _ <"$7"
      [ "$pod" != stuck ] || exit 1
      echo "$pod $name 900 EXITED" >"$7"
      [ "$pod" = broken ] || echo "$pod $name 1100 RUNNING" >"new-$7" ;;
    'crictl --timeout 30s exec --sync --timeout 45 -- '*) shift 8; printf '<%s>' "$@" >../hook; exit 1 ;;
    'kubectl --kubeconfig '*' get pods '*' spec.nodeName=worker-1 '*)
      cat ../specs || exit
      for id in *; do
        read -r pod name _ state <"$id"
        [ "$state" = EXITED ] || echo "status $pod $name true containerd://$id"
      done ;;
    *) exit 64 ;;
    esac
    """#
  private let host: ShellHost

  init() throws {
    host = try ShellHost()
    try host.program("k3s", Self.k3s)
    try host.program("sleep", "true")
    try host.program("ls", "true")
    try host.write("", to: "specs")
    try startAgent(in: 2000)
  }

  private func startAgent(in year: Int) throws {
    try host.program(
      "systemctl",
      "case $* in *MainStart*) echo 'ExecMainStartTimestamp=Thu \(year)-01-01 00:00:01 UTC' ;; esac"
    )
  }

  /// Adds a running container with the ID `POD-NAME`.
  ///
  /// If `group` is nil, the pod is not listed in the API.
  private func addContainer(
    _ pod: String, _ group: String?, name: String = "main", spec: String = "Always",
    created: Int = 900
  ) throws {
    try host.write("\(pod) \(name) \(created) RUNNING\n", to: "containers/\(pod)-\(name)")
    guard let group else { return }
    let specs = try host.read("specs")
    try host.write("\(specs)spec \(pod) \(group) \(name) \(name) \(spec)\n", to: "specs")
  }

  /// Runs the restart step, with each wait limited to two polls.
  private func runRestart(restoredAt time: Int = 1000, mayDefer: Bool = false) throws
    -> ProcessResult
  {
    let inventory = try K3sCaseCluster("server master-1 server\nagent worker-1 agent").inventory
    let cluster = try K3sCluster(try #require(inventory.cluster), inventory: inventory, managed: [])
    let node = cluster.node(cluster.agents[0], .agent, at: cluster.version.location, for: .apply)
    let step = ContainerRestart(on: node, restoredAt: time, mayDefer: mayDefer)
      .step(StepID(node.address("test"), "test"))
    let script = try #require(step.instructions[1].script)
      .replacingBytes(#""$polls" -lt "$4""#, with: #""$polls" -lt 2"#)
      .replacingBytes(#""$attempts" -ge 30"#, with: #""$attempts" -ge 2"#)
    return try host.apply([step.instructions[0], .run(script: script)])
  }

  /// Returns the grace period and container ID from each `crictl stop` call.
  private func stopCalls() throws -> [String] {
    let prefix = "crictl --timeout 30s stop --timeout "
    return try host.calls.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
  }

  @Test("restarts network plugins first and databases last, once per restore")
  func restartOrder() throws {
    try addContainer("db", "stateful")
    try addContainer("db", "stateful", name: "sidecar")
    try addContainer("dns", "other")
    try addContainer("network", "host")
    let result = try runRestart()
    #expect(result.status == 0, "\(result.all)")
    #expect(try stopCalls() == ["45 network-main", "45 dns-main", "45 db-main", "45 db-sidecar"])
    #expect(try host.read(Self.doneMarker) == "1000\n")
    #expect(try runRestart().status == 0 && stopCalls().count == 4)
    _ = try runRestart(restoredAt: 1200)
    #expect(try stopCalls().count == 8)
  }

  @Test("skips new containers, jobs, init containers and FUSE servers, but restarts static pods")
  func selection() throws {
    try addContainer("recent", "other", created: 1001)
    try addContainer("job", "none", spec: "OnFailure")
    try addContainer("starting", "other", name: "sidecar", spec: "Never")
    try addContainer("bucket", "host")
    try host.write("0::/kubepods/cri-containerd-bucket-main.scope\n", to: "7/cgroup")
    try host.program("ls", #"echo "$ROOT/7/fd:"; echo 'lrwx------ 1 root root 3 -> /dev/fuse'"#)
    try addContainer("static", nil)
    let result = try runRestart()
    #expect(result.status == 0 && result.output.contains("shop/job keeps running"), "\(result.all)")
    #expect(try stopCalls() == ["45 static-main"])
  }

  @Test("passes the exact arguments to a preStop hook, and ignores its failure")
  func runsPreStopHook() throws {
    try addContainer("db", "stateful", spec: "Always x7368 x x2a20275cc3a40a")
    #expect(try runRestart().status == 0 && stopCalls().count == 1)
    #expect(try host.read("hook") == "<db-main><sh><><* '\\ä\n>")
  }

  @Test("restarts the k3s agent only if it started before the restore", arguments: [1970, 2000])
  func restartsStaleAgent(year: Int) throws {
    try addContainer("dns", "other")
    try startAgent(in: year)
    #expect(try runRestart().status == 0)
    #expect(try host.calls.contains("--no-block restart k3s-agent.service") == (year == 1970))
  }

  @Test("reports containers that were not replaced and leaves the restart pending")
  func failure() throws {
    try addContainer("stuck", "other")
    try addContainer("broken", "other")
    let result = try runRestart(mayDefer: true)
    #expect(result.status == 1 && (try? host.read(Self.doneMarker)) == nil)
    #expect(result.output.contains("shop/stuck did not stop"))
    #expect(result.output.contains("shop/broken did not start again"))
  }

  @Test(
    "postpones the container restart while the API is unavailable",
    arguments: [true, false])
  func withoutAPI(mayDefer: Bool) throws {
    try addContainer("dns", "other")
    try host.remove("specs")
    #expect(try runRestart(mayDefer: mayDefer).status == (mayDefer ? 75 : 2))
    #expect(try stopCalls().isEmpty)
    #expect((try? host.read(Self.doneMarker)) == nil)
  }

  @Test("restarts no containers if the datastore was not restored")
  func withoutRestore() throws {
    try addContainer("dns", "other")
    try startAgent(in: 1970)
    #expect(try runRestart(restoredAt: 0).status == 0)
    #expect(try host.calls.allSatisfy { $0.hasPrefix("show ") })
  }

  @Test(
    "classifies pods listed by a real API server", .long, RealAPI.required,
    arguments: RealAPI.versions)
  func realPods(version: String) throws {
    let api = try RealAPI(version)
    let specs = [
      "network": "hostNetwork: true, containers: [{name: a, image: a}]",
      "job": "restartPolicy: OnFailure, containers: [{name: b, image: a}]",
      "db": "volumes: [{name: v, persistentVolumeClaim: {claimName: v}}],"
        + " initContainers: [{name: c, image: a}, {name: d, image: a, restartPolicy: Always}],"
        + " containers: [{name: e, image: a, lifecycle: {preStop: {exec: {command: [sh, '']}}}}]",
    ]
    var manifest = "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: own}\n"
    for (name, spec) in specs {
      manifest += "---\napiVersion: v1\nkind: Pod\nmetadata: {name: \(name)}\n"
      manifest += "spec: {nodeName: \(api.namespace), serviceAccountName: own, \(spec)}\n"
    }
    try api.kubectl("create -f -", input: manifest)
    let result = try api.server.perform(
      renderScript(
        """
        \(ScriptLibrary.containerRestart)
        helix_data=
        helix_crictl() { echo '"containers": []'; }
        helix_kubectl_within() { shift 3; /usr/local/bin/k3s kubectl "$@"; }
        helix_read_containers \(api.namespace) | cut -d ' ' -f 3-
        """))
    let expected = """
      stateful main e Always x7368 x
      stateful sidecar c Never
      stateful sidecar d Always
      none main b OnFailure
      host main a Always

      """
    #expect(result.output == expected, "\(result.all)")
  }

  @Test("a second restore requires another container restart, even if the clock was set back")
  func laterRestore() throws {
    try host.write("password", to: "etc/rancher/node/password")
    try host.write("9000000000\n", to: "var/lib/helix-infra/k3s-restore")
    try host.write("9000000000\n", to: Self.doneMarker)
    _ = try host.apply([
      .run(script: renderScript("\(ScriptLibrary.restoreRecord)\nhelix_record_restore"))
    ])
    let state = try host.ask(K3sHostState.fact)
    #expect(state.restoreTime == 9_000_000_001)
    #expect(state.earliestContainerStartTime == 9_000_000_000)
  }
}
