import Testing

@testable import HelixFailover

@Suite("detection of failover dependencies hosted at the primary site")
struct OnSiteServicesTests {
  private let services = OnSiteServices(siteHosts: ["NAS.example.org", "203.0.113.7"])

  @Test(
    "detects local addresses, local names and the site's own hosts",
    arguments: [
      "10.0.0.1:9000", "172.31.0.1", "http://192.168.1.2/k3s", "100.64.0.1", "127.0.0.1:5000",
      "169.254.1.1", "https://[fd00::1]:5000/v2", "::1", "fe80::1", "minio:9000", "nas.local",
      "https://s3.LAN.", "s3.corp.internal", "s3.home.arpa", "minio.storage.svc:9000",
      "https://nas.example.org:9000", "203.0.113.7:9000",
    ])
  func detectsLocalURL(url: String) {
    #expect(services.evidence(for: url) != nil)
  }

  @Test(
    "does not treat public addresses and names as hosted at the primary site",
    arguments: [
      "", "s3.eu-central-1.amazonaws.com", "172.32.0.1", "100.128.0.1", "[2001:db8::1]:443",
      "https://example.org/10.0.0.1", "https://lan.example.org", "https://example.milan",
      "https://user:password@example.org",
    ])
  func acceptsPublicURL(url: String) {
    #expect(services.evidence(for: url) == nil)
  }

  @Test("omits URL credentials from the warning about a service at the primary site")
  func omitsCredentials() {
    let evidence = services.evidence(for: "https://user:p@ss@10.0.0.1:8443/k3s")
    #expect(evidence == "10.0.0.1 is not a public address")
  }
}
