import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec

/// The steps that test pod traffic and DNS on a new machine, with a small web server on every node.
///
/// Every node is tested, because each has its own tunnel, and a Ready node proves only the route to one server.
struct PodNetworkTest {
  /// The key of the machine's taint, and of the label of the test pods.
  static let key = "helix.infra/check"
  /// An image that k3s itself uses, so that mirrors are likely to have it (k3s scripts/airgap/image-list.txt).
  private static let image = "rancher/mirrored-library-busybox:1.37.0"

  private let machine: String
  private let peers: [String]
  private let settings: K3sSettings
  private let address: ResourceAddress
  private let server: HostName

  init(
    machine: String, in clusterState: ClusterState, at address: ResourceAddress, on server: HostName
  ) {
    (self.machine, self.address, self.server) = (machine, address, server)
    peers = clusterState.nodes.filter(\.value.isReady).keys.sorted()
    settings = clusterState.cluster.serverSettings
  }

  func steps(after join: StepID) -> [Step] {
    let registry = settings["system-default-registry"]?.texts.last.map { "\($0)/" } ?? ""
    let start = step(
      "pods", "start a test pod on every node", after: [join],
      [
        .run(script: renderScript(.startCheckPods(machine: machine, image: registry + Self.image))),
        podsRun(on: machine),
      ])
    let traffic = peers.map { trafficStep(with: $0, after: start.id) }
    // DNS comes last, because it also fails without pod traffic.
    let dns = step("dns", "test cluster DNS", after: [start.id] + traffic.map(\.id), [dnsAnswers])
    let tests = [start] + traffic + [dns]
    let deletion = renderScript(
      """
      \(ScriptLibrary.kubectl)
      helix_kubectl -n kube-system delete daemonset \(machine) --ignore-not-found
      """)
    var stop = step("delete-pods", "delete the test pods", after: [], [.run(script: deletion)])
    stop.follows = tests.map(\.id)
    return tests + [stop]
  }

  private func trafficStep(with peer: String, after start: StepID) -> Step {
    let small = wait(
      until: "pod traffic passes between \(machine) and \(peer)", test: "small", with: peer,
      remedy: "check the VPN or route between the two nodes, and that it carries the pod network,"
        + " by default on UDP port 8472; see docs/guides/linode.md#connect-nodes-behind-nat")
    let large = wait(
      until: "large packets pass between pods on \(machine) and \(peer)", test: "large", with: peer,
      remedy: "lower the MTU of the pod network to fit the VPN; with flannel, set flannel-iface to"
        + " the VPN's interface on the machine")
    let kubelet: Instruction = wait(
      until: "a pod on \(peer) reaches the kubelet of \(machine)", test: "kubelet", with: peer,
      remedy: "metrics-server needs TCP port 10250 of the machine; allow it in the VPN's policy")
    return step(
      "traffic-\(peer)", "test pod traffic with \(peer)", after: [start],
      [podsRun(on: peer), small, large, kubelet])
  }

  private func podsRun(on node: String) -> Instruction {
    wait(
      until: "the test pod on \(node) is running", test: "running", with: node, timeout: 300,
      remedy: "check that the node can pull \(Self.image), and that no policy rejects the pod")
  }

  private var dnsAnswers: Instruction {
    wait(
      until: "cluster DNS answers a pod on \(machine)", test: "dns", with: machine,
      remedy: "check the DNS pods, and the network policies of the namespace kube-system")
  }

  private func wait(
    until condition: String, test: String, with peer: String, timeout: Int = 60, remedy: Remedy
  ) -> Instruction {
    let domain = settings["cluster-domain"]?.texts.last ?? "cluster.local"
    var wait = Wait(
      condition,
      script: renderScript(
        .testCheckPods(machine: machine, peer: peer, test: test, domain: domain)), timeout: timeout,
      interval: 3)
    wait.remedy = remedy
    return .wait(wait)
  }

  private func step(_ name: String, _ title: String, after: [StepID], _ instructions: [Instruction])
    -> Step
  {
    Step(StepID(address, name), title: title, on: server, after: after, instructions)
  }
}
