import FoundationEssentials
import HelixAWS
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// The checks of a site's nodes, cluster DNS and workloads; see Scripts/site-health.sh.
struct SiteHealth {
  let api: KubernetesAPI
  let target: AWSSpec.Target
  let purpose: TargetPurpose

  /// The phase that precedes a restore of volumes, which would otherwise wait much longer and not report the cause.
  var nodePhase: PhaseChange {
    phase("wait for a Ready node", reason: "pods restore the volumes", [readyNode])
  }

  /// The phase that must pass before traffic is switched.
  var servingPhase: PhaseChange {
    phase(
      "wait for a Ready node and cluster DNS", reason: "the site must be able to serve",
      [readyNode, clusterDNS])
  }

  var readyNode: Wait {
    wait(
      "a node is Ready", script("nodes"), timeout: 300,
      remedy: purpose.remedy("fix the cause in the output, which is often the network plugin"))
  }

  /// The wait for one DNS pod, which outlasts the five minutes until a pod on a failed node is replaced.
  var clusterDNS: Wait {
    wait(
      "cluster DNS is ready, if it is deployed", script("dns"), timeout: 600,
      remedy: purpose.remedy("fix the DNS pods in the namespace kube-system"))
  }

  /// Returns the phase that fails a drill with unready workloads.
  func workloadsPhase(except unreadyBefore: [String]) -> PhaseChange {
    phase(
      "wait for the restored workloads", reason: "a failover would start the same workloads",
      [readyWorkloads(except: unreadyBefore)])
  }

  func readyWorkloads(except unreadyBefore: [String]) -> Wait {
    // `quiet` also exempts the workloads that it cannot stop, such as those of an operator.
    let exempt: [String] = unreadyBefore + target.deploymentsStoppedInDrills.map(\.value)
    let claims: [String] = target.restore?.excludedClaims ?? ["*"]
    var rows: [String] = namespaceRows
    rows += exempt.map { "exempt|\($0)" }
    rows += claims.map { "excluded-claim|\($0)" }
    let firewall =
      api.isEKS ? "" : "; if it needs an outside service, add that network to drill-egress"
    return wait(
      "the restored workloads are ready", script("workloads", rows), timeout: 600,
      remedy: "fix each workload in the output\(firewall); to drill without it, add its"
        + " NAMESPACE/NAME to quiet in aws.yaml")
  }

  /// The fact that describes each restored workload that is not ready.
  var unreadyWorkloads: Fact<[String]> {
    Self.linesFact("failover-unready-workloads", script("workloads", namespaceRows))
  }

  /// Returns the fact that names the workloads that have been unready since `time` or earlier.
  func workloads(unreadyAt time: Date) -> Fact<[String]> {
    Self.linesFact(
      "failover-workload-baseline", script("baseline", ["before|\(time.formatted(.iso8601))"]))
  }

  private var namespaceRows: [String] {
    let namespaces: [String] = api.isEKS ? target.restore?.namespaces ?? [] : []
    return namespaces.map { "namespace|\($0)" }
  }

  private func script(_ subject: String, _ rows: [String] = []) -> String {
    renderScript(
      .siteHealth(
        subject: subject, arguments: rows,
        kubectl: api.kubectl))
  }

  private func wait(_ condition: String, _ script: String, timeout: Int, remedy: Remedy) -> Wait {
    Wait(condition, script: script, timeout: timeout, interval: 3).showingOutput(remedy: remedy)
  }

  private func phase(_ title: String, reason: String, _ waits: [Wait]) -> PhaseChange {
    PhaseChange(
      type: "health", title: title, host: api.host, reason: reason,
      instructions: waits.map(Instruction.wait))
  }

  private static func linesFact(_ id: String, _ script: String) -> Fact<[String]> {
    Fact<[String]>(
      id, command: Script(script),
      parse: { (answer) throws(Diagnostic) in
        if let failure = answer.failure { throw failure }
        guard answer.status == 0 || answer.status == 1 else {
          throw Diagnostic(
            "cannot list the pods of the cluster", reason: "the Kubernetes API did not respond",
            remedy: "run \(.resume)")
        }
        return answer.output.split(separator: "\n").map { String($0) }
      }, summary: { "\($0.count) workloads" })
  }
}
