import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixStatus

@Suite("the API request of status through the endpoint")
struct EndpointRequestTests {
  @Test("an endpoint that serves only its CA makes the cluster unhealthy")
  func withoutEtcd() throws {
    let fixture = StatusCase.all.first { $0.testDescription == "endpoint-without-etcd" }
    let report = try #require(fixture).report()
    #expect(report.endpoint?.answers == false && !report.isHealthy)
  }

  // curl(1): 22 is an HTTP error with --fail, and 28 a timeout.
  @Test("is served only if an authenticated read succeeds", arguments: [0, 22, 28])
  func request(status: Int) throws {
    let root = try ScratchFolder()
    try root.program("#!/bin/sh\necho \"$*\" >\(root.file("calls"))\nexit \(status)\n", "bin/curl")
    let fact = EndpointRequest.fact(url: "https://192.0.2.10:6443", tls: root.path)
    func result() throws -> EndpointRequest {
      let output = try run(script: "PATH=\(root.path)/bin:$PATH\n\(fact.request.command)").output
      return try fact.parse(FactAnswer(status: 0, output: output))
    }
    #expect(try result() == .notSent)
    try root.write("certificate", to: "client-admin.crt")
    #expect(try result() == (status == 0 ? .served : .failed))
    let call = root.text(of: "calls")
    for part in ["--fail", "--noproxy *", "client-admin.key", ":6443/api/v1/namespaces/"] {
      #expect(call.contains(part), "\(call)")
    }
  }
}
