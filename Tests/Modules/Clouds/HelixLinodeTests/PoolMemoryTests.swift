import HelixCluster
@testable import HelixLinode
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the memory that pool machines withhold from pods")
struct PoolMemoryTests {
  private static let threshold =
    "eviction-hard=memory.available<100Mi,imagefs.available<5%,nodefs.available<5%"

  @Test(
    "adds only what the user's arguments leave open, and reports the sum",
    arguments: [
      (1024, [], ["kube-reserved=memory=400Mi", threshold], 500),
      (8192, [], [threshold], 100),
      (1024, ["--system-reserved=cpu=1,memory=1Gi"], [threshold], 1124),
      (1000, ["eviction-hard=memory.available<10%"], ["kube-reserved=memory=400Mi"], 500),
      (1024, ["config=/etc/kubelet.yaml"], [], 0),
    ] as [(Int, [String], [String], Int)])
  func defaults(megabytes: Int, own: [String], added: [String], reserved: Int) {
    let memory = PoolMemory(
      type: LinodeType(id: "", price: 0, memory: megabytes, disk: 0, cores: 1))
    #expect(
      memory.defaultArguments(for: K3sSettings(["kubelet-arg": .list(own)]), files: []) == added)
    #expect(memory.defaultArguments(for: K3sSettings(), files: ["/a/kubelet.conf.d/b.conf"]) == [])
    #expect(
      memory.reservedMebibytes(by: K3sSettings(["kubelet-arg": .list(own + added)])) == reserved)
  }

  @Test(
    "a pool's argument replaces that of the agents, and only declared arguments change the digest")
  func override() throws {
    var pool = try PoolPlanCase()
    let standard = try #require(PoolPlanCase.creation(in: try pool.makePlan()))
    #expect(standard.userData.displayText.contains(Self.threshold))
    // The digest of helix-infra 0.2, which set no defaults.
    #expect(standard.template.digest == "763d618a309fb04e")
    pool = try PoolPlanCase("agent-config kubelet-arg [kube-reserved=memory=1Gi,v=2]")
    let inherited = try #require(PoolPlanCase.creation(in: try pool.makePlan()))
    pool.cluster.pools[0].kubeletArguments = ["kube-reserved=memory=200Mi"]
    let own = try #require(PoolPlanCase.creation(in: try pool.makePlan()))
    let reservations = own.userData.displayText.matches(of: /kube-reserved=memory=(\w+)/)
    #expect(reservations.map(\.1) == ["200Mi"] && own.userData.displayText.contains("v=2"))
    #expect(own.template.digest != inherited.template.digest)
  }
}
