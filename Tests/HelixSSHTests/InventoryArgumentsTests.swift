import Testing

@testable import HelixSSH

@Suite("the inventory's own arguments for the system's ssh")
struct InventoryArgumentsTests {
  @Test("keep their order, without those that would speak against ours")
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
