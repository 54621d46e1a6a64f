import Foundation
import TestSupport
import Testing

@Suite("files as people write them")
struct UserInputTests {
  private static let manifests =
    "mkdir manifests; sed -i 's/^# manifests:/manifests:/' inventory/cluster.yaml"
  private static let localHost =
    "echo 'localhost ansible_connection=local ansible_python_interpreter=/usr/bin/python3' >hosts"

  private let project: ShellProject

  init() throws { project = try ShellProject() }

  @Test(
    "validate rejects a setting with which k3s cannot run",
    arguments: [
      (
        "kubelet-arg: [system-reserved=cpu=250m,memory=512Mi]",
        "\"memory\" in kubelet-arg is not a flag"
      ),
      ("kubelet-arg: [eviction-hard=memory.available<5%,nodefs.available<9%]", "is not a flag"),
      (
        "kube-apiserver-arg: [feature-gates=A=true,InPlace=true]",
        "\"InPlace\" in kube-apiserver-arg"
      ),
      ("kubelet-arg: [maxPods=200]", "\"maxPods\""),
      ("kubelet-arg: [max-pods 200]", "is not a flag"),
      ("egress-selector-mode: none", "invalid value"),
      ("node-ip: server.lan", "must be an IP address"),
      ("node-name: \(String(repeating: "a", count: 64))", "longer than 63 characters"),
    ])
  func fatalSetting(setting: String, text: String) throws {
    try project.scratch.write(
      "k3s_config:\n  \(setting)\n", to: "project/inventory/host_vars/server-1.yaml")
    try project.expect("helix-infra validate", 64, text)
  }

