import HelixModel
import Testing

@testable import HelixClusterRecord

@Suite("k3s that runs at an inactive site")
struct InactiveSiteTests {
  @Test("a target is stopped by hand, because a settled primary site refuses a failback")
  func target() {
    let error = ClusterRecord(cluster: "home").inactiveSiteRunningError("dublin")
    #expect(error.remedy?.text.contains("stop the instances of site dublin") == true)
    #expect(error.remedy?.text.contains("which deletes those disks") == true)
  }

  @Test("the primary site is stopped by a repeated failover")
  func primarySite() {
    var record = ClusterRecord(cluster: "home")
    record.place = "dublin"
    let error = record.inactiveSiteRunningError(.home)
    #expect(error.remedy?.text.contains("failover apply dublin") == true)
  }
}
