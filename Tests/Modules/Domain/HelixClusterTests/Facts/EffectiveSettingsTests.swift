@testable import HelixCluster
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import Testing

/// Expected values follow k3s's pkg/configfilearg/parser.go and its tests, with real flags replacing the sample keys.
@Suite("settings spread over flags, environment and config files")
struct EffectiveSettingsTests {
  private static let config = K3sInstallation.config

  private func effectiveValues(_ host: K3sInstallation, _ role: K3sNodeRole = .server) throws
    -> [String:
    [String]]
  {
    try #require(try host.settings(role)).all.values.mapValues(\.texts)
  }

  /// Based on `Test_UnitParser_Parse`, "read config file when not specified".
  @Test("applies config.yaml.d files in name order and appends `key+` values")
  func dropIns() throws {
    let host = K3sInstallation(
      command: "server",
      files: [
        Self.config: "cluster-domain: base\nsnapshotter: native\nkubelet-arg: [a=0]\nlog:\n",
        "\(Self.config).d/01.yml":
          "cluster-domain: first\nkubelet-arg: [a=1, b=2]\ntls-san: one\ndisable: [x, 'y']\netcd-arg: [p, q]\n",
        "\(Self.config).d/02-ignored.txt": "cluster-domain: ignored\n",
        "\(Self.config).d/02.YAML":
          "cluster-domain: last\ntls-san+: two\ndisable+: [z]\netcd-arg: [r, s]\nnode-label+: [k=v]\n",
      ])
    #expect(
      try effectiveValues(host) == [
        "cluster-domain": ["last"], "snapshotter": ["native"], "kubelet-arg": ["a=1", "b=2"],
        "tls-san": ["one", "two"], "disable": ["x", "y", "z"], "etcd-arg": ["r", "s"],
        "node-label": ["k=v"],
      ])
    let declarable = try #require(try host.settings()).settingsToDeclare
    #expect(declarable["disable"]?.texts == ["x", "y"] && declarable["node-label"] == nil)
  }

  /// Based on `Test_UnitMustParse`: config keys are inserted before the flags.
  @Test("command-line flags extend config lists and override other config values")
  func flags() throws {
    let host = K3sInstallation(
      command:
        "server --disable traefik --disable=servicelb -cluster-domain b --cluster-domain=c -i 192.0.2.1"
        + " --secrets-encryption --debug=false --kubelet-arg --max-pods=9"
        + " --etcd-snapshot-schedule-cron 0 */5 * * * --selinux=1",
      files: [Self.config: "disable: coredns\ncluster-domain: a\ndebug: true\n"])
    #expect(
      try effectiveValues(host) == [
        "disable": ["coredns", "traefik", "servicelb"], "cluster-domain": ["c"],
        "node-ip": ["192.0.2.1"], "secrets-encryption": ["true"], "debug": ["false"],
        "kubelet-arg": ["--max-pods=9"], "etcd-snapshot-schedule-cron": ["0 */5 * * *"],
        "selinux": ["true"],
      ])
  }

  @Test("an environment variable applies only if no flag or config file sets the same key")
  func environment() throws {
    let host = K3sInstallation(
      service: "k3s-agent", command: "agent --node-name flag $MORE --log ${DIRECTORY}/k3s$$.log",
      environment:
        #"K3S_URL=https://old:6443 "MORE=--node-label 'a=b' --debug" DIRECTORY=/var/log"#,
      files: [
        "etc/k3s.env": """
        # K3S_SELINUX=true
        K3S_URL='https://192.0.2.10:6443'
        K3S_TOKEN="a\\"b"\r
        K3S_NODE_NAME=environment
        K3S_RESOLV_CONF=/environment
        K3S_KUBECONFIG_MODE=644
        """, Self.config: "resolv-conf: /config\n",
      ])
    #expect(
      try effectiveValues(host, .agent) == [
        "server": ["https://192.0.2.10:6443"], "token": ["a\"b"], "node-name": ["flag"],
        "resolv-conf": ["/config"], "node-label": ["a=b"], "debug": ["true"],
        "log": ["/var/log/k3s$.log"],
      ])
  }

  @Test("expands multi-line environment variables in the unit's command")
  func variables() throws {
    let host = K3sInstallation(
      command: "$ARGUMENTS --data-dir=${DISK}/k3s",
      files: [
        "etc/k3s.env":
          "ARGUMENTS=\"agent \\\n  --node-label a=b\n  -i 192.0.2.1\"\nDISK=/s\\\nrv\n"
      ])
    #expect(
      try effectiveValues(host, .agent) == [
        "node-label": ["a=b"], "node-ip": ["192.0.2.1"], "data-dir": ["/srv/k3s"],
      ])
    let state = try host.makeHost().ask(K3sHostState.fact)
    #expect(state.unit(.agent).isActive && !state.unit(.server).isActive)
    #expect(state.dataDirectory.path == "/srv/k3s")
  }

  /// Based on `Test_UnitParser_Parse`, "read config file", which has arguments before the subcommand.
  @Test("before the k3s subcommand, --debug takes effect but --data-dir is ignored")
  func globalFlags() throws {
    let host = K3sInstallation(
      command: "--debug=true --data-dir /srv/k3s server --disable b",
      files: [Self.config: "disable: a\n"])
    #expect(try effectiveValues(host) == ["debug": ["true"], "disable": ["a", "b"]])
    #expect(try host.makeHost().ask(K3sHostState.fact).dataDirectory.path != "/srv/k3s")
    let running =
      #"["--debug","true","--data-dir","/srv/k3s","server","--disable","a","--disable","b"]"#
    #expect(try host.settings()?.differences(from: running) == [])
    #expect(K3sCommandLine(annotation: ["--debug", "true", "server"]).role == .server)
  }

  @Test("a wrapper script is not mistaken for k3s")
  func ignoresWrapperScript() {
    #expect(K3sCommandLine(command: ["/usr/local/bin/k3s-start.sh", "server"]).role == nil)
    #expect(K3sCommandLine(command: ["/opt/k3s-v1.31.2+k3s1", "server"]).role == .server)
  }

  @Test(
    "redacts credentials in unit comments, wrapper arguments and Node annotations")
  func hiddenCredentials() throws {
    let host = try K3sInstallation(command: "K3S_TOKEN=canary-1 server").makeHost()
    try host.write(
      """
      #ExecStart=/usr/local/bin/k3s server --token canary-2
      #--agent-token=canary-3
        Environment=HTTPS_PROXY=canary-4
      ExecStart=/usr/bin/env K3S_TOKEN=canary-1 /usr/local/bin/k3s server

      """, to: "etc/systemd/system/k3s.service")
    try host.program(
      "k3s",
      #"printf '%s\n' '["server","-token","canary-5","--etcd-s3-session-token","a\"canary-6"]'"#)
    try host.write("", to: "etc/rancher/k3s/k3s.yaml")
    let raw = try host.askRaw(InstalledUnit.fact(.server)).1 + host.askRaw(NodeList.fact).1
    #expect(!raw.contains("canary") && raw.contains(#""-token","********""#), "\(raw)")
  }

  @Test("redacts credentials in flags, environment variables and config files")
  func secrets() throws {
    let host = try K3sInstallation(
      command: "server -t canary-1 --agent-token=canary-2 -vpn-auth canary-3 $MORE",
      environment: #""MORE=--etcd-s3-secret-key canary-4" K3S_TOKEN=canary-5 OTHER=canary-6"#,
      files: [
        "etc/k3s.env": "AWS_SESSION_TOKEN=canary-7\nHTTPS_PROXY=http://u:canary-8@proxy\n",
        "\(Self.config).d/a.yaml": "etcd-s3-access-key: canary-9\n",
      ]
    ).makeHost()
    let (unit, rawUnit) = try host.askRaw(InstalledUnit.fact(.server))
    let (config, rawConfig) = try host.askRaw(InstalledConfig.fact)
    #expect(!(rawUnit + rawConfig).contains("canary"), "\(rawUnit + rawConfig)")
    #expect(EffectiveSettings(config, unit, .server)?.all.values.count == 6)
  }

  /// The annotation has the form of `Test_UnitSetNodeConfigAnnotations` in pkg/nodeconfig.
  @Test("compares the node-args annotation with the settings on disk")
  func comparesNodeArguments() throws {
    let settings = try #require(
      try K3sInstallation(
        command: "server --token x --disable traefik --kubelet-arg --max-pods=9 --selinux",
        files: [Self.config: "debug: true\nunknown: 1\nkubelet-arg: [v=2]\n"]
      ).settings())
    let same =
      #"["server","--debug","true","--kubelet-arg","v=2","--token","********","--disable","traefik","#
      + #""--kubelet-arg","--max-pods","9","--selinux"]"#
    #expect(settings.differences(from: same) == [])
    let other = same.replacing("traefik", with: "servicelb").replacing(#","--selinux""#, with: "")
    #expect(settings.differences(from: other) == ["disable", "selinux"])
  }

  @Test(
    "detects the node role from the command line, regardless of the unit name",
    arguments: ["k3s", "k3s-agent", "k3s-node"])
  func detectsRole(service: String) throws {
    let state = try K3sInstallation(service: service, command: "agent --server https://a")
      .makeHost()
      .ask(K3sHostState.fact)
    #expect(state.unit(.agent).isActive && state.unit(.agent).name == service)
    #expect(!state.unit(.server).isActive && !state.unit(.server).isEnabled)
  }
}
