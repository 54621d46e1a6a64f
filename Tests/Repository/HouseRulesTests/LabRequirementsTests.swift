import Foundation
import TestSupport
import Testing

@Suite("the requirements of the lab")
struct LabRequirementsTests {
  @Test(
    "names each missing cgroup controller that the official k3s needs",
    arguments: [
      ("cpuset cpu io memory pids", ""), ("cpuset memory", " cpu pids"),
      ("", " cpu cpuset memory pids"),
    ])
  func controllers(available: String, missing: String) throws {
    let scratch = try ScratchFolder()
    let script = #". Tests/Lab/lib/requirements.sh && missing_controllers "$0""#
    let result = try run(
      "bash", ["-c", script, scratch.write(available, to: "cgroup.controllers")], in: repository)
    #expect(result.status == 0 && result.output == missing, "\(result.all)")
  }
}
