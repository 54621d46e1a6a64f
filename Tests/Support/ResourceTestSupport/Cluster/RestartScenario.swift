import Foundation
import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

/// A simulated node for testing k3s restarts against a scripted sequence of API states.
///
/// Only `sleep` advances the clock. The conditions, pods and logs were recorded from Kubernetes 1.29.4, with
/// shortened UIDs.
struct RestartScenario {
  static let config = "etc/rancher/k3s/config.yaml"
  static let baseline = "var/lib/helix-infra/k3s-trial.baseline"

  static let healthyConditions = """
    condition|MemoryPressure|False
    condition|DiskPressure|False
    condition|PIDPressure|False
    condition|Ready|True

    """
  static let diskPressureConditions = healthyConditions.replacing(
    "DiskPressure|False", with: "DiskPressure|True")
  static let readyPod = "pod|9417afae|default/web|Running|True|| ||\n"
  static let unreadyPod = "pod|9417afae|default/web|Running|False|| ||\n"
  static let evictedPod =
    "pod|9417afae|default/web|Failed|False|| |Evicted|Pod was rejected: The node had condition: [DiskPressure]. \n"
  static let evictionLog =
    #"I1227 11:10:19.276546    2995 eviction_manager.go:616] "Eviction manager: pod is evicted successfully" pod="default/web""#

  let host: ShellHost
  var node: K3sNode

  var cluster: K3sCluster {
    get { node.cluster }
    set { node = node.withCluster { $0 = newValue } }
  }

