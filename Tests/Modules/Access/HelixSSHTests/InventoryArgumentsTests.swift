import Testing

@testable import HelixSSH

@Suite("inventory arguments for OpenSSH")
struct InventoryArgumentsTests {
  @Test("removes -J and verbosity flags from ssh arguments, and keeps the rest in order")
  func filtering() {
    let call = [
      "-o", "ProxyJump=a", "-J", "b", "-Jc", "-qv", "-Cq", "-i", "q", "-p22", "-4qlops", "--",
      "host",
    ]
    #expect(
      InventoryArguments(call).list
        == ["-o", "ProxyJump=a", "-C", "-i", "q", "-p22", "-4", "-lops"])
    #expect(InventoryArguments([]).list.isEmpty)
  }
}
