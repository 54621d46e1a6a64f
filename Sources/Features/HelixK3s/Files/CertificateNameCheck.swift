import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// Checks whether a running server's certificate is valid for its inventory address.
struct CertificateNameCheck {
  private let node: K3sNode
  private let address: String

  /// Returns nil for an agent, or for a single server behind an endpoint, because no client uses their addresses.
  init?(_ node: K3sNode) {
    guard let address = node.tlsSANAddress,
      node.cluster.servers.count > 1 || node.cluster.endpoint == nil
    else { return nil }
    self.node = node
    self.address = address
  }

  /// A fact that reports whether the certificate is valid for the address.
  ///
  /// The value is false if verification fails (curl status 51 or 60) or no suitable curl is installed. The request goes
  /// to the address that k3s listens on, because a host behind NAT may not reach its public address. `helix_request` is
  /// not used, because it skips certificate verification for GET requests.
  private var validityFact: Fact<Bool> {
    Fact<Bool>(
      "k3s-certificate-name",
      command: """
        \(ScriptLibrary.localServer)
        helix_find_server
        curl -s -o /dev/null --noproxy '*' -m 4 --cacert \(node.dataDirectory.serverCA) \\
          --connect-to "::${helix_url#https://}" \\
          \(shellQuoted("\(node.cluster.url(node.member))/cacerts")) 2>/dev/null
        case $? in 2 | 51 | 60 | 127) echo invalid ;; *) echo valid ;; esac
        """,
      parse: { !FactLines($0.output).has("invalid") }, summary: { $0 ? "valid" : "invalid" })
  }

  var query: FactQuery { FactQuery(validityFact, on: node.host) }

  /// Returns a warning if the certificate lacks the address and the `tls-san` fix is postponed until the next restart.
  func warning(_ settings: NodeSettings, _ facts: inout FactReader) throws(Diagnostic)
    -> Diagnostic?
  {
    let isListed = { [address] (corrections: Corrections) in
      settings.settings(corrections)["tls-san"]?.items.contains(address) == true
    }
    return isListed(.written) && !isListed(.postponed) ? try warning(&facts) : nil
  }

  /// Returns a warning if the certificate lacks the address.
  func warning(_ facts: inout FactReader) throws(Diagnostic) -> Diagnostic? {
    guard try !facts.read(validityFact, on: node.host) else { return nil }
    return Diagnostic(
      "the certificate of \(node.host) does not include \(address)",
      reason: "kubectl and joining servers cannot connect to that address; helix-infra adds it"
        + " to tls-san the next time it restarts k3s on this host",
      remedy: "to restart k3s now, run: \(.restart(node.host))",
      at: node.place, severity: .warning)
  }
}
