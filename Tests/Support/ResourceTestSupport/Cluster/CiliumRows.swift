/// Returns the output of `helix_list_cilium` for an installation that sets only these values.
func ciliumRows(
  routingMode: String = "tunnel", apiHost: String = "", devices: String = "", mtu: String = ""
) -> String {
  var config = [String](repeating: "", count: 19)
  config[0] = routingMode
  config[10] = devices
  config[18] = mtu
  return """
    cilium-config:ConfigMap\tkube-system\tcilium-config\t\(config.joined(separator: "\t"))
    cilium-agent:DaemonSet\tkube-system\tcilium\t\(apiHost)

    """
}
