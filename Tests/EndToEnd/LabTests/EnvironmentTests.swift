import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("the environment of the k3s service")
  struct EnvironmentTests {
    @Test("applies environment changes made in k3s.environment or in the user's own files", .long)
    func appliesEnvironmentChanges() throws {
      let lab = try Lab.acquire()
      let workingCopy = try WorkingCopy(lab)
      try workingCopy.reuseOrCreateCluster()
      lab.reusableCluster = ""
      let variables = { (host: String, unit: String) in
        try lab.shell(host, "cat /proc/$(systemctl show -p MainPID --value \(unit))/environ")
          .output.components(separatedBy: "\0")
      }

      // Simulate a node from an earlier helix-infra release, which has no k3s-service-files. An apply creates that file
      // even if the plan is empty.
      _ = try lab.shell(
        "worker-1", "rm /var/lib/helix-infra/k3s-service-files; echo A=1 >/etc/default/k3s-agent")
      try workingCopy.expectEmptyPlan()
      try workingCopy.apply()
      _ = try lab.shell("worker-1", "echo A=unshown >/etc/default/k3s-agent")
      let planned = try workingCopy.helix("plan", "--detailed-exitcode")
      #expect(planned.status == 2 && !planned.all.contains("unshown"), "\(planned.all)")

      let secret = "it's \"$HOME\" \\ `id` # %n"
      let text = try workingCopy.clusterText()
      try workingCopy.writeSecret("awkward", secret)
      try workingCopy.editClusterFile {
        $0 = text.replacingOccurrences(
          of: "\nk3s:\n",
          with: "\nk3s:\n  environment: { B: { secret: awkward }, HTTPS_PROXY: 127.0.0.1:3128 }\n")
      }
      try workingCopy.apply()
      try workingCopy.expectEmptyPlan()
      #expect(try variables("worker-1", "k3s-agent").contains("A=unshown"))
      let server = try variables("master-1", "k3s")
      #expect(server.contains("B=\(secret)") && server.contains { $0.contains(",10.77.0.0/24,") })

      try workingCopy.editClusterFile { $0 = text }
      _ = try lab.shell("worker-1", "rm /etc/default/k3s-agent")
      try workingCopy.apply()
      try workingCopy.expectEmptyPlan()
      #expect(try !variables("master-1", "k3s").contains { $0.hasPrefix("HTTPS_PROXY=") })
    }
  }
}
