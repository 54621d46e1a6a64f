import HelixKubernetes
import HelixModel
import HelixPlan
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the wait for a final backup that the move does not restore")
struct OptionalBackupTests {
  @Test(
    "ends when the backup finishes or stalls, and continues while it makes progress",
    arguments: [
      (":", 9, false), (":", 11, true), ("rm phase", 9, false), ("rm phase", 11, true),
      ("echo 2 >volumes", 11, false), ("echo 2 >uploads", 11, false),
      ("echo InProgress >phase", 11, false), ("echo Completed >phase", 0, true),
    ])
  func stall(change: String, minutes: Int, ends: Bool) throws {
    let host = try ShellHost()
    try host.program(
      "k3s",
      """
      case $* in
        *'get backups.velero.io final '*) cat phase ;;
        *podvolumebackups.velero.io*) cat volumes ;;
        *datauploads.velero.io*) cat uploads ;;
        *) exit 1 ;;
      esac
      """)
    try host.output(of: "touch phase volumes")
    let wait = VeleroPhases.waitWhileProgressing(
      ObjectName(namespace: "velero", name: "final"), KubernetesAPI(server: "master-1"))
    #expect(try host.run(script: wait.script).status == 1)
    try host.setModificationTime(of: "run/final.progress", to: "\(minutes) minutes ago")
    try host.output(of: change)
    #expect(try host.run(script: wait.script).status == (ends ? 0 : 1))
  }
}