  init(_ role: K3sNodeRole = .agent, before: String = healthyConditions + readyPod) throws {
    host = try ShellHost()
    let inventory = try K3sCaseCluster("server master-1 server\nagent worker-1 agent")
    let cluster = try K3sCluster(
      try #require(inventory.inventory.cluster), inventory: inventory.inventory, managed: [])
    node = cluster.node(
      cluster.members(role)[0], role, at: inventory.placeholderLocation, for: .apply)
    for (path, text) in [
      Self.config: "old\n", "var/lib/rancher/k3s/agent/kubelet.kubeconfig": "kubeconfig",
      "uptime": "1000.00 0\n", "restarts": "0 1000\n", "journal": "",
    ] {
      try host.write(text, to: path)
    }
    try setAPIState(before, afterRestart: 0)
    // Each `sleep` adds five extra seconds to the clock, so that polling loops finish in fewer iterations.
    try host.program(
      "sleep",
      #"read -r now _ <"$ROOT/uptime"; echo "$((${now%.*} + ${1%.*} + 5)).00 0" >"$ROOT/uptime""#)
    try host.program("journalctl", #"cat "$ROOT/journal""#)
    try host.program(
      "systemctl",
      """
      case "$*" in
      *NRestarts*) echo NRestarts=0 ;;
      \(StartedKubelet.systemctl)
      '--no-block restart '*)
        read -r count _ <"$ROOT/restarts"; read -r now _ <"$ROOT/uptime"
        echo "$((count + 1)) ${now%.*}" >"$ROOT/restarts" ;;
      esac
      """)
    try host.program("k3s", kubectl)
  }

  /// The body of the k3s stub, which denies the same requests as the Node authorizer.
  private var kubectl: String {
    """
    read -r count started <"$ROOT/restarts"; read -r now _ <"$ROOT/uptime"
    for file in "$ROOT/api/$count"-*; do
      [ "$((1${file##*-} - 10000))" -gt "$((${now%.*} - started))" ] || state=$file
    done
    [ -s "$state" ] || exit 1
    case "$*" in
    \(StartedKubelet.k3s)
    *'get --raw /readyz') ;;
    *'get node \(node.name) -o jsonpath=ready='*) echo "$(sed -n 's/^condition|Ready|/ready=/p' "$state") voter=True" ;;
    *'kubelet.kubeconfig get node \(node.name) '*) grep ^condition "$state" ;;
    *'kubelet.kubeconfig get pods --all-namespaces --field-selector spec.nodeName=\(node.name) '*) sed '/^pod/!d' "$state" ;;
    *) exit 1 ;;
    esac
    """
  }

  /// Sets the state that the API reports, starting `seconds` after the given restart.
  ///
  /// An empty state makes the API unreachable.
  func setAPIState(_ state: String, afterRestart restart: Int = 1, from seconds: Int = 0) throws {
    try host.write(state, to: "api/\(restart)-\(String(10000 + seconds).dropFirst())")
  }

  /// Prepends a script to a stub program.
  ///
  /// In the script, `$count` is the number of restarts and `$age` is the number of seconds since the last restart.
  func intercept(_ program: String, _ script: String) throws {
    let body = try host.read(ShellHost.path(ofProgram: program))
    try host.program(
      program,
      """
      read -r count started <"$ROOT/restarts"; read -r now _ <"$ROOT/uptime"; age=$((${now%.*} - started))
      \(script)
      \(body.split(separator: "\n").dropFirst(2).joined(separator: "\n"))
      """)
  }

  /// Makes the server a member of an etcd cluster with `voters` voting members.
  ///
  /// All peers are active until k3s has restarted `fromRestart` times. The number of active peers is then `connected`.
  func runEtcd(
    voters: Int, connected: Int, fromRestart: Int = 1, leads: Bool = false, version: String = "3.5"
  ) throws {
    try host.write("", to: "var/lib/rancher/k3s/server/db/etcd/member/wal")
    let members = (1...voters).map { #"{"ID":"1\#($0)","name":"master-\#($0)-3a5f17c2"}"# }
    try host.write(
      #"{"header":{"member_id":"11"},"members":[\#(members.joined(separator: ","))]}"#,
      to: "members")
    let peers = (1...voters).dropFirst().map { number in
      let (id, isActive) = (String(10 + number, radix: 16), number - 1 <= connected)
      return #"etcd_network_active_peers{Local="b",Remote="\#(id)"} \#(isActive ? 1 : 0)"# + "\n"
    }
    let state = """
      etcd_cluster_version{cluster_version="\(version)"} 1
      etcd_server_is_leader \(leads ? 1 : 0)

      """
    try host.write(peers.joined() + state, to: "metrics")
    try host.program(
      "curl",
      """
      case "$*" in
      *:2381/health) echo '{"health":"true"}' ;;
      *:2381/metrics)
        read -r count _ <"$ROOT/restarts"
        if [ "$count" -ge \(fromRestart) ]; then cat "$ROOT/metrics"
        else sed '/active_peers/s/0$/1/' "$ROOT/metrics"; fi ;;
      */member/list) cat "$ROOT/members" ;;
      */transfer-leadership) sed -i 's/is_leader 1/is_leader 0/' "$ROOT/metrics" ;;
      *) exit 22 ;;
      esac
      """)
  }

  /// Stages a config, and returns the restart that activates it.
  func restart(to text: String = "new\n", watch: Int = 0) throws -> K3sRestart {
    try host.write(text, to: "\(Self.config).next")
    return K3sRestart(
      node: node, service: node.role.service, expectedVersion: nil,
      files: [StagedFile(path: K3sPaths.config, fingerprint: text)], canRollBack: true,
      watchSeconds: watch
    )
  }

  func run(_ instruction: Instruction) throws -> ProcessResult {
    let script = try #require(instruction.script)
    return try host.apply(script.replacing("/proc/uptime", with: host.path("uptime")))
  }

  func applyConfigChange(to text: String = "new\n", watch: Int = 0) throws -> ProcessResult {
    try run(restart(to: text, watch: watch).instruction)
  }

  /// Simulates a power loss by killing the restart script right after k3s restarts.
  func interruptChange() throws {
    let sleep = try host.read("bin/sleep")
    try host.program("sleep", #"kill -9 "$PPID""#)
    try setAPIState("")
    _ = try applyConfigChange()
    try host.program("sleep", sleep)
  }

  func resume() throws -> ProcessResult {
    try run(K3sRestart.resume(on: node, service: node.role.service))
  }

  var activeConfig: String { get throws { try host.read(Self.config) } }
}
