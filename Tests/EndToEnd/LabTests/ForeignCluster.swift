import Foundation
import TestSupport
import Testing

/// A lab cluster that imitates an installation by another tool.
///
/// Its files come from a subdirectory of `Layouts`.
struct ForeignCluster {
  struct Node {
    /// The name of the lab machine.
    let machine: String
    /// The name of the Node object.
    let name: String
    let unit: String

    static func server(_ name: String, number: Int = 1) -> Self {
      Self(machine: "master-\(number)", name: name, unit: "k3s.service")
    }

    static func agent(_ name: String, unit: String = "k3s-agent.service") -> Self {
      Self(machine: "worker-1", name: name, unit: unit)
    }
  }

  private static let layouts = repository.appending(path: "Tests/EndToEnd/LabTests/Layouts")

  let lab: Lab
  let layout: String
  let servers: [Node]
  let agent: Node

  var nodes: [Node] { servers + [agent] }
  var directory: URL { Self.layouts.appending(path: layout) }

  /// Installs the layout on bare machines, and waits until every node has registered.
  func install() throws {
    try lab.install(nodes.map(\.machine))
    for node in nodes { try copyFiles(to: node) }
    for server in servers { try start(server) }
    let token = try nodeToken()
    for node in nodes {
      try shell(
        on: node,
        """
        grep -rls @NODE_TOKEN@ /etc/systemd/system /etc/rancher | xargs -r sed -i 's/@NODE_TOKEN@/\(token)/'
        systemctl daemon-reload
        """)
    }
    try start(agent)
  }

  private func copyFiles(to node: Node) throws {
    let archive = try run(
      "/bin/sh", ["-c", "tar -cz . | base64 -w 0"],
      in: directory.appending(path: "hosts/\(node.machine)"))
    let installer = Lab.isOfficialK3s ? "install-official" : "install"
    let script = try String(contentsOf: Self.layouts.appending(path: installer), encoding: .utf8)
    try shell(
      on: node,
      """
      systemctl is-system-running --wait
      echo \(archive.output) | base64 -d | tar -xz --no-same-owner --no-overwrite-dir -C / || exit
      set -- \(layout) \(node.machine) \(Lab.release) \(Lab.token)
      \(script)
      """)
  }

  private func start(_ node: Node) throws {
    try shell(on: node, "systemctl stop k3s-init; timeout 600 systemctl enable --now \(node.unit)")
    try waitUntilRegistered(node)
  }

  /// Waits until the running k3s process has annotated its Node, and the Node is Ready.
  func waitUntilRegistered(_ node: Node) throws {
    let annotated = """
      journalctl _SYSTEMD_INVOCATION_ID="$(systemctl show -p InvocationID --value \(node.unit))" |
        grep -qE 'Annotations and labels have (been|already) set'
      """
    let ready = "k3s kubectl wait --for=condition=Ready --timeout=10s node/\(node.name)"
    let isRegistered = try pollBlocking {
      try lab.shell(node.machine, annotated).status == 0
        && lab.shell(servers[0].machine, ready).status == 0
    }
    let log = try lab.shell(node.machine, "journalctl -n 40 -u \(node.unit)")
    try #require(isRegistered, "\(node.name) did not register: \(log.all)")
  }

  /// Returns the full token, `K10HASH::server:PASSWORD`.
  func nodeToken() throws -> String {
    try shell(on: servers[0], "cat /var/lib/rancher/k3s/server/token /srv/k3s/server/token; true")
  }

  /// Runs a command that must succeed, and returns its output without the last newline.
  @discardableResult
  func shell(on node: Node, _ command: String) throws -> String {
    let result = try lab.shell(node.machine, command)
    try #require(result.status == 0, "\(node.machine): \(result.all)")
    return result.output.trimmingCharacters(in: .newlines)
  }

  @discardableResult
  func kubectl(_ arguments: String) throws -> String {
    try shell(on: servers[0], "k3s kubectl \(arguments)")
  }
}

/// Node state that the tests compare before and after a run.
extension ForeignCluster {
  func invocationID(of node: Node) throws -> String {
    try shell(on: node, "systemctl show -p InvocationID --value \(node.unit)")
  }

