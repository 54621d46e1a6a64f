import Foundation
import HelixKubernetes
import HelixModel
import HelixPlan
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("Cilium in a failover", .needsMoto, .needsRootOrUserNamespace, RealAPI.required, .long)
struct CiliumStatusTests {
  private func makeProject() throws -> StatusProject {
    let project = try StatusProject()
    try project.setTarget("servers: 3")
    try project.updateStack()
    let objects = shellQuoted(repository.appending(path: "Tests/Support/Doubles/cilium.yaml").path)
    try project.shell(
      "kubectl apply -f \(objects); kubectl wait --for=condition=Established --timeout=600s crd --all"
    )
    return project
  }

  @Test("status names each site-specific setting until its fix is applied")
  func fixes() throws {
    let project = try makeProject()
    let patch = "kubectl -n kube-system patch configmap cilium-config --type merge -p"
    let routing = try project.expectObstacle("native routing", .error)
    #expect(
      routing.contains("routingMode=tunnel, autoDirectNodeRoutes=false, loadBalancer.mode=snat,"))
    for value in ["bpf.lbModeAnnotation", "enableIPv4BIGTCP", "enableIPv6BIGTCP"] {
      #expect(routing.contains("\(value)=false"))
    }
    try project.setTarget("servers: 3", "hook: playbooks/cilium/hook")
    try project.expectReady(without: "Cilium")
    try project.setTarget("servers: 3")
    // The patches have the effect of the printed Helm values.
    try project.shell(
      patch
        + #" '{"data":{"routing-mode":"tunnel","auto-direct-node-routes":"false","bpf-lb-mode":"snat"}}'"#
    )
    let address = try project.expectObstacle("k8sServiceHost", .warning)
    #expect(address.contains("k8sServiceHost=127.0.0.1, k8sServicePort=6444"))
    try project.shell(
      "kubectl -n kube-system set env ds/cilium KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT=6444"
    )
    let devices = try project.expectObstacle("devices may match no interface", .warning)
    #expect(devices.contains("remove devices"))
    try project.shell(patch + #" '{"data":{"devices":null}}'"#)
    try project.expectReady(without: "Cilium")
  }

  @Test("the example hook removes every obstacle, and a failback restores the settings")
  func exampleHook() throws {
    let project = try makeProject()
    try project.apply(
      "{ apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: { name: cilium }, spec: {} }",
      "{ apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: { name: cilium }, spec: { chart: cilium } }"
    )
    let hook = shellQuoted(repository.appending(path: "playbooks/cilium/hook").path)
    let read = #"""
      kubectl -n kube-system get cm/cilium-config ds/cilium deploy/cilium-operator -o jsonpath='{..data} {..env}'
      kubectl get helmrelease cilium -o jsonpath=' suspend={.spec.suspend}'
      kubectl get helmchart cilium -o jsonpath=' unmanaged={.metadata.annotations.helmcharts\.helm\.cattle\.io/unmanaged}'
      """#
    let before = try project.shell(read)
    try project.expectObstacle("native routing", .error)
    for _ in 1...2 { try project.shell("HELIX_SITE=pilot \(hook)") }
    let adapted = try project.shell(read)
    #expect(!adapted.contains("192.0.2.10") && adapted.hasSuffix("suspend=true unmanaged=true"))
    #expect(adapted.hasPrefix(#"{"ipam":"kubernetes"} "#))
    try project.expectReady(without: "Cilium")
    for _ in 1...2 { try project.shell("HELIX_SITE=home \(hook)") }
    #expect(try project.shell(read) == before)

    // A drill's isolation also stops k3s's helm controller from upgrading the chart.
    let isolation = try #require(DrillIsolation.routeThroughNetfilter.script)
    try project.shell(
      isolation.replacing(
        renderScript("\(ScriptLibrary.kubectl)"), with: #"helix_kubectl() { kubectl "$@"; }"#))
    #expect(try project.shell(read).hasSuffix("unmanaged=true"))
  }
}
