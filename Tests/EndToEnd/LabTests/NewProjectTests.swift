import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("a new project", .long)
  struct NewProjectTests {
    private static let otherClusterKubeconfig = """
      apiVersion: v1
      kind: Config
      current-context: other
      clusters: [{ name: other, cluster: { server: "https://192.0.2.8:6443" } }]
      users: [{ name: other, user: { token: the-only-copy } }]
      contexts: [{ name: other, context: { cluster: other, user: other } }]

      """

    private let project: NewProject
    private var lab: Lab { project.lab }
    private var scratch: ScratchFolder { project.scratch }
    private var sshOptions: [String] { project.sshOptions }

    init() throws { project = try NewProject() }

    private func expectNodes(_ options: String...) throws {
      let nodes = try project.runChecked(["kubectl"] + options + ["get", "nodes", "-o", "name"])
      #expect(nodes == "node/agent-1\nnode/server-1\nnode/server-2\nnode/server-3\n")
    }

    @Test(
      "creates a working cluster and kubeconfig from an empty directory",
      .needsKubectl, .disabled(if: Lab.isOfficialK3s, "needs the lab's images and snapshotter"))
    func fromEmptyDirectory() throws {
      try lab.install(["master-1", "master-2", "master-3", "worker-1"])
      try project.runChecked(
        [helixInfra, "init", "home", "--server", "10.77.0.11", "10.77.0.12", "10.77.0.13"]
          + ["--agent", "10.77.0.21", "--user", "ops"])
      try project.useMirror()
      let applied = try project.execute(
        [helixInfra, "apply", "--auto-approve", "--accept-new-host-keys"] + sshOptions)
      let command = try #require(
        applied.errors.firstMatch(of: /To use the cluster, run (.*)\n$/), "\(applied.all)")
      #expect(applied.status == 0, "\(applied.all)")
      #expect(try project.runChecked(["sh", "-c", String(command.1)]).contains("server-3 "))
      try expectNodes()
      try project.runChecked([helixInfra, "plan", "--detailed-exitcode"] + sshOptions)
      try expectNoSecretIsStaged()
      try expectEmptyPlanForSecondOperator()

      let printed = try project.runChecked([helixInfra, "kubeconfig"] + sshOptions)
      #expect(printed == scratch.text(of: "home/.kube/config"))
      try expectMergeWithoutFirstServer()
    }

    @Test(
      "goes from init to a Ready node in one apply on a simulated Raspberry Pi, without Ansible",
      .needsKubectl, .disabled(if: Lab.isOfficialK3s, "needs the lab's images and snapshotter"))
    func raspberryPi() throws {
      try lab.install(["master-1"])
      try lab.applyProfile("raspberry-pi", to: "master-1")
      let file = "/boot/firmware/cmdline.txt"
      let original = try lab.shell("master-1", "cat \(file)").output
      try project.runChecked([
        helixInfra, "init", "home", "--server", "10.77.0.11", "--user", "ops",
      ])
      try project.useMirror()
      for name in ["ansible", "ansible-inventory", "ansible-playbook", "python3"] {
        try scratch.program("#!/bin/sh\nexit 127\n", "bin/\(name)")
      }
      let applied = try project.runChecked(
        [
          "PATH=\(scratch.file("bin")):/usr/bin:/bin", helixInfra, "apply", "--auto-approve",
          "--accept-new-host-keys",
        ]
          + sshOptions)
      #expect(applied.contains("reboots server-1"), "\(applied)")
      #expect(try project.runChecked(["kubectl", "get", "nodes"]).contains(" Ready "))
      #expect(
        try lab.shell("master-1", "cat \(file)").output
          == original.replacing("rootwait", with: "rootwait cgroup_memory=1 cgroup_enable=memory"))
      #expect(try lab.shell("master-1", "cat \(file).before-helix-infra").output == original)
      try project.runChecked([helixInfra, "plan", "--detailed-exitcode"] + sshOptions)
    }

    @Test(
      "the printed commands let a first server that never served start with another fixed setting",
      .needsKubectl, .disabled(if: Lab.isOfficialK3s, "needs the lab's images and snapshotter"))
    func serverThatNeverServed() throws {
      try lab.install(["master-1"])
      try project.runChecked([
        helixInfra, "init", "home", "--server", "10.77.0.11", "--user", "ops",
      ])
      try project.useMirror()
      let path = "project/inventory/cluster.yaml"
      let original = scratch.text(of: path)
      func apply(_ setting: String) throws -> ProcessResult {
        try scratch.write(
          original.replacing("  server-config:", with: "  server-config:\n    \(setting)"), to: path
        )
        return try project.execute(
          [helixInfra, "apply", "--auto-approve", "--accept-new-host-keys"] + sshOptions)
      }
      // The plan refuses the same range in service-cidr, but does not check this argument.
      let failed = try apply("kube-apiserver-arg: [service-cluster-ip-range=10.96.0.0/11]")
      try #require(failed.status == 3, "\(failed.all)")
      let corrected = "service-cidr: 10.96.0.0/12"
      let refused = try apply(corrected)
      let command = try #require(
        refused.all.firstMatch(of: /helix-infra (exec .*) -- ('.*'); then/), "\(refused.all)")
      #expect(refused.status == 4 && !refused.all.contains("running cluster"), "\(refused.all)")
      let options = sshOptions.map { "'\($0)'" }.joined(separator: " ")
      let target = command.1.replacing(/-e \S+|--extra-vars \S+/, with: "")
      try project.runChecked(["sh", "-c", "\(helixInfra) \(target) \(options) -- \(command.2)"])
      let applied = try apply(corrected)
      try #require(applied.status == 0, "\(applied.all)")
      #expect(try project.runChecked(["kubectl", "get", "services"]).contains(" 10.96.0.1 "))
      #expect(try lab.shell("master-1", "ls /var/lib/rancher/k3s/server.unused-*/db").status == 0)
    }

    @Test(
      "creates staging and production from one repository, and each has an empty plan",
      .needsKubectl, .disabled(if: Lab.isOfficialK3s, "needs the lab's images and snapshotter"))
    func stagingAndProduction() throws {
      let machines = ["master-1", "master-2"]
      let clusters = [("production", "10.77.0.11"), ("staging", "10.77.0.12")]
      try lab.install(machines)
      for (name, address) in clusters {
        let selection = ["-i", "clusters/\(name)"]
        try project.runChecked(
          [helixInfra, "init", name, "--server", address, "--user", "ops"] + selection)
        try project.useMirror(in: "clusters/\(name)")
        try project.runChecked(
          [helixInfra, "apply", "--auto-approve", "--accept-new-host-keys"] + selection + sshOptions
        )
      }
      let history = try project.runChecked([helixInfra, "history"])
      for (name, address) in clusters {
        try project.runChecked(
          [helixInfra, "plan", "--detailed-exitcode", "-i", "clusters/\(name)"] + sshOptions)
        let nodes = try project.runChecked([
          "kubectl", "--context", name, "get", "nodes", "-o", "wide", "--no-headers",
        ])
        #expect(
          nodes.contains(address) && nodes.components(separatedBy: "\n").count == 2, "\(nodes)")
        #expect(history.contains("--inventory clusters/\(name)"), "\(history)")
      }
      let tokens = try machines.map {
        try lab.shell($0, "cat /etc/rancher/k3s/token").output.trimmingCharacters(in: .newlines)
          .suffix(52)
      }
      #expect(tokens[0] != tokens[1])
      let unselected = try project.execute([helixInfra, "plan"])
      #expect(
        unselected.status == 64 && unselected.errors.contains("select a cluster"),
        "\(unselected.all)")
      try expectAdviceForFailedUpgradeOfStaging()
      try expectRefusalOnOtherClustersServer()
    }

    /// Fails, repeats and rolls back an upgrade of staging with the printed commands; production is the default.
    private func expectAdviceForFailedUpgradeOfStaging() throws {
      try project.runChecked(["ln", "-s", "clusters/production", "inventory"])
      try project.writeSSHVariables(to: "ssh.yaml")
      try lab.addToMirror(Lab.patchRelease)
      let path = "project/clusters/staging/cluster.yaml"
      let upgraded = scratch.text(of: path).replacing(Lab.release, with: Lab.patchRelease)
      try scratch.write(
        upgraded.replacing(
          "\n  version:", with: "\n  config: { kubelet-arg: [max-pods=many] }\n  version:"),
        to: path)
      let state =
        "k3s --version; systemctl show k3s -p InvocationID; cat /var/lib/helix-infra/history"
      let production = try lab.shell("master-1", state).output

      let failed = try project.execute([
        helixInfra, "apply", "--auto-approve", "-i", "clusters/staging", "-e", "@ssh.yaml",
      ])
      try #require(failed.status == 3, "\(failed.all)")
      func paste(_ subcommand: String, from result: ProcessResult, adding option: String) throws
        -> String
      {
        let pattern = try Regex<Substring>("helix-infra \(subcommand) [^;\n]*")
        let command = try #require(result.all.matches(of: pattern).last, "\(result.all)").output
        return try project.runChecked([
          "sh", "-c", "PATH=${0%/*}:$PATH; \(command) \(option)", helixInfra,
        ])
      }
      #expect(try paste("logs", from: failed, adding: "--lines 1000").contains("max-pods"))
      try scratch.write(upgraded, to: path)
      #expect(
        try paste("apply", from: failed, adding: "--auto-approve").contains(
          "Upgrade cluster staging"))
      #expect(try lab.shell("master-2", "k3s --version").output.contains(Lab.patchRelease))

      try scratch.write(upgraded.replacing(Lab.patchRelease, with: Lab.release), to: path)
      let refused = try project.execute([
        helixInfra, "plan", "-i", "clusters/staging", "-e", "@ssh.yaml",
      ])
      #expect(
        try paste("upgrade rollback", from: refused, adding: "--auto-approve")
          .contains("Roll back cluster staging"))
      #expect(try lab.shell("master-2", "k3s --version").output.contains(Lab.release))
      #expect(try lab.shell("master-1", state).output == production)
    }

    /// Gives staging the address of production's server, and runs a play without k3s roles.
    private func expectRefusalOnOtherClustersServer() throws {
      let hosts = "project/clusters/staging/hosts.yaml"
      try scratch.write(
        scratch.text(of: hosts).replacing("10.77.0.12", with: "10.77.0.11"), to: hosts)
      try scratch.write(
        "- { hosts: all, tasks: [{ copy: { content: a, dest: /tmp/staging } }] }\n",
        to: "project/host.yaml")
      let refused = try project.execute(
        [helixInfra, "apply", "host.yaml", "--auto-approve", "-i", "clusters/staging"] + sshOptions)
      #expect(
        refused.status == 4 && refused.errors.contains(#"server of cluster "production""#),
        "\(refused.all)")
    }

    private func expectNoSecretIsStaged() throws {
      let token = try lab.shell("master-1", "cat /etc/rancher/k3s/token").output
        .trimmingCharacters(in: .newlines).suffix(52)
      try #require(token.count == 52)
      let staged = try project.runChecked([
        "sh", "-c", "git init -q && git add -A && git diff --cached",
      ])
      #expect(staged.contains("secrets/cluster.sops.yaml"))
      for secret in [String(token), "AGE-SECRET-KEY-", "client-key-data", "b/.helix-infra/"] {
        #expect(!staged.contains(secret))
      }
    }

    /// Clones the project as a second operator, runs the suggested commands, and expects an empty plan.
    private func expectEmptyPlanForSecondOperator() throws {
      let script = #"""
        PATH=${0%/*}:$PATH
        commit() { git -c user.name=a -c user.email=a@example.org commit -qam change; }
        second() (cd ../clone && export HOME="$PWD/../second" && "$@")
        commit; mkdir ../second; git clone -q . ../clone
        keygen=$(second helix-infra plan "$@" 2>&1 | grep -m 1 -o 'helix-infra secrets keygen .*')
        grant=$(second sh -c "$keygen" 2>&1 | grep -o 'helix-infra secrets updatekeys .*')
        $grant --yes; commit
        second git pull -q
        second helix-infra kubeconfig --merge "$@"
        second helix-infra plan --detailed-exitcode "$@"
        """#
      try project.runChecked(["sh", "-exc", script, helixInfra] + sshOptions)
    }

    private func expectMergeWithoutFirstServer() throws {
      try lab.control("kill", "master-1")
      let hasLeader = try pollBlocking {
        try ["master-2", "master-3"].allSatisfy {
          try lab.shell($0, "curl -fsS 127.0.0.1:2381/health && k3s kubectl get nodes").status == 0
        }
      }
      try #require(hasLeader)
      try scratch.write(Self.otherClusterKubeconfig, to: "home/.kube/config")
      #expect(try project.runChecked([helixInfra, "kubeconfig", "--merge"] + sshOptions) == "")
      try expectNodes("--context", "home")
      #expect(try project.runChecked(["kubectl", "config", "current-context"]) == "other\n")
      #expect(scratch.text(of: "home/.kube/config").contains("the-only-copy"))
      #expect(try scratch.mode(of: "home/.kube/config") == 0o600)
    }
  }
}
