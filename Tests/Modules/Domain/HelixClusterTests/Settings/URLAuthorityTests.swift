import HelixCluster
import Testing

@Suite("the host and port of a URL")
struct URLAuthorityTests {
  @Test(
    "ignores the login and the path",
    arguments: [
      ("https://h:6443/a@b", "h", "6443"),
      ("https://u:p@ss@H.Example.org./x", "h.example.org", nil),
      ("https://[2001:db8::1]:443", "2001:db8::1", "443"), ("2001:db8::1", "2001:db8::1", nil),
      ("my_registry:5000", "my_registry", "5000"), ("", "", nil),
    ] as [(String, String, String?)])
  func parses(url: String, host: String, port: String?) {
    #expect(urlAuthority(of: url) == (host, port))
  }
}
