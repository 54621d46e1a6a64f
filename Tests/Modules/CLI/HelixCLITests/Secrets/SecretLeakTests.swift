import TestSupport
import Testing

@Suite("secrets in local files and messages")
struct SecretLeakTests {
  private static let localPlay = """
    echo 'localhost ansible_connection=local' >hosts
    echo '[{hosts: all, gather_facts: false, tasks: [{copy: {dest: "{{ d }}", content: "{{ db_password }}"}}]}]' >play.yaml
    plan() { helix-infra plan -i hosts play.yaml -e "d=$PWD/file" "$@"; }

    """

  private let project: ShellProject

  init() throws { project = try ShellProject() }

  @Test(
    "Git ignores a key and a saved plan, and no other file",
    arguments: [":", "rm -rf .git", "echo '!*.json' >>.gitignore", "mkdir 'a [1]'"])
  func ignoredFiles(preparation: String) throws {
    try project.expect(
      """
      \(Self.localPlay)\(preparation)
      helix-infra secrets keygen -o 'a [1]/ci key' && plan -e db_password=a --out 'a [1]/#next*.json'
      touch 'a [1]/#next2.json' && git init -q && git add -A
      test "$(git ls-files 'a \\[1]' 'a [1]/' | grep -v .gitignore)" = 'a [1]/#next2.json'
      """, 0, "")
  }

  @Test("of two keygen commands for one path, exactly one succeeds")
  func concurrentKeygen() throws {
    try project.expect(
      """
      for key in 1 2 3 4 5; do
        for run in 1 2; do helix-infra secrets keygen -o $key.key >>../$key.public 2>/dev/null & done; wait
        test "$(wc -l <../$key.public)" = 1; grep -qFf ../$key.public $key.key
      done
      """, 0, "")
  }

  @Test("secrets check accepts a sample kubeconfig")
  func sampleKubeconfig() throws {
    try project.expect(
      #"printf 'kind: Config\ncurrent-context: a\nusers: [{user: {token: REPLACE_WITH_YOUR_OWN_TOKEN}}]' >x; helix-infra secrets check"#,
      0, "")
  }

  @Test(
    "a domain in its name or a script in a value does not make a file a sample",
    arguments: [
      ("db.example.com", "password: my-correct-horse"),
      ("a", "{ password: hunter2, run: 'echo ${HOME}' }"),
    ])
  func realSecret(name: String, content: String) throws {
    try project.scratch.write("\(content)\n", to: "project/secrets/\(name).sops.yaml")
    try project.expect("git add -f secrets; helix-infra secrets check", 1, "secrets encrypt")
  }

  @Test("a saved plan does not replace a tracked file")
  func trackedFile() throws {
    try project.expect(
      "\(Self.localPlay)echo {} >out; git add out; plan -e db_password=a --out out", 1,
      "git rm --cached out")
  }

