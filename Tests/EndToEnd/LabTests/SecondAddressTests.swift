import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("servers reached through a secondary IP address")
  struct SecondAddressTests {
    @Test(
      "the servers form a cluster, and a missing certificate SAN is a warning rather than an error",
      .long)
    func formsCluster() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab, ExampleOptions(endpoint: .loadBalancer))
      try workingCopy.writeInventory(servers: 2, agents: 1)
      lab.reusableCluster = ""
      try lab.install(workingCopy.hosts)
      let shell = { (host: String, command: String) in
        let result = try lab.shell(host, command)
        try #require(result.status == 0, "\(result.all)")
      }
      for number in 1...2 {
        // On eth0, the inventory address would become the node-ip.
        try shell("master-\(number)", "ip address add 10.77.0.11\(number)/32 dev lo")
        let key = try lab.shell(
          "master-\(number)", "cut -d ' ' -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub")
        try workingCopy.write(
          "ansible_host: 10.77.0.11\(number)\nhost_key: \(key.output)",
          to: "inventory/host_vars/master-\(number).yaml")
      }
      try workingCopy.writeSecret("k3s-token", "\(Lab.token) ")
      try workingCopy.set(
        "flannel-iface: eth0", of: "server",
        in: workingCopy.clusterText())
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()

      try shell(
        "master-2", "sed -i /10.77.0.112/d /etc/rancher/k3s/config.yaml && systemctl restart k3s")
      var warned = try workingCopy.helix("plan", "--detailed-exitcode")
      _ = try pollBlocking {
        warned = try workingCopy.helix("plan", "--detailed-exitcode")
        return warned.status == 0
      }
      #expect(
        warned.status == 0 && warned.all.contains("master-2 does not include 10.77.0.112"),
        "\(warned.all)")

      let text = try workingCopy.clusterText()
      try workingCopy.set("node-ip: 10.77.0.112", of: "server", in: text)
      let moved = try workingCopy.helix("plan")
      let isExplained = moved.all.contains(/cannot be changed from .+ to\s+10\.77\.0\.112/)
      #expect(moved.status == 4 && isExplained, "\(moved.all)")
      try workingCopy.editClusterFile { $0 = text }

      try shell("worker-1", "echo K3S_DATA_DIR=/srv/k3s >/etc/default/k3s-agent")
      try shell(
        "master-1",
        """
        mkdir -p /etc/systemd/system/k3s.service.d && cd /etc/systemd/system/k3s.service.d &&
          printf '[Service]\\nExecStart=\\nExecStart=/usr/local/bin/k3s server --disable-etcd\\n' >a.conf &&
          systemctl daemon-reload
        """)
      let refused = try workingCopy.helix("plan")
      #expect(refused.status == 4, "\(refused.all)")
      #expect(refused.all.contains("sets disable-etcd in k3s.service"), "\(refused.all)")
      #expect(refused.all.contains("sets data-dir in /etc/default/k3s-agent"), "\(refused.all)")
    }
  }
}
