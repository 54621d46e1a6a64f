import HelixCluster
import HelixKubernetes
import HelixLinodeAPI
import HelixModel
package import HelixPlan
import HelixSpec

/// The steps that create machines and wait until their nodes are ready.
package struct MachineLaunch: Sendable {
  private static let unjoinedMachines = LearnedName("machines without a node")

  let creation: MachineCreation
  /// The server that runs kubectl.
  let server: HostName
  private let address: ResourceAddress
  /// Whether a node becomes ready without waiting for a network plugin that the user installs.
  private let providesNetwork: Bool

  init(
    _ names: [String], from template: PoolTemplate, of pool: LinodePool,
    in clusterState: ClusterState, at address: ResourceAddress, on server: HostName
  ) {
    creation = MachineCreation(
      names: names, template: template.machine,
      cluster: clusterState.identity.map { TemplateText($0) }
        ?? "\(learned: JoinPoint.Identity.name)",
      userData: template.script.userData(of: pool.pool))
    (self.address, self.server) = (address, server)
    providesNetwork = pool.cluster.providesNetwork
  }

  private var names: [String] { creation.names }
  private var quotedNames: String { names.map(shellQuoted).joined(separator: " ") }

  /// The instructions that delete stale node passwords under the machines' names, and create their join token.
  ///
  /// A stale password would make k3s reject the new machine. Passwords are left behind when machines are deleted while
  /// the cluster runs at another site.
  var preparation: [Instruction] {
    let secrets = names.map { shellQuoted("\($0).node-password.k3s") }
    return [
      .run(
        script: "NO_PROXY='*' timeout 100 \(K3sPaths.binary) kubectl -n kube-system delete secret "
          + "\(secrets.joined(separator: " ")) --ignore-not-found --wait=false"),
      .learn(
        LinodePool.joinToken,
        script: "NO_PROXY='*' \(K3sPaths.binary) token create --ttl 1h"
          + " --description \(shellQuoted(creation.template.pool)) | tail -n 1"),
    ]
  }

  func creationStep(after preparation: StepID) -> Step {
    Step(
      StepID(address, "create"), title: "create \(names.joined(separator: ", "))", on: .controller,
      after: [preparation], [.linode(.create(creation))],
      // Linode's rate limit is ten new machines in 30 seconds.
      timeout: 300 + 10 * names.count)
  }

  /// Returns the step that waits for the nodes, and then resets the failed joins of a pool.
  func joinStep(resuming pool: String, undo: [Instruction]) -> Step {
    let wait = Wait(
      "\(names.joined(separator: ", ")) \(names.count == 1 ? "is" : "are") ready",
      script: renderScript(
        """
        \(ScriptLibrary.kubectl)
        for node in \(quotedNames); do
          case $(helix_kubectl get node "$node" \\
            -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}') in
          \(providesNetwork ? "True" : "True | False")) ;;
          False | Unknown) echo "$node is not ready"; exit 1 ;;
          *) echo "$node has not joined"; exit 1 ;;
          esac
        done
        """), timeout: PoolState.joinTimeout, interval: 3, diagnosis: Self.diagnosis.name, of: names
    )
    let reset = Instruction.run(
      titled: "reset the failed joins of pool \(pool)", PoolRecord.successfulJoinScript(pool: pool))
    return Step(
      StepID(address, "join"), title: "wait until \(wait.condition), on \(server)", on: server,
      after: [StepID(address, "create")], [.wait(wait), reset], undo: undo)
  }

  /// The instructions that count the machines without a node as failed joins, and delete them.
  var unjoinedMachineRemoval: [Instruction] {
    // Without the label, the value could be empty, and the names would be redacted in errors.
    let list = renderScript(
      """
      # list the machines that have no node
      \(ScriptLibrary.kubectl)
      machines=unjoined:
      for machine in \(quotedNames); do
        node=$(helix_kubectl get node "$machine" --ignore-not-found -o name) || exit
        [ -n "$node" ] || machines="$machines $machine"
      done
      echo "$machines"
      """)
    let unjoined: TemplateText = "\(learned: Self.unjoinedMachines)"
    return [
      .learn(Self.unjoinedMachines, script: list), countFailedJoins(of: unjoined),
      .linode(.discard(creation, only: unjoined)),
    ]
  }

  /// Returns the instruction that must precede a deletion, or the autoscaler could replace the machines without limit.
  func countFailedJoins(of machines: TemplateText) -> Instruction {
    let script = PoolRecord.failedJoinScript(pool: creation.template.pool)
    return .feed(StdinScript("count the failed joins", script: script, input: machines))
  }

  /// The diagnosis for a machine that does not join in time.
  ///
  /// k3s stores a node's password at its first authenticated request (k3s pkg/nodepassword).
  package static let diagnosis = TimeoutDiagnosis(
    name: "linode-join",
    script: renderScript(
      """
      \(ScriptLibrary.kubectl)
      for node in "$@"; do
        password=$(helix_kubectl -n kube-system get secret "$node.node-password.k3s" \\
          --ignore-not-found -o name) || exit
        if [ -z "$password" ]; then echo "no request from $node"
        elif ! helix_kubectl get node "$node" -o name >/dev/null 2>&1; then echo "no node $node"
        else helix_kubectl get node "$node" \\
          -o jsonpath='{.metadata.name}: {.status.conditions[?(@.type=="Ready")].message}{"\\n"}'; fi
      done
      """),
    knownErrors: [
      TimeoutDiagnosis.KnownError(
        "no request from", cause: "no server has accepted a request from a new instance",
        remedy: "a cluster without a public endpoint needs a VPN; see"
          + " docs/guides/linode.md#connect-nodes-behind-nat; \(consoleAdvice)"),
      TimeoutDiagnosis.KnownError(
        "no node", cause: "a new instance has reached a server, but has not registered its node",
        remedy: "check the agents' settings; \(consoleAdvice)"),
    ])

  private static let consoleAdvice: String =
    "the instance's LISH console in Linode Cloud Manager shows its log, and pool check --keep"
    + " creates an instance that is not deleted"
}
