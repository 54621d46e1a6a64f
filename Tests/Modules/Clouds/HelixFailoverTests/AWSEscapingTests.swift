import Foundation
@testable import HelixAWS
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

/// Checks that arbitrary text in aws.yaml, tags and names reaches AWS and is read back unchanged.
@Suite("escaping in AWS requests and responses")
struct AWSEscapingTests {
  private let folder: ScratchFolder
  private static let location = SourceLocation(file: "aws.yaml", line: 1, column: 1)

  init() throws { folder = try ScratchFolder() }

  private func target(_ instanceType: String = "t3.large") -> AWSSpec.Target {
    AWSSpec.Target(
      name: Located("pilot", at: Self.location), region: Located("eu-central-1", at: Self.location),
      instanceType: Located(instanceType, at: Self.location), servers: 1, agents: 1)
  }

  private func template(_ target: AWSSpec.Target, keys: [String] = []) -> TargetTemplate {
    var spec = AWSSpec(targets: [target])
    spec.authorizedKeys = keys
    return TargetTemplate(target: target, spec: spec, cluster: "home")
  }

  /// Runs a script with a stub `aws` that has the given body.
  private func run(_ script: String, aws: String) throws -> FactAnswer {
    _ = try folder.program("#!/bin/sh\n\(aws)\n", "aws")
    let result = try TestSupport.run(
      script: script, environment: ["PATH": "\(folder.path):/usr/bin:/bin"])
    #expect(result.errors.isEmpty, "\(result.errors)")
    return FactAnswer(status: Int(result.status), output: result.output)
  }

  // MARK: - Responses

  private func machines(tags: String, state: String = "running") throws -> TargetMachines {
    let fact = TargetMachines.fact(template(target()))
    let answer = try run(
      fact.request.command,
      aws: """
        case "$*" in
        *describe-tags*) echo '"serving"' ;;
        *--output\\ text*) echo i-0b ;;
        *describe-instances*) cat <<'end'
        [ { "id": "i-0b", "started": "2026-01-02T00:00:00Z", "name": "b.example.org",
            "address": "192.0.2.2", "state": "running",
            "tags": [{"Key": "aws:autoscaling:groupName", "Value": "helix-home-pilot-agents"}] },
          { "id": "i-0a", "started": "2026-01-01T00:00:00Z", "name": "a.example.org",
            "address": "192.0.2.1", "state": "\(state)",
            "tags": [{"Key": "aws:autoscaling:groupName", "Value": "helix-home-pilot-servers"}, \(tags)] } ]
        end
        ;;
        *--latest*) echo 'An error occurred (UnsupportedOperation)' >&2; exit 254 ;;
        *get-console-output*) cat <<'end'
        {"id": "i-0b", "console": "ssh-ed25519 AAAA\\r\\n-----BEGIN SSH HOST KEY KEYS-----\\r\\n\\
        ecdsa-sha2-nistp256 AAAA root@b\\r\\nci-info: ssh-ed25519 BBBB root@b\\r\\n\\
        -----END SSH HOST KEY KEYS-----\\r\\nssh-ed25519 CCCC\\r\\n"}
        end
        ;;
        esac
        """.replacing("\\\n", with: ""))
    return try fact.parse(answer)
  }

