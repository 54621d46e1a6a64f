import HelixAWS
import HelixKubernetes
import HelixModel
import HelixPlan

/// The LoadBalancer Services of an EKS target, whose load balancers are billed and are not part of the stack.
struct EKSLoadBalancers {
  /// The label of the Services that come from `manifests`, which the next failover or drill creates again.
  static let label: String = "helix.infra/from-manifests"

  enum Scope: String {
    case all, fromManifests
  }

  let api: KubernetesAPI

  func fact(_ scope: Scope) -> Fact<[ObjectName]> {
    let rows =
      #"{range .items[?(@.spec.type=="LoadBalancer")]}service {.metadata.namespace} {.metadata.name}{"\n"}{end}"#
    let selector: [String] = scope == .all ? [] : ["-l", Self.label]
    let script = api.script(["get", "services", "-A", "-o", "jsonpath=\(rows)"] + selector)
    return Fact<[ObjectName]>(
      "eks-load-balancers:\(scope.rawValue)", command: "\(script) 2>&1",
      parse: { (answer) throws(Diagnostic) in
        guard answer.status == 0 else {
          throw Diagnostic(
            "cannot list the Services of the EKS cluster",
            reason: answer.output.split(separator: "\n").last.map { String($0) },
            remedy: EKSAPIAccess.unreachableRemedy)
        }
        let names: [[String]] = FactLines(answer.output).all("service").map { words(of: $0) }
        return names.filter { $0.count == 2 }.map { ObjectName(namespace: $0[0], name: $0[1]) }
      }, summary: { "\($0.count)" })
  }

  /// The instructions that delete the Services from `manifests`.
  ///
  /// A finalizer keeps a Service until its load balancer is deleted (k8s.io/cloud-provider
  /// controllers/service/controller.go, `needsCleanup`).
  var deletionInstructions: [Instruction] {
    let deleted = Wait(
      "the load balancers are deleted",
      script: renderScript(
        """
        \(api.kubectl)
        left=$(helix_kubectl get services -A -l \(Self.label) -o name) && [ -z "$left" ]
        """), timeout: 600, interval: 3)
    return [
      api.run(
        ["delete", "services", "-A", "-l", Self.label, "--wait=false"],
        titled: "delete the LoadBalancer Services"), .wait(deleted),
    ]
  }
}

extension EKSSite {
  func loadBalancers(_ scope: EKSLoadBalancers.Scope) async throws -> [ObjectName] {
    try await read(EKSLoadBalancers(api: target.api).fact(scope))
  }
}
