import Foundation
@testable import HelixK3s
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite(
  "uninstalling k3s on a host with real mounts", .needsRootOrUserNamespace)
struct UninstallTests {
  /// The version of the kill and uninstall scripts on the host.
  enum Scripts: CaseIterable { case released, current, missing }

  private let host: ShellHost
  private static let defaultDataPath = "/var/lib/rancher/k3s"
  private static let uninstallScript = K3sPaths.uninstallScript(.agent)

  init() throws {
    host = try ShellHost.withSystemd()
    try host.root.write("precious", to: "share/keep")
    try host.root.write("node", to: "var/lib/rancher/k3s/agent/state")
  }

  private func install(_ scripts: Scripts) throws {
    let released = { (name: String) in
      try String(
        contentsOf: repository.appending(
          path: "Tests/Released/0.1-4621a412/scripts/\(name).txt"),
        encoding: .utf8)
    }
    switch scripts {
    case .released:
      try host.install(released("k3s-killall"), at: K3sPaths.killScript)
      try host.install(released("k3s-agent-uninstall"), at: Self.uninstallScript)
    case .current:
      try host.install(NodeScripts.kill, at: K3sPaths.killScript)
      try host.install(NodeScripts.uninstall(.agent), at: Self.uninstallScript)
    case .missing: break
    }
  }

  private func mount(at path: String) -> String {
    "mkdir -p '\(path)'; mount --bind share '\(path)'"
  }

  private func uninstall(after setup: String) throws -> ProcessResult {
    try host.applyIsolated(
      "\(setup)\n\(try #require(NodeScripts.uninstallInstruction(.agent).script))")
  }

  private var isShareIntact: Bool { host.root.text(of: "share/keep") == "precious" }
  private var isInstalled: Bool { host.root.text(of: "var/lib/rancher/k3s/agent/state") == "node" }

  @Test("deletes the output of a step that has the settings of k3s, and keeps any other")
  func deletesRawOutput() throws {
    let steps = "var/lib/helix-infra/steps"
    try host.root.write(
      "k3s is in a crash loop: \u{1E}helix-raw log 61;\n", to: "\(steps)/a/output")
    try host.root.write("drained\n", to: "\(steps)/b/output")
    #expect(try uninstall(after: "").status == 0)
    #expect(["a", "b"].map { host.root.text(of: "\(steps)/\($0)/output") } == ["", "drained\n"])
  }

  @Test(
    "reports a mount under a k3s directory and deletes nothing",
    arguments: Scripts.allCases,
    [
      "\(defaultDataPath)/storage/shared", "\(defaultDataPath)/storage/my share",
      "\(defaultDataPath)/server/db/snapshots",
      "/etc/rancher/k3s/certs", "/etc/rancher/node/a", "/run/flannel/a", "/var/lib/cni/a",
      "/var/lib/kubelet/a",
    ])
  func refusesWithMount(_ scripts: Scripts, _ path: String) throws {
    try install(scripts)
    let result = try uninstall(after: mount(at: path))
    #expect(result.status != 0 && result.errors.contains(path), "\(result.all)")
    #expect(isShareIntact && isInstalled)
  }

  @Test("a mount is found when /var/lib/rancher is a symbolic link")
  func symbolicLink() throws {
    try install(.released)
    let result = try uninstall(
      after: """
        mv /var/lib/rancher 'big disk'; ln -s "$PWD/big disk" /var/lib/rancher
        \(mount(at: "\(Self.defaultDataPath)/storage/shared"))
        """)
    #expect(result.status != 0 && isShareIntact, "\(result.all)")
  }

  /// Runs a script and returns the Docker containers that it killed.
  ///
  /// The fake Docker runs one pod container and one unrelated container.
  private func killedContainers(by script: String) throws -> String {
    try host.root.program(
      """
      #!/bin/sh
      case "$*" in
      'ps -q --filter label=io.kubernetes.pod.namespace') echo pod ;;
      'ps -q') echo pod; echo other ;;
      'kill '*) echo "$2" >>\(host.root.file("killed")) ;;
      *) exit 1 ;;
      esac
      """, "bin/docker")
    _ = try host.applyIsolated(script)
    return host.root.text(of: "killed")
  }

  @Test(
    "stopping k3s kills Docker pods only if k3s used the Docker runtime", arguments: [true, false])
  func dockerPods(usesDocker: Bool) throws {
    try install(.released)
    if usesDocker { try host.root.folder("var/lib/rancher/k3s/agent/cri-dockerd") }
    let killed = try killedContainers(by: renderScript("\(ScriptLibrary.killK3s)\nhelix_kill_k3s"))
    #expect(killed == (usesDocker ? "pod\n" : ""))
  }