  @Test(
    "reads node names and host keys from EC2 tags, and falls back to the console output for keys")
  func namesAndKeys() throws {
    let found = try machines(
      tags: #"{"Key": "helix-node", "Value": "pilot-server-1"}, "#
        + #"{"Key": "helix-host-key", "Value": "ssh-ed25519 AAAA"}"#)
    #expect(found.stage == .serving)
    #expect(found.all.map(\.id) == ["i-0a", "i-0b"])
    #expect(found.all.map(\.node) == ["pilot-server-1", nil])
    #expect(found.all.map(\.hostKey) == ["ssh-ed25519 AAAA", "ssh-ed25519 BBBB"])
  }

  @Test(
    "a node's EC2 instance counts as stopped in the states stopping, stopped and pending",
    arguments: ["stopping", "stopped", "pending"])
  func countsStoppedMachines(state: String) throws {
    let found = try machines(tags: #"{"Key": "helix-node", "Value": "s-1"}"#, state: state)
    #expect(found.all.map(\.id) == ["i-0b"] && found.stoppedCount == 1)
    #expect(found.countsByRole == [.server: 1, .agent: 1])
  }

  @Test("an instance with an empty host key tag is tagged again and keeps its node name")
  func emptyHostKey() throws {
    var found = try machines(
      tags: #"{"Key": "helix-node", "Value": "pilot-server-7"}, "#
        + #"{"Key": "helix-host-key", "Value": ""}"#)
    #expect(found.all.map(\.isSetUp) == [false, false])
    var booting = found
    let why = try #require(throws: Diagnostic.self) {
      try booting.assignNames("pilot", region: "r")
    }
    #expect(why.summary == "the SSH host key of instance i-0a is unknown")
    found.all[0].hostKey = "ssh-ed25519 AAAA"
    let script = try found.assignNames("pilot", region: "r")
    let call = try #require(script?.split(separator: "\n").first { $0.contains("i-0a") })
    #expect(call.contains("pilot-server-7") && call.contains("ssh-ed25519 AAAA"))
    // Only the new instance gets the current inheritance rules.
    #expect(!call.contains("helix-settings"))
    #expect(script?.contains("helix-settings") == true)
  }

  @Test(
    "rejects a tag with an invalid or injected value, and names the tag",
    arguments: [
      (
        "helix-host-key",
        #"ssh-ed25519 AAAA\nmachine server i-0c evil.example.org 192.0.2.3 s2 "#
          + "ssh-ed25519 EEEE"
      ),
      ("helix-host-key", "ssh-rsa AAAA"), ("helix-node", #"s1: {}\n    evil"#),
    ])
  func invalidTag(key: String, value: String) throws {
    let why = try #require(throws: Diagnostic.self) {
      try machines(tags: #"{"Key": "\#(key)", "Value": "\#(value)"}"#)
    }
    #expect(why.summary.contains("in tag \(key) of instance i-0a"))
  }

  @Test("reports a CLI error with quotes and control characters as one message")
  func escapesCLIErrors() throws {
    let fact = AWSAccount.fact(region: "eu-central-1")
    let answer = try run(
      fact.request.command,
      aws: #"printf 'An error\noccurred: "a\\b" {"failed": "x"}\t\033[31m\n' >&2; exit 254"#)
    let why = try #require(throws: Diagnostic.self) { try fact.parse(answer) }
    #expect(why.reason == #"An error occurred: "a\b" {"failed": "x"} [31m"#)
  }

  // MARK: - Requests

  @Test("passes names and DNS records with special characters to the CLI unchanged")
  func escapesRequestArguments() throws {
    // NUL is not tested: AWS names and shell arguments cannot contain it.
    for text in awkwardTexts(tries(60), seed: 8) where !text.isEmpty {
      var machines = TargetMachines(
        stage: nil,
        all: [
          TargetMachine(
            role: .server, id: text, publicName: "", publicAddress: "", hostKey: text)
        ])
      let script = try machines.assignNames(text, region: text)
      let naming = try #require(script)
      let calls = [
        (
          DNSRecord(zone: text, name: text, addresses: [text], region: text, location: nil)
            .updateScript,
          [text, text, text]
        ), (naming, [text, text, "\(text)-server-1"]),
      ]
      for (script, expected) in calls {
        let answer = try run(
          script, aws: #"case "$*" in *wait*) ;; *) printf '%s\0' "$@" >"${0%/*}/words" ;; esac"#)
        #expect(answer.status == 0)
        let arguments = try Data(contentsOf: URL(filePath: folder.file("words"))).split(
          separator: 0
        )
        .map { String(decoding: $0, as: UTF8.self) }
        var found = arguments.filter { ExactText($0) == ExactText(text) }
        for word in arguments where word.hasPrefix("[{") || word.hasPrefix("{\"") {
          if let read = try? JSONReader.read(word) { found += texts(in: read) }
        }
        for value in expected {
          #expect(
            found.contains { ExactText($0) == ExactText(value) },
            "\(value.debugDescription) in \(arguments)")
        }
      }
    }
  }

  private func texts(in node: YAMLNode) -> [String] {
    [node.text].compactMap(\.self) + (node.list ?? []).flatMap(texts)
      + (node.mapping?.entries ?? []).flatMap { texts(in: $0.value) }
  }

  @Test("preserves special characters in a template's instance type, image and SSH key")
  func escapesTemplateValues() throws {
    let texts = awkwardTexts(tries(200), seed: 9)
    var written: [String] = []
    for text in texts {
      written.append(template(target(text), keys: [text]).template.text)
      var ecs = target()
      ecs.platform = .ecs
      ecs.services = [AWSSpec.Service(name: "no", image: text, port: nil)]
      written.append(template(ecs).template.text)
    }
    let input = try folder.write(JSONText.write(.list(written.map(textNode))), to: "templates.json")
    // The loader accepts CloudFormation's short-form tags, such as !Ref.
    let program = """
      import json, sys, yaml
      class Loader(yaml.SafeLoader): pass
      Loader.add_multi_constructor("!", lambda loader, tag, node: tag)
      found = []
      for text in json.load(open(sys.argv[1])):
          stack = yaml.load(text, Loader)["Resources"]
          if "Machine" in stack:
              data = stack["Machine"]["Properties"]["LaunchTemplateData"]
              user = yaml.safe_load(data["UserData"]["Fn::Base64"])["users"][0]
              found += [data["InstanceType"], user["ssh_authorized_keys"][0]]
          else:
              container = stack["NoTask"]["Properties"]["ContainerDefinitions"][0]
              assert container["Name"] == "no"
              found += [container["Image"]]
      json.dump(found, sys.stdout)
      """
    let result = try TestSupport.run("/usr/bin/python3", ["-c", program, input])
    try #require(result.status == 0, "\(result.all)")
    let found = try JSONDecoder().decode([String].self, from: Data(result.output.utf8))
    #expect(found.map { ExactText($0) } == texts.flatMap { [$0, $0, $0] }.map { ExactText($0) })
  }

  private func textNode(_ text: String) -> YAMLNode { YAMLNode(.text(text), at: Self.location) }
}