  /// Returns the unit's command line and the checksums of the files that helix-infra migrates.
  func launchConfiguration(of node: Node) throws -> String {
    try shell(
      on: node,
      """
      systemctl show -p ExecStart \(node.unit) | sed 's/ ; ignore_errors.*//'
      sha256sum /usr/local/bin/k3s /etc/rancher/k3s/config.yaml /etc/rancher/k3s/token \\
        /etc/rancher/k3s/cluster-token /etc/systemd/system/\(node.unit).d/*.conf 2>/dev/null
      true
      """)
  }

  /// Returns the state that must never change: k3s units, user files, unit directives and the process environment.
  func preservedState(on node: Node) throws -> String {
    try shell(
      on: node,
      """
      systemctl list-units --plain --no-legend --state=active,activating 'k3s*.service' | cut -d ' ' -f 1
      systemctl show -p FragmentPath,UnitFileState,Type,KillMode,RestartUSec,EnvironmentFiles \(node.unit)
      tr '\\0' '\\n' <"/proc/$(systemctl show -p MainPID --value \(node.unit))/environ" |
        grep -E '^(SITE_NOTE|[A-Z]+_PROXY)=' | sort
      cd /etc/systemd/system
      sha256sum k3s*.service k3s*.service.env k3s*.service.d/*.conf /etc/rancher/k3s/config.yaml.d/* \\
        /etc/rancher/k3s/registries.yaml 2>/dev/null | grep -v zz-helix-infra.conf
      hostname
      """)
  }

  /// Returns the Node's `k3s.io/node-args` as `flag=value`, without the config, server and token flags.
  func settings(of node: Node) throws -> [String] {
    let path = #"{.metadata.annotations.k3s\.io/node-args}"#
    let json = try kubectl("get node \(node.name) -o jsonpath='\(path)'")
    // Remove `--cluster-init` so that only flag-value pairs remain. Every other flag in the layouts has a value.
    let pairs = json.replacing(/,"--cluster-init"(?:,"true")?/, with: "")
    let words = try JSONDecoder().decode([String].self, from: Data(pairs.utf8))
    var settings: [String] = []
    for index in stride(from: 1, to: words.count - 1, by: 2)
    where !["--config", "--server", "--token", "--token-file"].contains(words[index]) {
      for value in words[index + 1].split(separator: ",") {
        settings.append("\(words[index].dropFirst(2))=\(value.trimmingPrefix("--"))")
      }
    }
    return settings
  }
}

/// Test pods that each serve a random string, generated once and stored in an `emptyDir` volume.
extension ForeignCluster {
  private var nodesWithData: [Node] { [servers[0], agent] }

  func startPods() throws {
    for node in nodesWithData {
      let create = """
        k3s kubectl apply -f - <<'END'
        apiVersion: v1
        kind: Pod
        metadata: { name: data-\(node.name) }
        spec:
          nodeName: \(node.name)
          terminationGracePeriodSeconds: 1
          volumes: [{ name: data, emptyDir: {} }]
          containers:
            - name: data
              image: busybox:1
              volumeMounts: [{ name: data, mountPath: /data }]
              readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 10 }
              command:
                - sh
                - -c
                - |
                  [ -e /data/index.html ] || cat /proc/sys/kernel/random/uuid >/data/index.html
                  exec httpd -f -p 8080 -h /data
        END
        """
      // Retry, because the API rejects pods until the namespace's service account exists.
      let isCreated = try pollBlocking { try lab.shell(servers[0].machine, create).status == 0 }
      try #require(isCreated)
    }
  }

  /// Returns the text that each pod serves.
  func podData() throws -> [String] {
    try kubectl("wait --for=condition=Ready --timeout=10m pods --all")
    return try nodesWithData.map { node in
      let address = try kubectl("get pod data-\(node.name) -o jsonpath='{.status.podIP}'")
      let text = try shell(on: node, "curl -fsS --max-time 30 http://\(address):8080/")
      try #require(!text.isEmpty)
      return text
    }
  }
}
