import TestSupport
import Testing

@testable import HelixLinode

@Suite("Linode's metadata service")
struct MetadataRulesTests {
  @Test(
    "blocks metadata access for pods only, and is idempotent",
    .needsRootOrUserNamespace)
  func blocksPodsOnly() throws {
    let folder = try ScratchFolder()
    let script = try folder.write(MetadataRules.text, to: "close", mode: 0o755)
    // The script only queries the kernel's routes; it sends no packets.
    let result = try unshare(
      [
        "--net", "sh", "-ec",
        """
        ip link set lo up
        ip link add pod0 type veth peer name out0
        ip address add 10.42.9.1/24 dev pod0
        ip link set pod0 up && ip link set out0 up
        ip route add 169.254.0.0/16 dev out0
        ip -6 route add fd00:a9fe::/32 dev out0
        echo 1 >/proc/sys/net/ipv4/ip_forward
        reaches() { ip route get "$@" >/dev/null 2>&1 && echo yes || echo no; }
        reaches 169.254.169.254 from 10.42.9.2 iif pod0
        \(script) && \(script)
        reaches 169.254.169.254 from 10.42.9.2 iif pod0
        reaches 169.254.1.1 from 10.42.9.2 iif pod0
        reaches 169.254.169.254
        reaches fd00:a9fe:a9fe::1
        ip -6 rule | grep -c 'to fd00:a9fe:a9fe::1 blackhole'
        """,
      ])
    #expect(result.output == "yes\nno\nyes\nyes\nyes\n1\n", "\(result.all)")
  }
}