  @Test("a node with docker: true gets a kill script for Docker, without a restart")
  func dockerScript() throws {
    var scenario = try K3sScenario("server master-1 server", "config docker true")
    try scenario.setConfig(of: "master-1", adding: "docker: true")
    #expect(try scenario.plan().changedAddresses == ["master-1/k3s-unit"])
    let script = try #require(try scenario.writtenContent(K3sPaths.killScript, on: "master-1"))
    try host.install(script, at: K3sPaths.killScript)
    #expect(try killedContainers(by: K3sPaths.killScript) == "pod\n")
  }

  @Test("the uninstall script also checks for mounts when run manually")
  func manualRun() throws {
    try install(.current)
    let result = try host.applyIsolated(
      "\(mount(at: "\(Self.defaultDataPath)/storage/shared"))\n\(Self.uninstallScript)")
    #expect(result.status != 0 && isShareIntact && isInstalled, "\(result.all)")
  }

  @Test(
    "unmounts pod volumes and keeps their contents, even with stacked mounts or spaces in paths",
    arguments: [Scripts.released, .current])
  func podVolumes(_ scripts: Scripts) throws {
    try install(scripts)
    let mounts = ["a/stacked", "a/stacked", "b/with 1 space"].map {
      mount(at: "/var/lib/kubelet/pods/\($0)")
    }
    let result = try uninstall(after: mounts.joined(separator: "\n"))
    #expect(result.status == 0 && isShareIntact && !isInstalled, "\(result.all)")
  }

  @Test(
    "hides only the kill script's errors about already-exited processes",
    arguments: [Scripts.released, .current])
  func exitedProcess(_ scripts: Scripts) throws {
    try install(scripts)
    // The script lists /proc first. This `tr` stub then kills a process that comes later in that list.
    try host.root.program(
      """
      #!/bin/sh
      echo 'another error' >&7
      [ -e armed ] || exit 0
      for pid in $(cat pids); do kill "$pid"; while [ -e "/proc/$pid" ]; do sleep 0.05; done; done
      rm armed
      """, "bin/tr")
    let script = host.root.text(of: String(Self.uninstallScript.dropFirst()))
    try host.root.program(
      script.replacing(
        "#!/bin/sh\n",
        with: "#!/bin/sh\nsleep 600 >/dev/null 2>&1 & echo $! >pids; : >armed; exec 7>&2\n"),
      String(Self.uninstallScript.dropFirst()))
    let result = try uninstall(after: "")
    #expect(result.status == 0 && !isInstalled, "\(result.all)")
    #expect(result.errors.contains("another error") && !result.all.contains("cmdline"))
  }

