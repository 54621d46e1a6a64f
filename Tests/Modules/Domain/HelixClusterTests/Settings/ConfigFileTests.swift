import Foundation
@testable import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("parsing k3s config files")
struct ConfigFileTests {
  private static let config = K3sInstallation.config

  @Test(
    "parses every YAML style that k3s accepts",
    arguments: [
      "data-dir: /old\ndisable: [x]\ndata-dir: /srv/k3s\ndisable: a\ndisable+: [b]\n",
      "  data-dir: /srv/k3s\n  disable:\n  - a\n  - b\n",
      #"{"data-dir":"\/srv\/k3s","disable":["a","b"]}"#,
      "other:\n  data-dir: /no\n# comment\n  list: [1]\npairs: [a: b]\nmore:\n- a: b\n  c: d\ndata-dir: /srv/k3s\ndisable: [a,\n  b, ]\n",
      "%YAML 1.1\n--- # first\nd: >-\n  /srv/k3s\nx: &list [a, !!str b]\ndisable: *list\n---\ndisable: c\n",
    ])
  func yamlStyles(text: String) throws {
    let host = K3sInstallation(command: "server", files: [Self.config: text])
    let settings = try #require(try host.settings()).all
    #expect(
      settings["data-dir"]?.texts == ["/srv/k3s"] && settings["disable"]?.texts == ["a", "b"])
    #expect(try host.makeHost().ask(K3sHostState.fact).dataDirectory.path == "/srv/k3s")
  }

  @Test("reads dotfiles in config.yaml.d")
  func dotFiles() throws {
    let host = K3sInstallation(
      command: "server", files: ["\(Self.config).d/.disk.yaml": "data-dir: /srv/k3s\n"])
    #expect(try host.settings()?.all["data-dir"]?.texts == ["/srv/k3s"])
    #expect(try host.makeHost().ask(K3sHostState.fact).dataDirectory.path == "/srv/k3s")
  }

  @Test(
    "reports an invalid line by number without revealing its text",
    arguments: ["canary", "a: [canary", "b: \"canary", "node-name: 'a\ntoken: canary\nc: 'd'"])
  func invalidLine(line: String) throws {
    let host = try K3sInstallation(
      command: "server", files: [Self.config: "debug: true\n\n\(line)\ndata-dir: /srv/k3s\n"]
    ).makeHost()
    let (config, raw) = try host.askRaw(InstalledConfig.fact)
    #expect(config.settings == nil && !raw.contains("canary"))
    #expect(
      config.parseError(on: "a", at: .host("a", address: nil)).summary
        == "cannot parse \(K3sPaths.config):3 on a")
    #expect(try host.ask(K3sHostState.fact).dataDirectory.path == "/srv/k3s")
  }

  /// A script that writes each list to a file in config.yaml.d, in a random style.
  ///
  /// PyYAML implements YAML 1.1, like the library that k3s uses.
  private static let writer = """
    import json, random, sys, yaml
    random.seed(sys.argv[2])
    for number, items in enumerate(json.load(sys.stdin)):
        # A label that equals the token would be hidden.
        document = {"node-label": items, "other": {"a": [{"b": items[0]}]}, "token": items[0] + "z"}
        text = yaml.dump(document, default_flow_style=random.choice([True, False, None]),
            default_style=random.choice([None, None, '"', "'", "|"]), width=random.choice([12, 80]))
        open(f"{sys.argv[1]}/{number:04}.yaml", "w").write(text)
    """

  @Test("correctly parses random values written by PyYAML", arguments: ["awk", "busybox awk"])
  func randomValues(awk: String) throws {
    var random = SeededGenerator(seed: 71)
    let pieces =
      "ab1 =,:#'\"\\$-[]{}&*!|>%\n\té😀\u{85}\u{1}".map { String($0) } + [" #", ": ", "word "]
    let lists = (0..<tries(60)).map { _ in
      (0..<3).map { _ in
        (0..<8).compactMap { _ in pieces.randomElement(using: &random) }.joined().trimmingWhitespace
          + "z"
      }
    }
    let host = try ShellHost()
    if awk != "awk" { try host.program("awk", "exec \(awk) \"$@\"") }
    try host.write("", to: "\(Self.config).d/0000.yaml")
    let written = try run(
      "/usr/bin/python3", ["-c", Self.writer, host.path("\(Self.config).d"), "\(random.next())"],
      input: String(decoding: try JSONEncoder().encode(lists), as: UTF8.self))
    try #require(written.status == 0, "\(written.all)")
    // Like a real fingerprint, this one is hexadecimal, so it cannot contain the separator "+".
    let request = InstalledConfig.fact.request
    let output = try host.run(.run(script: request.command)).output
    let files = try InstalledConfig.fact.parse(
      FactAnswer(status: 0, output: request.redacting(output) { hexadecimal($0) })
    ).dropIns
    #expect(files.map { $0.entries?["node-label"]?.texts } == lists)
    #expect(
      files.map { $0.entries?["token"]?.words }
        == lists.map { [.hidden(hexadecimal(($0[0] + "z").utf8))] })
  }

  @Test(
    "host scripts and the planner agree on the precedence of settings", arguments: 0..<tries(10))
  func precedence(seed: Int) throws {
    var random = SeededGenerator(seed: UInt64(seed))
    func randomSubset(_ texts: String...) -> String {
      texts.filter { _ in Bool.random(using: &random) }.joined()
    }
    let host = K3sInstallation(
      command: "server" + randomSubset(" -d /flag", " --node-ip=192.0.2.1"),
      environment: randomSubset("K3S_DATA_DIR=/unit"),
      files: [
        "etc/k3s.env": randomSubset("K3S_DATA_DIR=/file\n"),
        Self.config: randomSubset("data-dir: /main\n", "node-ip: [192.0.2.2]\n"),
        "\(Self.config).d/a.yml": randomSubset(
          "data-dir: /drop-in\n", "node-ip: 192.0.2.3\n", "node-ip+: 192.0.2.4\n"),
      ])
    let (planner, scripts) = try (
      host.settings()?.all, host.makeHost().ask(K3sHostState.fact).settings
    )
    for key in ["data-dir", "node-ip"] {
      #expect(planner?[key]?.joinedText == scripts[.server, key]?.value)
    }
  }
}
