import HelixCluster
import HelixModel
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("secrets in the registries.yaml of a host")
struct RegistriesRedactionTests {
  private let host: ShellHost

  init() throws { host = try ShellHost() }

  @Test("redacts possible secrets in registries.yaml")
  func redactsRegistries() throws {
    let canary = "canary-c0ffee"
    try host.write(
      """
      # password: \(canary)
      mirrors:
        docker.io:
          endpoint:
            - "https://puller:\(canary)@mirror.example.org"
            - https://plain.example.org   # fine
        "ghcr.io": { endpoint: ["https://\(canary)"] }
        quay.io:
          endpoint: ["https://x:\(canary)@quay.example.org"]
      configs:
        mirror.example.org:
          auth: { username: puller, password: \(canary) }
          tls:
            insecure_skip_verify: true
        other.example.org:
          auth:
            username: puller
            password: >-
              \(canary)
              - \(canary)
              endpoint \(canary)
            'identity_token': \(canary)

      """, to: "etc/rancher/k3s/registries.yaml")
    let (installed, raw) = try host.askRaw(InstalledRegistries.fact)
    #expect(!raw.contains(canary), "\(raw)")
    let shown = try #require(installed?.redactedText.description)
    #expect(shown.contains("    endpoint:\n      - \"https://…@mirror.example.org\"\n"))
    #expect(shown.contains("      - https://plain.example.org"))
    #expect(shown.contains("endpoint: [\"https://…@quay.example.org\"]"))
    #expect(shown.contains("insecure_skip_verify: true\n"))
    #expect(shown.contains("auth: \(RedactedText.placeholder)\n"))
    let same = try #require(try host.askRaw(InstalledRegistries.fact).0)
    #expect(same == installed)
    try host.write("mirrors:\n", to: "etc/rancher/k3s/registries.yaml")
    #expect(try host.askRaw(InstalledRegistries.fact).0?.fingerprint != installed?.fingerprint)
  }

  @Test(
    "hides a login without a scheme when :// follows on the same line",
    arguments: [
      "ops:canary://x@host", #"["ops:canary@host", "https://ops:x@host"]"#,
      "ops:canary@host # was https://ops:x@host",
    ])
  func redactsLoginBeforeScheme(endpoint: String) throws {
    try host.write(
      "mirrors:\n  a:\n    endpoint: \(endpoint)\n", to: "etc/rancher/k3s/registries.yaml")
    let (_, raw) = try host.askRaw(InstalledRegistries.fact)
    #expect(!raw.contains("canary") && raw.contains("endpoint: …@host"), "\(raw)")
  }

  @Test(
    "hides an endpoint's comment, and an endpoint that is more than an address",
    arguments: [
      ("https://u:p@host # old password: x@canary", "https://…@host"),
      ("u:p@host # https://a@canary", "…@host"), ("https://u:p@host #x@canary", "‹redacted›"),
      ("https://host/v2?sig=canary", "‹redacted›"), ("password: canary", "‹redacted›"),
      ("\"https://ops:canary\n        x@host\"", "‹redacted›"),
      ("https://ops:canary # x@host", "‹redacted›"),
      ("https://host:5000/v2", "https://host:5000/v2"),
      ("https://[fd00::a]:5000", "https://[fd00::a]:5000"),
    ])
  func redactsUnusualEndpoint(item: String, shown: String) throws {
    try host.write(
      "mirrors:\n  a:\n    endpoint:\n      - \(item)\n", to: "etc/rancher/k3s/registries.yaml")
    let (_, raw) = try host.askRaw(InstalledRegistries.fact)
    #expect(!raw.contains("canary") && raw.contains("- \(shown)\n"), "\(raw)")
  }
}