  @Test(
    "secrets check recognizes a kubeconfig, a snapshot and a saved plan under any name",
    arguments: [
      (
        #"echo "{\"client-key-data\": \"$(openssl ecparam -name prime256v1 -genkey -noout | base64 -w0)\"}" >x"#,
        "kubeconfig"
      ),
      (
        #"printf 'kind: Config\ncurrent-context: a\nusers: [{user: {token: %030d}}]' 0 >x"#,
        "kubeconfig"
      ),
      (
        #"printf 'kind: Config\ncurrent-context: a\nusers: [{user: {token: kubeconfig-u-a:%020d}}]' 0 >x"#,
        "kubeconfig"
      ),
      (
        #"printf 'kind: Config\ncurrent-context: a\nusers: [{user: {username: a, password: h%d}}]' 2 >x"#,
        "kubeconfig"
      ),
      (#"printf '%016d\355\332\014\355' 0 >x; truncate -s 20M x"#, "snapshot"),
      (#"printf '%016d\355\332\014\355' 0 | gzip >x"#, "snapshot"),
      ("mkdir ../db; touch ../db/state.db; tar -C .. -cf x db", "snapshot"),
      ("\(localPlay)plan -e db_password=a --json >x", "saved plan"),
    ])
  func clusterFiles(script: String, type: String) throws {
    try project.expect("\(script)\nhelix-infra secrets check", 1, "git would commit this \(type)")
  }

  @Test(
    "a key in place of a path, a command or a recipient is not printed",
    arguments: [
      ("SOPS_AGE_KEY_FILE=$key helix-infra secrets doctor", "SOPS_AGE_KEY_FILE contains a key"),
      (
        "SOPS_AGE_KEY_FILE=$(echo \"$key\" | base64 -w0) helix-infra secrets doctor",
        "contains a key"
      ),
      ("SOPS_AGE_KEY_CMD=$key helix-infra secrets doctor", "SOPS_AGE_KEY_CMD"),
      ("helix-infra secrets keygen -o $key", "contains a private key"),
      ("helix-infra plan --$key", "‹private key›"),
      (
        "echo \"  identity: $key\" >>inventory/cluster.yaml; helix-infra validate",
        "secrets.identity contains a private key"
      ),
      ("HELIX_FINGERPRINT_KEY_FILE=$(printf %064d 0) helix-infra plan", "contains a key"),
    ])
  func misplacedKey(script: String, text: String) throws {
    let result = try project.shell("key=$(grep ^AGE- ~/.config/sops/age/keys.txt)\n\(script)")
    #expect(result.all.contains(text), "\(result.all)")
    #expect(!result.all.contains("AGE-SECRET-KEY-1") && !result.all.contains("QUdFLVNFQ1JFVC1LRVk"))
  }

  @Test(
    "a Secret with a mistyped kind is an error that omits its values",
    arguments: [
      "secret, stringData", "Secrets, stringData", "Secert, data", "ConfigMap, stringData",
      "secret, stringdata",
    ])
  func mistypedKind(kindAndField: String) throws {
    try project.expect(
      """
      mkdir manifests; sed -i 's/^# manifests:/manifests:/' inventory/cluster.yaml
      echo '{apiVersion: v1, metadata: {name: a}, kind: \(kindAndField): {dsn: canary}}' >manifests/a.yaml
      helix-infra validate
      """, 64, "\" cannot have ")
  }

  @Test(
    "a plan omits a credential of -e, and apply needs the same one again",
    arguments: [
      ("", 64, "needs -e for db_password"),
      ("-e db_password=other", 4, "another value of db_password"),
      ("-e db_password=canary -e d=/x", 64, "cannot set d with -e"),
      ("-e db_password=canary", 1, "cannot prompt for approval"),
      ("-e @variables", 1, "cannot prompt for approval"),
    ] as [(String, Int32, String)])
  func inlineCredential(options: String, status: Int32, text: String) throws {
    try project.expect(
      """
      \(Self.localPlay)echo 'db_password: canary' >variables
      plan -v -e 'a=1 db_password=canary' --out next.plan
      cat next.plan; helix-infra show next.plan --markdown
      helix-infra apply next.plan \(options)
      """, status, text)
  }

  @Test(
    "a saved plan omits a credential of -e under any common name",
    arguments: [
      "db_pwd=canary", "dbPass=canary", "password_db2=canary", "secret_key_base=canary",
      "encryption_key=canary",
      "k3s_token_value=canary", "v=user:canary@tcp(db:3306)/k3s", #"{"secrets": {"db": "canary"}}"#,
      "v=https://h/x?token=canary0canary0", #"{"passwords": {"user": "canary"}}"#,
      #"{"user_password": "{{ \"canary\" | length }}"}"#,
    ])
  func credentialName(argument: String) throws {
    try project.expect(
      "\(Self.localPlay)plan -e db_password=a -e '\(argument)' --out next.plan; cat next.plan", 0,
      "")
  }

  @Test(
    "a variable that only describes a credential stays in a saved plan",
    arguments: [
      "pull_secret=regcred", "registry_auth=basic", "token_file=/a", "image=app:1@sha256:0a",
      "token={{d}}",
    ])
  func ordinaryVariable(argument: String) throws {
    try project.expect(
      "\(Self.localPlay)plan -e db_password=a -e \(argument) --out next.plan; cat next.plan", 0,
      argument)
  }

  @Test("a credential that is partly a template is refused, and the advised form hides it")
  func partlyTemplate() throws {
    try project.expect(
      "\(Self.localPlay)plan -e 'db_password=canary{{ d }}'", 64,
      "-e 'db_password={{ db_password_secret }}")
    try project.expect(
      """
      \(Self.localPlay)plan -v -e db_password_secret=canary -e 'db_password={{ db_password_secret }}{{ d }}' --out next.plan
      cat next.plan
      """, 0, "‹secret")
  }

  @Test(
    "no part of a malformed password is printed",
    arguments: [
      "db_password=a canary", "db_password: canary", "db_password:canary", "db_password =canary",
    ])
  func malformedPassword(argument: String) throws {
    try project.expect("\(Self.localPlay)plan -e '\(argument)'", 64, "of the argument has no name")
  }

  @Test(
    "a delegated play gets a credential of -e, which its diff omits",
    .needsProgram("ansible-playbook"))
  func delegatedCredential() throws {
    try project.expect(
      """
      \(Self.localPlay)sed -i 's/copy:/until: db_password | length == 6, copy:/' play.yaml; sed -i 's|$| ansible_python_interpreter=/usr/bin/python3|' hosts
      plan -v -e db_password=canary --out next.plan; cat next.plan
      """, 0, "‹secret")
  }

  @Test(
    "encryption refuses a value that it would change, and keeps all others",
    arguments: [
      "012345", "0x1F", "1.10", "1e3", "1_000", "+7", "TRUE", "2024-01-01", "no", "1:30",
      "!!binary YQ==",
    ])
  func respelledValue(value: String) throws {
    let encrypt = "helix-infra secrets encrypt -i secrets/a.sops.yaml"
    try project.expect(
      "printf 'a: 1\\npin: \(value)\\n' >secrets/a.sops.yaml; \(encrypt)", 23, "a.sops.yaml:2:")
    try project.expect(
      """
      printf 'a: 1.5\\nd: 1582-10-10T00:00:00Z\\nc: 10.0.0.1:80\\nb: true\\npin: "\(value)"\\n' | tee ../plain >secrets/a.sops.yaml; \(encrypt)
      helix-infra secrets decrypt secrets/a.sops.yaml | cmp - ../plain
      """, 0, "")
  }

  @Test("updatekeys rotates the data key only if it removes a recipient")
  func removedRecipient() throws {
    try project.expect(
      """
      file=secrets/cluster.sops.yaml; cp .sops.yaml ../rules; grep ^k3s-token $file >../value
      helix-infra secrets updatekeys --yes --add-age "$(helix-infra secrets keygen -o ../bob)"
      grep -qFf ../value $file
      cp ../rules .sops.yaml; helix-infra secrets updatekeys --yes $file
      if grep -qFf ../value $file; then exit 9; fi
      helix-infra secrets check
      """, 0, "rotate each one at its source")
  }

  @Test(
    "secrets check reports a rule that can never apply",
    arguments: [
      (#"^a/.*\.yaml$"#, #"^a/.*\.yaml$"#, true), (#"\.yaml$"#, #"^a/.*\.yaml$"#, true),
      (#"^a/.*\.yaml$"#, #"^a/db\.yaml$"#, true), (#"^a/db\.yaml$"#, #"^a/.*\.yaml$"#, false),
      (#"^a/"#, #"^a/x|^b/y"#, false), (#"^ab"#, #"^ab?c"#, false),
      (#"^m/.*\.(ya?ml|json)$"#, #"^m/db/.*\.yaml$"#, true), (#"\.ya?ml$"#, #"s/.*\.yaml$"#, true),
      (#"k/.+\.sops\.ya?ml"#, #"k/a/.+\.sops\.ya?ml"#, true),
      (#"\.yaml$"#, #"^a/.*\.ya?ml$"#, false),
      (#"^a/[^_].*$"#, #"^a/.+$"#, false), (#"^a/[^x]*$"#, #"^a/.*$"#, false),
      (#"^[a-zA-Z0-9]+$"#, #"^\w+$"#, false),
      (#"^a/[^/]*$"#, #"^a/.*$"#, false), (#"^a/"#, #"a/.*"#, false),
    ])
  func unreachableRule(first: String, second: String, isReported: Bool) throws {
    let result = try project.shell(
      """
      key=$(grep -om1 'age1.*' .sops.yaml); rm -r secrets .sops.yaml inventory playbooks
      printf 'creation_rules:\\n' >.sops.yaml
      printf -- '- { path_regex: "%s", encrypted_regex: %s, age: %s }\\n' '\(first.replacing("\\", with: "\\\\"))' token $key \\
        '\(second.replacing("\\", with: "\\\\"))' password $key >>.sops.yaml
      helix-infra secrets check
      """)
    #expect(result.all.contains("rule 2 can never apply") == isReported, "\(result.all)")
    #expect(result.status == (isReported ? 1 : 0), "\(result.all)")
  }

  @Test(
    "secrets check accepts placeholders, and never advises encrypting a sample or a template",
    arguments: [
      ("a.sops.yaml", "'${DB}'", 0), ("a.sops.yaml.example", "changeme", 0),
      ("a.sample.sops.yaml", "<password>", 0),
      ("a.sops.yaml.example", "hunter2", 1), ("a.sops.yaml", "['${DB}', hunter2]", 1),
      ("a.example.sops.yaml", "my-R3alPassw0rd", 1),
      ("a-example.sops.yaml", "your-password-here", 0),
      ("a.sops.yaml.example", "pg://app:R3al@db.example.com/x", 1),
      ("a.sops.yaml", "pg://${U}:${P}@db/x", 0),
      ("a.sops.yaml", "pg://app:R3al@${HOST}/x", 1),
    ] as [(String, String, Int32)], ["secrets", "no-rule"])
  func placeholders(sample: (String, String, Int32), directory: String) throws {
    let (name, value, status) = sample
    try project.scratch.write("password: \(value)\n", to: "project/\(directory)/\(name)")
    let result = try project.shell(
      "sed -i 's/yaml\\$/yaml/' .sops.yaml; git add -f \(directory); helix-infra secrets check")
    // Without a rule, only its name marks a file as a sample.
    let isTemplate = directory == "secrets" || name != "a.sops.yaml"
    #expect(result.status == status, "\(result.all)")
    #expect(!isTemplate || !result.all.contains("secrets encrypt"), "\(result.all)")
  }

  @Test(
    "a sample follows the rule of its original, and each value that is no placeholder is reported")
  func sampleOfRule() throws {
    try project.scratch.write(
      "user: app\nkey_a: R3al\nkey_b: changeme\nkey_c: hunter2\n",
      to: "project/vars/a.sops.yaml.example")
    let result = try project.shell(
      """
      key=$(grep -om1 'age1.*' .sops.yaml); rm -r secrets inventory playbooks
      printf 'creation_rules: [{ path_regex: yaml$, encrypted_regex: ^key_, age: %s }]\\n' $key >.sops.yaml
      helix-infra secrets check
      """)
    let lines = result.all.matches(of: /a\.sops\.yaml\.example:(\d):\d+: error/).map(\.1)
    #expect(result.status == 1 && lines == ["2", "4"], "\(result.all)")
  }
}
