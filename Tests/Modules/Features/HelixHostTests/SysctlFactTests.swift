@testable import HelixHost
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the facts of sysctl tasks")
struct SysctlFactTests {
  @Test(
    "reads every spelling of a parameter as the login user",
    arguments: ["sh", "bash", "busybox sh"])
  func readsAsLoginUser(shell: String) throws {
    let host = try ShellHost()
    let file = "/etc/sysctl.d/a b.conf"
    try host.write(
      "#kernel.ostype=0\n kernel.ostype =1\nkernel_ostype=2\n-kernel/ostype=3", to: file)
    let call = TaskCall(
      "sysctl", strings: ["name": "kernel.ostype", "value": "1", "sysctl_file": file])
    let requests = try SysctlResource(call).requiredFacts.map(\.request)
    let request = try #require(requests.first { $0.batchScript != nil })
    let answer = try host.answer(to: request.optional(as: .never), in: shell)
    #expect(answer.output == "listed 1\nlisted 3\nrunning Linux\nknown yes\n")
  }
}
