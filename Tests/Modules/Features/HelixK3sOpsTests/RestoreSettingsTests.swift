import Foundation
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the k3s settings used during a restore")
struct RestoreSettingsTests {
  private static let config = K3sInstallation.config

  @Test("a restore keeps the unit's flags, decompresses the snapshot and detects completion")
  func unitFlags() throws {
    let fixture = try #require(K3sCase.all.first { $0.name == "restore-a-snapshot" })
    let steps = try planCluster(fixture.cluster, fixture.observation()).graph.steps
    let reset = try #require(steps.first { $0.id.name == "reset" }?.instructions.last?.script)
    let host = try ShellHost()
    let folder = "/var/lib/rancher/k3s/server/db/snapshots"
    try host.write(
      "server: https://192.0.2.12:6443\nlog: /var/log/k3s.log\ndisable: [traefik]\n",
      to: "etc/rancher/k3s/config.yaml")
    try host.write("secret\n", to: "etc/rancher/k3s/token")
    // The k3s stub prints its config, the snapshot and the completion message.
    try host.program(
      "k3s",
      #"""
      cat "$3"
      for word in "$@"; do case $word in *=*snapshot*) cat "${word#*=}" ;; esac; done
      echo 'restart without --cluster-reset flag now' >&2
      """#)
    try host.program(
      "systemctl",
      "echo 'ExecStart={ path=/usr/local/bin/k3s ; argv[]=/usr/local/bin/k3s server --server https://a"
        + " --flannel-backend none --cluster-init ; ignore_errors=no ; }'")
    let pattern = /snapshot=\/[^\n]*/
    let script = """
      mkdir -p /var/lib/rancher/k3s/server/db/etcd \(folder)
      echo packed | gzip >\(folder)/s.zip
      \(reset.replacing(pattern, with: "snapshot=\(folder)/s.zip"))
      """
    let result = try host.run(.run(script: script))
    #expect(
      result.status == 0 && result.output.hasPrefix("disable:\n  - traefik\npacked\n"),
      "\(result.all)")
    let call = try #require(try host.calls.first { $0.hasPrefix("server") })
    #expect(call.contains(" --flannel-backend none --cluster-reset "), "\(call)")
    #expect(!call.contains("https://a") && !call.contains("cluster-init"))
  }

  @Test("a restore uses the unit's environment but omits the join settings")
  func unitEnvironment() throws {
    let fixture = try #require(K3sCase.all.first { $0.name == "restore-a-snapshot" })
    let steps = try planCluster(fixture.cluster, fixture.observation()).graph.steps
    let reset = try #require(steps.first { $0.id.name == "reset" }?.instructions.last)
    let host = try K3sInstallation(
      command: "server",
      environment: #"HTTPS_PROXY=http://proxy:3128 "SSL_CERT_FILE=/a b" K3S_URL=https://peer"#,
      files: [
        "etc/k3s.env": #"AWS_SECRET_ACCESS_KEY='it'"'"'s $a\n'"#, "etc/rancher/k3s/token": "t",
        "var/lib/rancher/k3s/server/db/etcd/name": "",
        Self.config: #"{"server": "https://peer", "etcd-s3": true}"#,
        "\(Self.config).d/.a.yaml": "  server: https://peer\n  etcd-s3-bucket: b\n",
      ]
    ).makeHost()
    try host.program(
      "k3s",
      #"""
      printf '%s\n' "$HTTPS_PROXY|$SSL_CERT_FILE|$K3S_URL|$AWS_SECRET_ACCESS_KEY"
      cat "$3" "$3.d/.a.yaml"; echo 'restart without --cluster-reset'
      """#)
    let result = try host.apply([reset])
    #expect(
      result.output.hasPrefix(
        "http://proxy:3128|/a b||it's $a\\n\netcd-s3: true\netcd-s3-bucket: b\n"), "\(result.all)")
  }
}