  @Test("detaches the volumes of a lost server, and waits for only one of them")
  func hungMounts() throws {
    try install(.current)
    try host.stub(
      "timeout",
      #"[ "$1 $3" != '-s 20' ] || { shift 3; set -- -s KILL 3 "$@"; }; exec /usr/bin/timeout "$@""#)
    try host.stub(
      "umount",
      #"case $* in *'-l '*) exec /bin/umount "$@" ;; esac; echo hung >>attempts; sleep 10; exit 32"#
    )
    let mounts = ["a", "b"].map { mount(at: "/var/lib/kubelet/pods/\($0)") }
    let result = try uninstall(after: mounts.joined(separator: "\n"))
    #expect(result.status == 0 && isShareIntact && !isInstalled, "\(result.all)")
    #expect(host.root.text(of: "attempts") == "hung\n")
  }

  @Test("kills a process that another thread than the first has started")
  func childOfThread() throws {
    try install(.current)
    try host.root.write(
      """
      import subprocess, threading
      threading.Thread(target=subprocess.run, args=(["flock", "lock", "-c", "echo >ready; sleep 600"],)).start()
      """, to: "pod.py")
    let result = try host.applyIsolated(
      """
      shim=\(Self.defaultDataPath)/data/0123/bin/containerd-shim-runc-v2
      mkdir -p "${shim%/*}"; ln -s /bin/sh "$shim"; mkfifo ready
      "$shim" -c 'python3 pod.py; :' &
      timeout 60 cat ready
      \(K3sPaths.killScript) || :
      flock -w 10 lock true
      """)
    #expect(result.status == 0, "\(result.all)")
  }

  @Test("containerd's own mounts do not block the removal")
  func containerdMounts() throws {
    try install(.current)
    let mounts = [
      "tmpmounts/containerd-mount1",
      "io.containerd.snapshotter.v1.stargz/snapshotter/snapshots/1/fs",
    ]
    .map { mount(at: "\(Self.defaultDataPath)/agent/containerd/\($0)") }
    let result = try uninstall(after: mounts.joined(separator: "\n"))
    #expect(result.status == 0 && isShareIntact && !isInstalled, "\(result.all)")
  }

  @Test(
    "the uninstall succeeds if the data directory, or a directory next to it, is a mount point",
    arguments: Scripts.allCases)
  func dedicatedDisk(_ scripts: Scripts) throws {
    try install(scripts)
    let result = try uninstall(
      after:
        "mount --bind \(Self.defaultDataPath) \(Self.defaultDataPath)\n\(mount(at: "\(Self.defaultDataPath)-backups"))"
    )
    #expect(result.status == 0 && isShareIntact && !isInstalled, "\(result.all)")
  }

  private static let customDataPath = "/var/lib/disk"

  /// Creates a custom data directory that also contains a user's file.
  private func useCustomDirectory() throws {
    try host.install("data-dir: \(Self.customDataPath)\n", at: K3sPaths.config)
    for entry in [
      "agent", "data/\(String(repeating: "0f", count: 32))", "data/cni", "server/cred",
      "server-before-restore-1", "storage/pvc-1_default_a", "photos",
    ] {
      try host.root.write("x", to: "var/lib/disk/\(entry)/file")
    }
  }

  private var customEntries: [String] {
    get throws {
      try FileManager.default.contentsOfDirectory(atPath: host.root.file("var/lib/disk")).sorted()
    }
  }

  @Test(
    "deletes only k3s files from a custom data directory",
    arguments: ["true", "mount --bind \(customDataPath) \(defaultDataPath)"])
  func customDirectory(setup: String) throws {
    try useCustomDirectory()
    try host.install("#!/bin/sh\nrm -rf \(Self.customDataPath)\n", at: Self.uninstallScript)
    let result = try uninstall(after: setup)
    #expect(result.status == 0, "\(result.all)")
    #expect(try customEntries == ["photos"])
  }

  @Test("keeps user files in directories that share a name with a k3s directory")
  func keepsUserFilesInK3sDirectories() throws {
    try useCustomDirectory()
    let files = ["data/2024/a", "data/current/a", "storage/films/a", "server/world/a"]
    for file in files { try host.root.write("mine", to: "var/lib/disk/\(file)") }
    let result = try uninstall(after: "rm -r \(Self.customDataPath)/server/cred")
    #expect(result.status == 0, "\(result.all)")
    #expect(files.filter { host.root.text(of: "var/lib/disk/\($0)") != "mine" } == [])
    #expect(host.root.text(of: "var/lib/disk/data/cni/file").isEmpty)
    #expect(host.root.text(of: "var/lib/disk/storage/pvc-1_default_a/file").isEmpty)
  }

  @Test("a link in a custom data directory is not followed")
  func linkedStorage() throws {
    try host.install("data-dir: \(Self.customDataPath)\n", at: K3sPaths.config)
    try host.root.write("mine", to: "share/pvc-of-another-node/a")
    let result = try uninstall(
      after: "mkdir -p \(Self.customDataPath); ln -s \"$PWD/share\" \(Self.customDataPath)/storage")
    #expect(result.status == 0, "\(result.all)")
    #expect(host.root.text(of: "share/pvc-of-another-node/a") == "mine")
  }

  @Test(
    "deletes nothing if the k3s files in a custom data directory include a mount point",
    arguments: ["storage", "storage/shared", "server/db/snapshots"])
  func mountInCustomDirectory(entry: String) throws {
    try useCustomDirectory()
    let result = try uninstall(after: mount(at: "\(Self.customDataPath)/\(entry)"))
    #expect(result.status == 78 && result.errors.contains(entry), "\(result.all)")
    #expect(try customEntries.count == 6 && isShareIntact)
  }

  @Test("the installed scripts unmount only containerd mounts in a custom data directory")
  func storedCustomScripts() throws {
    try useCustomDirectory()
    let data = K3sDataDirectory(Self.customDataPath)
    try host.install(NodeScripts.kill(in: data), at: K3sPaths.killScript)
    try host.install(NodeScripts.uninstall(.agent, in: data), at: Self.uninstallScript)
    let mounts = ["photos", "agent/containerd/tmpmounts/a"].map {
      mount(at: "\(Self.customDataPath)/\($0)")
    }
    let result = try host.applyIsolated((mounts + [Self.uninstallScript]).joined(separator: "\n"))
    #expect(result.status == 0 && isShareIntact, "\(result.all)")
    #expect(try customEntries == ["photos"])
  }

  @Test("uses the iptables bundled with k3s if the host has none")
  func bundledIptables() throws {
    try install(.current)
    let tools = "\(Self.defaultDataPath)/data/0123/bin/aux"
    try host.install(
      "#!/bin/sh\nprintf '%s\\n' '-A INPUT -j KUBE-FIREWALL' '-A INPUT -j own'\n",
      at: "\(tools)/iptables-save")
    try host.install("#!/bin/sh\ncat >restored\n", at: "\(tools)/iptables-restore")
    _ = try host.applyIsolated(K3sPaths.killScript)
    #expect(host.root.text(of: "restored") == "-A INPUT -j own\n")
  }
}
