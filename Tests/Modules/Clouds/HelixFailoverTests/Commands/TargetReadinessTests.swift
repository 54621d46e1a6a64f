import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixFailover
@testable import ResourceTestSupport

@Suite(
  "the readiness of a target's settings", .needsMoto, .needsRootOrUserNamespace, RealAPI.required)
struct TargetReadinessTests {
  private static let cluster = "inventory/cluster.yaml"

  private func setting(in fix: String) throws -> String {
    try #require(fix.components(separatedBy: "in aws.yaml: ").last)
  }

  @Test("failover status names each unsuitable setting, and its fix makes the target ready", .long)
  func settings() throws {
    let site = try StatusProject()
    let obstacles: [(line: String, text: String, severity: Diagnostic.Severity)] = [
      ("disable: [traefik, servicelb]", "disable: servicelb", .warning),
      ("protect-kernel-defaults: true", "kernel parameters", .error),
      ("flannel-backend: host-gw", "host-gw", .error),
      ("flannel-backend: tailscale", "tailscale", .error),
    ]
    try site.setTarget(StatusProject.veleroRestore, "servers: 3")
    try site.updateStack()
    for (line, text, severity) in obstacles {
      try site.edit(Self.cluster, "etcd-s3: true", "etcd-s3: true, \(line)")
      let fix = try site.expectObstacle(text, severity)
      try site.setTarget(StatusProject.veleroRestore, "servers: 3", setting(in: fix))
      try site.expectReady(without: text)
      try site.edit(Self.cluster, ", \(line)", "")
      try site.setTarget(StatusProject.veleroRestore, "servers: 3")
    }
  }

  @Test("failover status names each misplaced variable until it is moved", .long)
  func variables() throws {
    let site = try StatusProject()
    let (hosts, group) = ("inventory/hosts.yaml", "inventory/group_vars/all.yaml")

    let overlay = "helix_cluster: { k3s: { server-config: { debug: true } } }\n"
    try site.edit(group, "ansible_ssh", overlay + "ansible_ssh")
    #expect(try site.expectObstacle("would use the endpoint", .error).contains("to cluster.yaml"))
    try site.edit(group, overlay, "")
    try site.edit(Self.cluster, "etcd-s3: true", "etcd-s3: true, debug: true")

    let domain = "cluster-domain: a.b, "
    try site.edit(hosts, "node-name", domain + "node-name")
    #expect(try site.expectObstacle("cluster-domain", .error).contains("to k3s.server-config"))
    try site.edit(hosts, domain, "")
    try site.edit(Self.cluster, "etcd-s3: true", "etcd-s3: true, cluster-domain: a.b")

    let password = "vars: { db_password: hunter2 }, "
    try site.edit(hosts, "hosts:", password + "hosts:")
    #expect(try site.expectObstacle("db_password", .warning).contains("to group_vars/"))
    try site.edit(hosts, password, "")
    try site.edit(group, "ansible_ssh", "db_password: hunter2\nansible_ssh")
    try site.expectReady(without: "would use the endpoint", "does not inherit")
  }

  @Test(
    "failover status names a setting that elastic agents cannot use, until it is overridden", .long)
  func elasticAgents() throws {
    let site = try StatusProject()
    let url: String = try #require(site.project.environment["AWS_ENDPOINT_URL"])
    try site.project.aws("s3", "mb", "s3://mirror")
    try site.project.aws(
      "s3", "cp", "--recursive", "--acl", "public-read", "artifacts", "s3://mirror")
    try site.edit(
      Self.cluster, "{ folder: artifacts }",
      "{ mirror: \"\(url)/mirror\" }\n  agent-config: { protect-kernel-defaults: true }")
    let autoscale = "autoscale: { max: 2 }"
    try site.setTarget(StatusProject.veleroRestore, autoscale)
    try site.updateStack()
    let fix = try site.expectObstacle("on the elastic agents", .warning)
    try site.setTarget(StatusProject.veleroRestore, autoscale, setting(in: fix))
    try site.expectReady(without: "on the elastic agents")
  }

