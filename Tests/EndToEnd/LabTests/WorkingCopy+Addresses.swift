import TestSupport
import Testing

extension WorkingCopy {
  /// Moves a host from 10.77.0.NN to 10.77.0.1NN until its power is cut, updates the inventory, and returns the address.
  @discardableResult
  func changeAddress(of host: String) throws -> String {
    let number = try #require(Int(host.suffix(1))) + (host.hasPrefix("master") ? 10 : 20)
    let new = "10.77.0.1\(number)"
    let moved = try lab.shell(
      host,
      """
      ip address del 10.77.0.\(number)/24 dev eth0 && ip address add \(new)/24 dev eth0 &&
        ip route replace default via 10.77.0.1 && cut -d ' ' -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub
      """)
    try #require(moved.status == 0, "\(moved.all)")
    // The lab uses static routes instead of flannel. A reinstalled host derives its pod network from the new address.
    for network in ["10.42.\(number).0/24", "10.42.1\(number).0/24"] {
      let routed = try runInLab("ip", ["route", "replace", network, "via", new])
      try #require(routed.status == 0, "\(routed.all)")
    }
    try write(
      "ansible_host: \(new)\nhost_key: \(moved.output)", to: "inventory/host_vars/\(host).yaml")
    return new
  }

  func internalIP(of node: String) throws -> String {
    try kubectl(
      #"get node \#(node) -o jsonpath='{.status.addresses[?(@.type=="InternalIP")].address}'"#)
  }
}
