import HelixModel
import Testing

@Suite("IP addresses")
struct IPAddressTests {
  @Test(
    "accepts the forms that Go accepts",
    arguments: ["192.0.2.1", "::", "2001:db8::1", "::ffff:192.0.2.1"])
  func valid(text: String) { #expect(isIPAddress(text)) }

  @Test(
    "rejects other text",
    arguments: [
      "", ":", "010.0.0.1", "1.2.3.4::", "1.2.3", "+1.2.3.4", "1.2.3.4\0", "fe80::1%eth0",
    ])
  func invalid(text: String) { #expect(!isIPAddress(text) && IPAddress(text) == nil) }
}
