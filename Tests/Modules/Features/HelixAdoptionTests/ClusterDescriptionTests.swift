@testable import HelixAdoption
import HelixCluster
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("importing clusters from other installers with init")
struct ClusterDescriptionTests {
  private let twoNodeInventory =
    "[master]\nm1 ansible_host=10.0.0.11\n[node]\nw1 ansible_host=10.0.0.21"
  private let haInventory = "[master]\n10.0.0.11\n10.0.0.12\n10.0.0.13\n[node]\n10.0.0.21"
  private let agent = ObservedHost("w1", "agent --server https://10.0.0.11:6443")

  private func haHosts(_ flags: [String], joining url: String) -> [ObservedHost] {
    flags.enumerated().map { index, flags in
      ObservedHost(
        HostName(rawValue: "10.0.0.1\(index + 1)"), hostname: "k3s-\(index + 1)", "server \(flags)")
    } + [ObservedHost("10.0.0.21", hostname: "k3s-4", "agent --server \(url) --token canary")]
  }

  @Test("get.k3s.io: combines the environment, config.yaml and repeated flags")
  func importsInstallScriptCluster() throws {
    let result = try ObservedCluster(
      inventory: twoNodeInventory,
      [
        ObservedHost(
          "m1",
          "server --cluster-init --disable servicelb --disable traefik --tls-san=10.0.0.10"
            + " --kubelet-arg=max-pods=200 --kubelet-arg=--image-gc-high-threshold=90"
        ).with {
          $0.environment = ["K3S_KUBECONFIG_MODE=644", "K3S_TOKEN=canary-token"]
          $0.config = "tls-san: [k3s.example.org]"
        },
        ObservedHost("w1", "agent --node-label disk=ssd --node-label zone=cellar").with {
          $0.environment = ["K3S_URL=https://10.0.0.10:6443", "K3S_NODE_NAME=attic"]
          $0.node = "attic"
        },
      ])
    #expect(
      result.clusterFile == """
        cluster: home
        playbook: playbooks/helix-home.yaml
        k3s:
          version: v1.31.12+k3s1
          servers: master
          agents: node
          endpoint: 10.0.0.10
          token: { secret: k3s-token }
          server-config:
            disable:
              - servicelb
              - traefik
            kubelet-arg:
              - max-pods=200
              - '--image-gc-high-threshold=90'
            tls-san:
              - k3s.example.org
              - 10.0.0.10
            write-kubeconfig-mode: 644
          agent-config:
            node-label:
              - disk=ssd
              - zone=cellar

        """)
    #expect(result.hostVariables == ["w1 k3s_config: { node-name: attic }"])
    #expect(result.secrets == ["k3s-token=canary-token"])
    #expect(result.notes == [])
  }

  @Test(
    "selects the external strategy only for foreign UpgradePlans that upgrade k3s",
    arguments: [
      ("rancher/k3s-upgrade ", true), ("mirror:5000/k3s-upgrade:v1 ", true),
      ("ubuntu:noble ", false), ("rancher/k3s-upgrade v1.31.12+k3s1", false),
    ])
  func externalStrategy(cells: String, isExternal: Bool) throws {
    let server = ObservedHost("m1", "server")
      .with { $0.files = ["upgrade-plan system-upgrade/server-plan \(cells)"] }
    let result = try ObservedCluster(inventory: twoNodeInventory, [server, agent])
    #expect(result.cluster.isUpgradedExternally == isExternal)
    #expect(result.notes.contains { $0.hasSuffix("/server-plan") } == isExternal)
  }

  @Test("k3sup: keeps the names of nodes that are listed by address")
  func importsK3supCluster() throws {
    let result = try ObservedCluster(
      inventory: "[control]\n10.0.0.11\n[workers]\n10.0.0.21",
      [
        ObservedHost("10.0.0.11", hostname: "Kube-Server", "server --tls-san 10.0.0.11"),
        ObservedHost("10.0.0.21", hostname: "Kube-Agent", "agent")
          .with { $0.environment = ["K3S_URL=https://10.0.0.11:6443"] },
      ])
    #expect(result.cluster.endpoint == nil)
    #expect(result.cluster.nodeName(of: "10.0.0.11") == "kube-server")
    #expect(result.cluster.nodeName(of: "10.0.0.21") == "kube-agent")
    #expect(result.notes == [])
  }

  @Test("k3s-ansible: stores every credential as a secret")
  func importsK3sAnsibleCluster() throws {
    let result = try ObservedCluster(
      inventory: twoNodeInventory,
      [
        ObservedHost(
          "m1", "server --data-dir /var/lib/rancher/k3s --agent-token-file /etc/agent-token"
        ).with {
          $0.config =
            "token: canary-token\netcd-s3-access-key: canary-a\netcd-s3-secret-key: canary-s"
          $0.files = ["agent-token canary-agent"]
        },
        agent.with { $0.config = "vpn-auth: name=tailscale,joinKey=canary-vpn" },
      ])
    #expect(
      result.secrets == [
        "agent-token=canary-agent", "etcd-s3-access-key=canary-a", "etcd-s3-secret-key=canary-s",
        "k3s-token=canary-token", "vpn-auth-agents=name=tailscale,joinKey=canary-vpn",
      ])
    #expect(
      result.cluster.settings(of: "m1", .server).values.keys.sorted() == [
        "agent-token", "etcd-s3-access-key", "etcd-s3-secret-key",
      ])
  }

  @Test("extracts credentials from URLs and arguments into secrets")
  func embeddedCredentials() throws {
    let server = ObservedHost("m1", "server --etcd-s3-proxy http://me:canary@proxy:3128").with {
      $0.config = "etcd-arg: [auth-token-ttl=300, discovery-password=canary]"
    }
    let result = try ObservedCluster(inventory: twoNodeInventory, [server, agent])
    #expect(
      result.secrets == [
        "etcd-arg-2=discovery-password=canary", "etcd-s3-proxy=http://me:canary@proxy:3128",
        "k3s-token=canary-token",
      ])
    #expect(
      result.cluster.settings(of: "m1", .server).values.mapValues(\.words) == [
        "etcd-arg": [.text("auth-token-ttl=300"), .secret(SecretName("etcd-arg-2"))],
        "etcd-s3-proxy": [.secret(SecretName("etcd-s3-proxy"))],
      ])
  }

  @Test(
    "accepts an unsupported data-dir only if that directory is also mounted at the default path")
  func refusesUnsupportedDataDirectory() throws {
    var server = ObservedHost("m1", "server --data-dir /srv/k3s+data")
    server.state = ["data-dir /srv/k3s+data"]
    let refusal = #expect(throws: RunningCluster.Refusal.self) {
      try ObservedCluster(inventory: twoNodeInventory, [server, agent])
    }
    #expect(refusal?.diagnostics.first?.remedy?.text.hasPrefix("bind-mount") == true)
    server.state.append("data-dir-at-default-path")
    #expect(
      try !ObservedCluster(inventory: twoNodeInventory, [server, agent]).clusterFile.contains(
        "data-dir"))
  }

  @Test("techno-tim: imports the virtual IP as the endpoint and lists the add-ons")
  func importsTechnoTimCluster() throws {
    let flags = ["10.0.0.11", "10.0.0.12", "10.9.0.13"].map {
      "--flannel-iface=eth0 --node-ip=\($0) --tls-san 10.0.0.10"
    }
    var hosts = haHosts(flags, joining: "https://10.0.0.10:6443")
    hosts[0].addresses = "10.0.0.11 10.0.0.10"
    hosts[0].files = [
      "registries", "manifest coredns.yaml", "manifest metrics-server/auth-reader.yaml",
      "manifest vip.yaml", "daemonset metallb-system/speaker", "daemonset default/other",
    ]
    hosts[3].command.append("--flannel-iface=eth0")
    let result = try ObservedCluster(inventory: haInventory, hosts)
    #expect(result.cluster.endpoint == "10.0.0.10")
    #expect(result.clusterFile.contains("  config:\n    flannel-iface: eth0\n"))
    #expect(
      result.hostVariables.dropFirst().prefix(2) == [
        "10.0.0.12 k3s_config: { node-name: k3s-2 }",
        "10.0.0.13 k3s_config: { node-ip: [10.9.0.13], node-name: k3s-3 }",
      ])
    #expect(
      result.notes.map { $0.split(separator: ": ").last } == [
        "vip.yaml", "metallb-system/speaker", "10.0.0.11",
      ])
  }

  @Test("xanmanning.k3s: takes the role from the command line, and omits the default --config")
  func importsXanmanningCluster() throws {
    let config = "--config /etc/rancher/k3s/config.yaml"
    let result = try ObservedCluster(
      inventory: "[k3s_cluster]\nm1 ansible_host=10.0.0.11\nw1 ansible_host=10.0.0.21",
      [
        ObservedHost("m1", "server \(config)").with { $0.config = "cluster-init: true" },
        ObservedHost("w1", "agent --server https://m1:6443 --token-file /etc/token \(config)").with
        {
          $0.state = ["name-of-k3s-agent k3s"]
          $0.config = "node-ip: 10.0.0.21"
        },
      ])
    #expect(
      result.clusterFile.hasSuffix("  servers: m1\n  agents: w1\n  token: { secret: k3s-token }\n"))
    #expect(result.description.playbook.hasPrefix("- hosts: 'm1,w1'\n"))
    #expect(result.hostVariables == [] && result.notes == [])
  }

  @Test(
    "the nodes' join address becomes the endpoint only if it is valid for all servers",
    arguments: [
      ("https://[FD00::10]:6443/", "fd00::10", 0),
      ("https://lb.example.org:6443", "lb.example.org", 0),
      ("https://[fd00::11]:6443", nil, 0), ("https://k3s-2:6443", nil, 0),
      ("https://lb.example.org", nil, 1), ("https://other.example.org:6443", nil, 1),
      ("https://127.0.0.1:6443", nil, 1), ("https://10.0.0.21:6443", nil, 1),
    ] as [(String, String?, Int)])
  func importsEndpoint(url: String, expected: String?, notes: Int) throws {
    let names = "--tls-san fd00::10 --tls-san lb.example.org,k3s-2,127.0.0.1,10.0.0.21"
    var hosts = haHosts([names, names, names], joining: url)
    hosts[0].addresses = "10.0.0.11 fd00::11"
    let result = try ObservedCluster(inventory: haInventory, hosts)
    #expect(result.cluster.endpoint == expected)
    #expect(result.notes.count == notes)
  }

  @Test("normalizes unusually written values and reports each setting that is not imported")
  func unusualSettings() throws {
    let result = try ObservedCluster(
      inventory: twoNodeInventory,
      [
        ObservedHost("m1", "server --disable my-addon --disable-etcd=false --secrets-encryption=1")
          .with {
            $0.config = """
              write-kubeconfig-mode: 0644
              tokn: canary
              node-label: ['a=b,c=d']
              kube-apiserver-arg: ['name={{ x }}']
              """
          },
        agent.with { $0.config = "cluster-cidr: 10.42.0.0/16" },
      ])
    let settings = result.cluster.settings(of: "m1", .server).values.mapValues(\.joinedText)
    #expect(
      settings == [
        "disable": "my-addon", "kube-apiserver-arg": "name={{ x }}", "node-label": "a=b,c=d",
        "secrets-encryption": "true", "write-kubeconfig-mode": "0644",
      ])
    #expect(
      result.notes == [
        "the setting \"tokn\" of m1 is not imported",
        "write-kubeconfig-mode of m1 is imported as \"0644\" instead of 420",
        "the setting \"cluster-cidr\" of w1 is not imported",
      ])
  }

  @Test("imports one value for a cluster-wide setting and warns only if the servers differ")
  func unifiesClusterWideSettings() throws {
    let url = "https://10.0.0.11:6443"
    let same = ["--disable traefik,coredns", "--disable coredns --disable traefik"]
    #expect(
      try ObservedCluster(inventory: haInventory, haHosts(same + [same[0]], joining: url)).notes
        == [])
    let result = try ObservedCluster(inventory: haInventory, haHosts(same + [""], joining: url))
    #expect(result.notes == ["the servers have different values for \"disable\""])
    #expect(result.cluster.serverSettings["disable"]?.items == ["traefik", "coredns"])
  }

  @Test("matches a host to its Node by machine ID only if the ID is unique")
  func matchesByMachineID() throws {
    let server = ObservedHost("m1", "server")
    let renamed = try ObservedCluster(
      inventory: twoNodeInventory, [server, agent.with { $0.node = "old" }])
    #expect(renamed.cluster.nodeName(of: "w1") == "old")
    let clones = try ObservedCluster(
      inventory: twoNodeInventory, [server, agent].map { $0.with { $0.machineID = "same" } })
    #expect(clones.hostVariables == [])
  }

  @Test("omits hosts that are unreachable or do not run k3s")
  func skipsNonClusterHosts() throws {
    let result = try ObservedCluster(
      inventory: twoNodeInventory + "\nw2\nnas",
      [ObservedHost("m1", "server"), agent, ObservedHost("nas", "")])
    #expect(result.description.playbook.hasPrefix("- hosts: 'master,w1'\n"))
    #expect(
      result.notes == [
        "skipped w2, which is unreachable", "skipped the hosts that do not run k3s: nas",
      ])
  }

  @Test("omits a host whose state cannot be read")
  func unreadableHostState() throws {
    let router = ObservedHost("router", "").with { $0.reportsState = false }
    let result = try ObservedCluster(
      inventory: twoNodeInventory + "\n[network]\nrouter",
      [ObservedHost("m1", "server"), agent, router])
    #expect(result.notes == ["skipped router, whose state cannot be read"])
  }

  @Test(
    "refuses to import a cluster with an unsupported configuration",
    arguments: [
      ("server", "setting k3s\tdatastore-endpoint\tk3s.service\tsecret"),
      ("server --disable-apiserver", "setting k3s\tdisable-apiserver\tk3s.service\ttrue"),
      ("server --https-listen-port 7443", ""),
    ])
  func refusesUnsupportedLayout(command: String, state: String) {
    #expect(throws: RunningCluster.Refusal.self) {
      try ObservedCluster(
        inventory: twoNodeInventory,
        [ObservedHost("m1", command).with { $0.state = [state] }, agent])
    }
  }

  @Test("does not combine the servers of two clusters")
  func twoClusters() {
    let other = ObservedHost("w1", "server").with { $0.state = ["server-ca other"] }
    let error = #expect(throws: RunningCluster.SeveralClusters.self) {
      try ObservedCluster(inventory: twoNodeInventory, [ObservedHost("m1", "server"), other])
    }
    #expect(error?.clusters == [["m1"], ["w1"]])
    #expect(error?.diagnostic.summary == "m1 and w1 are not servers of the same cluster")
  }

  @Test("reads the token passwords and user-added manifests from a server")
  func nodeFiles() throws {
    let host = try ShellHost()
    let server = "var/lib/rancher/k3s/server"
    try host.program(
      "k3s",
      """
      case $* in
        *'get daemonsets'*) echo daemonset kube-system/kube-vip-ds ;;
        *'get plans.upgrade.cattle.io'*) echo upgrade-plan system-upgrade/server rancher/k3s-upgrade ;;
        *) exit 1 ;;
      esac
      """)
    try host.write("K10abc::server:pass:word\n", to: "\(server)/token")
    try host.write("K10abc::node:other\n", to: "\(server)/agent-token")
    for name in ["traefik.yaml", "traefik-config.yaml"] {
      try host.write("", to: "\(server)/manifests/\(name)")
    }
    let files = try host.ask(NodeFiles.fact(.server, .standard))
    #expect(files.token == SecretValue("pass:word") && files.agentToken == SecretValue("other"))
    #expect(files.manifests == ["traefik-config.yaml"])
    #expect(files.loadBalancers == ["kube-system/kube-vip-ds"])
    #expect(files.upgradePlans == ["system-upgrade/server"])
    #expect(try host.ask(NodeFiles.fact(.agent, .standard)).token == nil)
  }
}
