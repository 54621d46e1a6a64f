import Foundation
@testable import HelixAdoption
import HelixApp
import HelixModel
import TestSupport
import Testing

/// Runs `init` in private mount and network namespaces, where localhost is set up to look like a k3s server.
@Suite("init for a running cluster", .needsRootOrUserNamespace)
struct InitAdoptionTests {
  private static let hosts = "[server]\nlocalhost ansible_connection=local\n"
  private static let setup = #"""
    set -eu
    cd "$0"
    for name in group alternatives; do [ ! -e /etc/$name ] || cp -RP /etc/$name etc/; done
    # The SSH config is read from the home directory in passwd, not from HOME.
    echo "root:x:0:0::$0:/bin/sh" >etc/passwd
    mount --bind etc /etc; mount --bind lib /var/lib; mount --bind bin /usr/local/bin
    mount -t tmpfs none /run; mkdir -p /run/systemd/system
    cd project
    exec env -i HOME="$0" PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"
    """#
  private let scratch: ScratchFolder

  init() throws {
    scratch = try ScratchFolder()
    try scratch.write(Self.hosts, to: "project/inventory/hosts")
    try scratch.write("K10aa::server:canary\n", to: "lib/rancher/k3s/server/token")
    try scratch.folder("lib/rancher/k3s/server/db/etcd/member")
    try scratch.write(
      "[Service]\nExecStart=/usr/local/bin/k3s server\n", to: "etc/systemd/system/k3s.service")
    try scratch.program(
      "#!/bin/sh\n[ \"$1\" = --version ] && echo 'k3s version v1.34.3+k3s1 (0)'\n", "bin/k3s")
    try scratch.program(
      #"""
      #!/bin/sh
      case "$*" in
      is-enabled*) echo enabled ;;
      show*" k3s.service"*) printf '%s\n' Id=k3s.service ActiveState=active UnitFileState=enabled \
        'ExecStart={ path=/usr/local/bin/k3s ; argv[]=/usr/local/bin/k3s server ; ignore_errors=no }' ;;
      esac
      """#, "bin/systemctl")
    try writeK3sConfig()
  }

  private func writeK3sConfig(_ settings: String = "") throws {
    try scratch.write("node-name: cp-1\n\(settings)\n", to: "etc/rancher/k3s/config.yaml")
  }

  private var helix: HelixCommand {
    get throws {
      let prefix: [String] = try #require(rootPrefix)
      let namespaces = ["/usr/bin/unshare", "--mount", "--net"]
      return HelixCommand(prefix + namespaces + ["sh", "-c", Self.setup, scratch.path, helixInfra])
    }
  }

  /// Runs the commands in a remedy with a shell, and expects a valid cluster in `directory`.
  private func paste(_ remedy: String, creating directory: String) throws {
    let start = try #require(remedy.range(of: "mkdir -p "), "\(remedy)").lowerBound
    let script = "PATH=${0%/*}:$PATH; \(remedy[start...])"
    let result = try unshare([
      "--mount", "--net", "sh", "-c", Self.setup, scratch.path, "sh", "-c", script, helixInfra,
    ])
    try #require(result.status == 0, "\(script)\n\(result.all)")
    let valid = try helix("validate", "-i", directory)
    #expect(valid.status == 0, "\(valid.all)")
  }

  @Test(
    "prints working commands instead of writing cluster.yaml next to another cluster's hosts",
    arguments: ["inventory", "my inventories"])
  func siblingHostsFiles(directory: String) throws {
    try scratch.write(Self.hosts, to: "project/\(directory)/production")
    try scratch.write(
      "[server]\nstage-1\n", to: "project/\(directory)/staging")
    try scratch.write("zone: shared\n", to: "project/\(directory)/group_vars/all.yaml")
    let before = scratch.files(below: "project")
    let result = try helix("init", "prod", "-i", "./\(directory)/production")
    #expect(result.status == 1 && result.errors.contains("\(directory)/staging"), "\(result.all)")
    #expect(scratch.files(below: "project") == before)
    try paste(result.errors, creating: "clusters/prod")
    let listed = try helix("inventory", "-i", "clusters/prod", "--list").output
    #expect(listed.contains("shared") && !listed.contains("stage-1"), "\(listed)")
  }

  @Test("moves a second cluster's hosts away from an existing cluster.yaml")
  func besideClusterFile() throws {
    try scratch.write(
      "cluster: prod\nk3s: { version: v1.34.3+k3s1, servers: server, token: { secret: k3s-token } }\n",
      to: "project/inventory/cluster.yaml")
    try scratch.write("[server]\nprod-1\n", to: "project/inventory/hosts")
    try scratch.write(Self.hosts, to: "project/inventory/stag")
    let shared = try helix("inventory", "-i", "inventory/stag")
    #expect(shared.errors.contains("cluster.yaml applies to both"), "\(shared.all)")
    let result = try helix("init", "stag", "-i", "inventory/stag")
    #expect(result.status == 1 && !result.errors.contains("helix-infra plan"), "\(result.all)")
    try paste(result.errors, creating: "clusters/stag")
    #expect(!scratch.files(below: "project").contains("inventory/stag"))
    #expect(scratch.text(of: "project/secrets/cluster-stag.sops.yaml").contains("stag-k3s-token:"))
  }

  @Test("prints working commands for clusters that are groups of one hosts file")
  func groupsOfOneFile() throws {
    let path = try scratch.write(
      Self.hosts + "b\n[prod]\nlocalhost\n[stag]\nb\n",
      to: "project/inventory/hosts")
    let separation = try #require(
      ClusterSeparation(source: path, InitInvocation(name: "k3s", limit: nil, options: [])))
    let notes = separation.diagnostics(
      for: RunningCluster.SeveralClusters(
        diagnostic: Diagnostic("two"), clusters: [["localhost"], ["b"]]),
      in: try Project.inventory(path, reader: DiskSourceReader()))
    try #require(notes.count == 3)
    #expect(notes[2].remedy?.text.hasSuffix("init stag -i clusters/stag --limit stag") == true)
    try paste(notes[1].remedy?.text ?? "", creating: "clusters/prod")
    #expect(scratch.text(of: "project/clusters/prod/cluster.yaml").contains("servers: prod\n"))
    #expect(scratch.text(of: "project/playbooks/helix-prod.yaml").hasPrefix("- hosts: prod\n"))
  }

  @Test("refuses operations on the servers of another cluster")
  func serversOfAnotherCluster() throws {
    try scratch.write(
      "cluster: prod\nk3s: { version: v1.34.3+k3s1, servers: server, token: { secret: k3s-token } }\n",
      to: "project/inventory/cluster.yaml")
    try scratch.write("different\n", to: "project/secrets/k3s-token")
    try scratch.write("[server]\nprod-1\n", to: "project/inventory/prod")
    let reset = try helix("reset", "--no-snapshot", "-i", "inventory/hosts")
    #expect(reset.status == 4 && reset.errors.contains("in inventory/prod instead"), "\(reset.all)")

    let start = #"{"changes":{},"steps":1,"parallelism":1,"cluster":"stag"}"#
    try scratch.write(
      #"1 {"started":"20260101T000000Z","seconds":1,"failures":[],"start":\#(start)}"#,
      to: "lib/helix-infra/history")
    let restore = try helix("etcd", "restore", "x")
    #expect(restore.errors.contains(#"a server of cluster "stag""#), "\(restore.all)")
  }

  @Test("writes nothing if the project would be invalid")
  func invalidProjectWritesNothing() throws {
    try scratch.write("a: 1", to: "project/inventory/host_vars/localhost.yml")
    let before = scratch.files(below: "project")
    try writeK3sConfig("cluster-cidr: none")
    let result = try helix("init", "home")
    #expect(result.status == 64 && result.errors.contains("init wrote nothing"), "\(result.all)")
    #expect(scratch.files(below: "project") == before)
    #expect(scratch.text(of: "project/inventory/host_vars/localhost.yml") == "a: 1")
  }

  @Test("generates a valid project for any inventory path", arguments: ["hosts", "./a/b/hosts"])
  func customInventoryPath(path: String) throws {
    try scratch.write(Self.hosts, to: "project/\(path)")
    let result = try helix("init", "home", "-i", path)
    #expect(result.status == 0, "\(result.all)")
    #expect(try helix("validate", "-i", path).status == 0)
  }

  @Test("skips a host with unsupported SSH options")
  func skipsUnsupportedSSHOptions() throws {
    try scratch.write(
      Self.hosts + "[network]\nrouter ansible_ssh_common_args='-o Port=none'\n",
      to: "project/inventory/hosts")
    let result = try helix("init", "home")
    #expect(result.status == 0 && result.errors.contains("skipped router"), "\(result.all)")
  }

  @Test("reports an unsupported lookup in the SSH key path as the cause of the failure")
  func reportsUnsupportedLookup() throws {
    try scratch.write(
      #"ansible_ssh_private_key_file: "{{ lookup('env', 'HOME') }}/.ssh/id""#,
      to: "project/inventory/group_vars/all.yaml")
    let result = try helix("init", "home")
    #expect(result.status == 64 && result.errors.contains("use ~/"), "\(result.all)")
    #expect(!result.errors.contains("no k3s server found"))
  }

  @Test("warns if Ansible will read cluster.yaml", arguments: ["./inventory/", "inventory/hosts"])
  func ansibleDirectory(source: String) throws {
    try scratch.write("[defaults]\ninventory = \(source)\n", to: "project/ansible.cfg")
    let result = try helix("init", "home")
    #expect(result.status == 0, "\(result.all)")
    #expect(result.errors.contains("Ansible will read cluster.yaml") == source.hasSuffix("/"))
  }

  @Test("stores credentials verbatim in the secrets file and nowhere else")
  func credentials() throws {
    let password = #"a 'b' "c" @$d/ canary"#
    let values = [
      "--oidc-client-secret=\(password)", "x-password+=\(password)", "x-api-key=\(password)",
      "x-url=https://me:\(password)@example.org", "x-url=https://example.org/?token=canary",
    ]
    let quoted = { (text: String) in "'\(text.replacing("'", with: "''"))'" }
    try writeK3sConfig(
      "etcd-s3-proxy: \(quoted("me:\(password)@proxy:3128"))\nunknown: canary\n"
        + "kube-apiserver-arg:\n" + values.map { "- \(quoted($0))\n" }.joined())
    let result = try helix("init", "home")
    #expect(result.status == 0 && !result.all.contains("canary"), "\(result.all)")
    for path in scratch.files(below: "project") {
      #expect(!scratch.text(of: "project/\(path)").contains("canary"), "\(path)")
    }
    for (index, value) in values.enumerated() {
      let key = #"["kube-apiserver-arg-\#(index + 1)"]"#
      #expect(
        try helix("secrets", "decrypt", "--extract", key, "secrets/cluster.sops.yaml").output
          == value)
    }
    #expect(result.output.contains("Back it up"))
    #expect(scratch.text(of: "project/.sops.yaml").contains("path_regex: ^manifests/"))
  }

  @Test("stores the token in a private file if the user's age key is unusable")
  func unusableKey() throws {
    try scratch.write("not a key\n", to: ".config/sops/age/keys.txt")
    let result = try helix("init", "home")
    #expect(result.status == 0 && result.errors.contains("stored in plaintext"), "\(result.all)")
    #expect(try scratch.mode(of: "project/secrets/k3s-token") == 0o600)
  }
}
