import HelixModel
import HelixPlan
@testable import HelixStatus
import ResourceTestSupport
import TestSupport
import Testing

@Suite("the cluster endpoint check in status")
struct EndpointRequestTests {
  @Test(
    "reports the cluster as unhealthy if the endpoint serves its CA certificate but API reads fail")
  func endpointServingOnlyCA() throws {
    let fixture = StatusCase.all.first { $0.testDescription == "endpoint-without-etcd" }
    let report = try #require(fixture).report()
    #expect(report.endpoint?.answers == false && !report.isHealthy)
  }

  @Test("reports no outage if a load balancer terminates TLS or does not support hairpin traffic")
  func outage() {
    #expect(EndpointRequest.indicatesOutage([.failed, .notSent]))
    let harmless: [[EndpointRequest]] = [
      [.rejected, .failed], [.failed, .served], [.notSent], [],
    ]
    #expect(!harmless.contains(where: EndpointRequest.indicatesOutage))
  }

  // curl exits with 28 on a timeout, and with 58 on a client certificate problem; see curl(1).
  @Test(
    "considers the endpoint working only if an authenticated API read succeeds",
    arguments: [
      (0, "200", .served), (0, "401", .rejected), (0, "503", .failed), (28, "000", .failed),
      (58, "000", .notSent),
    ] as [(Int, String, EndpointRequest)])
  func request(status: Int, code: String, expected: EndpointRequest) throws {
    let root = try ScratchFolder()
    try root.program(
      "#!/bin/sh\necho \"$*\" >\(root.file("calls"))\nprintf \(code)\nexit \(status)\n", "bin/curl")
    let fact = EndpointRequest.fact(url: "https://192.0.2.10:6443", tls: root.path)
    func result() throws -> EndpointRequest {
      let output = try run(script: "PATH=\(root.path)/bin:$PATH\n\(fact.request.command)").output
      return try fact.parse(FactAnswer(status: 0, output: output))
    }
    #expect(try result() == .notSent)
    try root.write("certificate", to: "client-admin.crt")
    #expect(try result() == expected)
    let call = root.text(of: "calls")
    for part in ["%{http_code}", "--noproxy *", "client-admin.key", ":6443/api/v1/namespaces/"] {
      #expect(call.contains(part), "\(call)")
    }
  }
}