  @Test(
    "a blank manifest file is an error, and any other without objects a warning",
    arguments: [("", 64), (#"\357\273\277 \r\n"#, 64), ("# none", 0), ("---", 0)]
      as [(String, Int32)])
  func manifestWithoutObjects(content: String, status: Int32) throws {
    try project.expect(
      "\(Self.manifests); printf -- '\(content)' >manifests/a.yaml; helix-infra validate", status,
      status == 0
        ? "warning: the manifest file has no objects" : "error: the manifest file is empty")
  }

  @Test("validate warns about a comma that may be part of an argument")
  func commaInArgument() throws {
    let write =
      "echo 'k3s_config: {kubelet-arg: [node-labels=a=b,tier=c]}' >inventory/host_vars/server-1.yaml"
    try project.expect(
      "mkdir -p inventory/host_vars; \(write); helix-infra validate", 0,
      "this comma ends an argument")
  }

  @Test("an INI inventory may end its lines with CR alone")
  func carriageReturns() throws {
    try project.expect(
      #"printf '[web]\ra\rb\r' >hosts; helix-infra inventory -i hosts --graph"#, 0, "|--b")
  }

  @Test(
    "a no-break space is named",
    arguments: [#"a: 1\nb:\302\2402\nc: 3\n"#, #"a:\n\302\240\302\240- 1\nb: 2\n"#])
  func noBreakSpace(text: String) throws {
    try project.expect(
      "printf '\(text)' >inventory/group_vars.yaml; helix-infra validate -e @inventory/group_vars.yaml",
      64, "no-break space")
  }

  @Test(
    "an inline escape is delegated, and two spellings of one file name are an error",
    .needsProgram("ansible-playbook"),
    arguments: [
      (#"copy: content="a\n" dest=/nonexistent/a"#, 0, "Valid"),
      ("copy: { src: d/, dest: /nonexistent/ }", 64, "has two Unicode spellings"),
    ] as [(String, Int32, String)])
  func unusualTask(task: String, status: Int32, text: String) throws {
    try project.scratch.write("- hosts: all\n  tasks:\n    - \(task)\n", to: "project/play.yaml")
    try project.expect(
      #"\#(Self.localHost); mkdir d; touch "$(printf 'd/\303\251')" "$(printf 'd/e\314\201')"; helix-infra validate -i hosts play.yaml"#,
      status, text)
  }

  @Test(
    "a delegated play needs only the collections that it uses", .needsProgram("ansible-playbook"),
    arguments: [
      ("ping: {}", "No changes"),
      ("timezone: { name: UTC }, until: true", "install community.general"),
    ])
  func missingCollection(task: String, text: String) throws {
    // Only ansible-core is on this path.
    let result = try project.shell(
      """
      \(Self.localHost)
      python=$(sed -n '1s/^#!//p' "$(command -v ansible-playbook)"); mkdir ../core ../bin
      for path in "$($python -c 'import ansible; print(ansible.__path__[0])')"/../*; do ln -s "$path" ../core/; done
      rm ../core/ansible_collections; $python -m venv --without-pip ../venv
      echo "$HOME/core" >"$(echo ../venv/lib/*/site-packages)/core.pth"
      sed "1s|.*|#!$HOME/venv/bin/python|" "$(command -v ansible-playbook)" >../bin/ansible-playbook; chmod +x ../bin/*
      echo '- { hosts: none, tasks: [{ community.general.timezone: { name: UTC } }, { sysctl: { name: a.b, value: 1 } }] }
      - { hosts: all, gather_facts: false, tasks: [{ \(task) }] }' >play.yaml
      echo '[none]' >>hosts
      PATH=$HOME/bin:$PATH helix-infra plan -v -i hosts play.yaml
      """)
    #expect(result.all.contains(text) && !result.all.contains("couldn't resolve"), "\(result.all)")
  }

  @Test("history lists the intact runs beside a damaged one, within 100 columns")
  func damagedRecord() throws {
    let result = try project.shell(
      """
      mkdir -p .helix-infra/runs; cd .helix-infra/runs
      line='{"version":1,"time":"2027-01-01T00:00:00.000Z","event":"run-started","changes":{},"steps":1,"parallelism":1,'
      echo "$line"'"command":"apply","user":"'$(printf %0200d 0)'"}' >20270101T000000Z-1.jsonl
      echo "$line$line" >20270102T000000Z-1.jsonl
      cd ../..; COLUMNS=100 helix-infra history
      """)
    #expect(result.status == 0 && result.errors.contains("is damaged"), "\(result.all)")
    #expect(result.output.hasPrefix("20270101T000000Z") && result.output.count <= 101)
  }

  @Test(
    "builds kustomizations at the same time, and attributes each result to its directory",
    .enabled(if: ProcessInfo.processInfo.activeProcessorCount > 1))
  func parallelKustomizations() throws {
    let result = try project.shell(
      #"""
      mkdir -p two/inventory two/bin two/apps/a two/apps/b; cd two
      touch apps/a/kustomization.yaml apps/b/kustomization.yaml
      echo 'all: { hosts: { m: { ansible_host: 192.0.2.1 } } }' >inventory/hosts.yaml
      printf '%s\n' 'cluster: home' 'manifests: { files: [apps] }' \
        'k3s: { version: v1.29.15+k3s1, servers: m, token: { secret: t } }' >inventory/cluster.yaml
      echo '- { hosts: all, roles: [helix.infra.manifests] }' >play.yaml
      cat >bin/kubectl <<'END'
      #!/bin/sh
      touch "$2.started"
      for _ in $(seq 600); do
        if [ -e apps/a.started ] && [ -e apps/b.started ]; then echo "together in $2" >&2; exit 1; fi
        sleep 0.1
      done
      END
      chmod +x bin/kubectl
      PATH=$PWD/bin:$PATH helix-infra validate play.yaml
      """#)
    let mentions = result.all.matches(of: /(?:kustomize|together in) apps\/(.)/).map(\.1)
    #expect(mentions == ["a", "a", "b", "b"], "\(result.all)")
  }

  @Test("exec limits a local host's output, and keeps it after a timeout")
  func execOutput() throws {
    let exec = "\(Self.localHost); helix-infra exec -i hosts all"
    try project.expect(
      "\(exec) -- 'head -c 5000000 /dev/zero | tr -c a a' >/dev/null", 0, "the output was truncated"
    )
    try project.expect("\(exec) --timeout 2 -- 'echo so far; sleep 600'", 124, "| so far")
  }

  @Test(
    "input beyond a limit is an error under a memory cap",
    arguments: [
      ("helix-infra history /dev/zero", "larger than 256 MiB"),
      ("truncate -s 8G a.plan; helix-infra show a.plan", "larger than 256 MiB"),
      (
        #"echo "[{hosts: all, tasks: [{copy: {dest: /a, content: \"{{ 'a'$(printf '|b64encode%.0s' $(seq 99)) }}\"}}]}]" >p.yaml; helix-infra validate p.yaml"#,
        "too large"
      ),
      (
        #"printf 'all: {vars: {s: &s %0999999d, l: [%s]}}' 0 "$(printf '*s,%.0s' $(seq 9999))" | tr 0 x >h.yaml; helix-infra inventory -i h.yaml"#,
        "expands to too many values"
      ),
      (
        #"printf '[all]\nh[0:999]\n[all:vars]\ns=%0999999d' 0 | sed '$s/0/x/g' >h; helix-infra inventory -i h --list"#,
        "larger than 128 MiB"
      ),
      ("seq -f 'h%gx[0:9000]' 2000 >h; helix-infra inventory -i h", "more than 100000 hosts"),
      (
        #"for i in $(seq 30); do printf '[a%s:children]\na%s\nb%s\n[b%s:children]\na%s\nb%s\n' $i $((i+1)) $((i+1)) $i $((i+1)) $((i+1)); done >h; printf '[a31]\nh\n[b31]\n' >>h; helix-infra inventory -i h --graph"#,
        "larger than 128 MiB"
      ),
      (
        #"touch c14; for i in $(seq 0 13); do n=$PWD/c$((i+1)); echo "Include $n $n $n $n" >c$i; done; echo "127.0.0.1 ansible_ssh_common_args='-F c0'" >h; helix-infra exec -i h all -- true"#,
        "more than 10000 files"
      ),
    ])
  func oversizedInput(script: String, text: String) throws {
    let result = try project.shell("ulimit -v 2500000; \(script)")
    #expect(
      [1, 64].contains(result.status) && result.errors.contains(text),
      "\(result.errors.suffix(999))")
  }
}