  @Test("reports a DNS record and a hook that would fail only after the primary site stops", .long)
  func lateFailures() throws {
    let site = try StatusProject()
    let zone = try site.project.aws(
      "route53", "create-hosted-zone", "--name", "example.org", "--caller-reference", "one",
      "--query", "HostedZone.Id", "--output", "text"
    ).trimmingCharacters(in: .newlines)
    func change(_ action: String, _ type: String, _ value: String) throws {
      try site.project.aws(
        "route53", "change-resource-record-sets", "--hosted-zone-id", zone, "--change-batch",
        """
        {"Changes": [{"Action": "\(action)", "ResourceRecordSet": {"Name": "app.example.org.",
          "Type": "\(type)", "TTL": 60, "ResourceRecords": [{"Value": "\(value)"}]}}]}
        """)
    }
    try change("CREATE", "CNAME", "home.example.org")
    try site.project.folder.write("#!/bin/sh\n", to: "hook")
    try site.setTarget(
      StatusProject.veleroRestore, "hook: ./hook --verbose",
      "dns: { zone: \(zone), name: app.example.org, home: [203.0.113.7] }")
    try site.updateStack()
    let record = "cannot update DNS record"
    #expect(try site.expectObstacle(record, .error).contains("a simple A record"))
    let plan = try site.helix("failover", "plan", "pilot", "--planned")
    #expect(plan.status == 4 && plan.errors.contains(record), "\(plan.all)")
    try change("DELETE", "CNAME", "home.example.org")
    try change("CREATE", "A", "203.0.113.7")

    let fix = try site.expectObstacle("not executable", .warning)
    let command: String = try #require(fix.components(separatedBy: "run: ").last)
    try site.shell(command)
    try site.expectReady(without: record, "not executable")
  }

  @Test("a file that nothing writes refuses a failover until the playbook writes it", .long)
  func missingFile() throws {
    let site = try StatusProject()
    try site.edit(
      Self.cluster, "etcd-s3: true",
      "etcd-s3: true, kube-apiserver-arg: [audit-policy-file=/etc/audit.yaml]")
    try site.expectObstacle("nothing writes /etc/audit.yaml", .error)
    let plan = try site.helix("failover", "plan", "pilot", "--planned")
    #expect(plan.status == 4 && plan.errors.contains("nothing writes"), "\(plan.all)")
    try site.setTarget(StatusProject.veleroRestore, "prepare: playbooks/prepare.yaml")
    let invalid = try site.helix("validate", "playbooks/failover.yaml")
    #expect(
      invalid.status == 64 && invalid.errors.contains("preparation playbook"), "\(invalid.all)")
    try site.project.folder.write(
      "- { hosts: all, gather_facts: false, tasks: [{ copy: { dest: /etc/audit.yaml, content: a } }] }",
      to: "playbooks/prepare.yaml")
    try site.expectReady(without: "nothing writes")
  }

  @Test("removes the DaemonSets and only the finalizer of ServiceLB", .long)
  func serviceLB() throws {
    let site = try StatusProject()
    try site.apply(
      """
      { apiVersion: v1, kind: Service, spec: { type: LoadBalancer, ports: [{ port: 80 }] },
        metadata: { name: web, finalizers: [example.org/keep, service.kubernetes.io/load-balancer-cleanup] } }
      """,
      """
      { apiVersion: apps/v1, kind: DaemonSet,
        metadata: { name: svclb-web, labels: { svccontroller.k3s.cattle.io/nodeselector: "false" } },
        spec: { selector: { matchLabels: { a: b } },
          template: { metadata: { labels: { a: b } }, spec: { containers: [{ name: a, image: a }] } } } }
      """)
    let kubectl = ScriptLibrary(Script(#"helix_kubectl() { kubectl "$@"; }"#))
    try site.shell(FailoverSites.serviceLBRemovalScript(kubectl))
    #expect(try site.shell("kubectl get daemonsets -o name") == "")
    let finalizers = try site.shell(
      "kubectl get service web -o 'jsonpath={.metadata.finalizers[*]}'")
    #expect(finalizers == "example.org/keep")
  }
}
