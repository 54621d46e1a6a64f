import HelixModel
package import HelixPlan

/// The expiry time of a certificate on a host.
package struct CertificateExpiry: Sendable, Hashable {
  /// The path relative to k3s's data directory, such as `server/tls/client-admin.crt`.
  package var file: String
  /// The expiry time, in seconds since 1970.
  package var expiresAt: Int

  /// The expiry date, such as `2027-01-31`.
  package var expiryDate: String { String(UTCTimestamp.text(seconds: expiresAt).prefix(10)) }
}

/// The expiry times of k3s's certificates on a host; only certificates are read, never their keys.
package struct CertificateExpiries: Sendable, Hashable {
  /// One entry per file.
  var entries: [CertificateExpiry]
  /// Files that contain no readable certificate.
  var unreadableFiles: [String]
  /// The host's clock, in seconds since 1970.
  package var now: Int?

  /// The certificate that expires first.
  package var earliest: CertificateExpiry? {
    entries.min { ($0.expiresAt, $0.file) < ($1.expiresAt, $1.file) }
  }

  package static let fact = Fact<CertificateExpiries>(
    "certificates", command: command(directories.map { "\($0)/*.crt" }), setup: unitCache,
    parse: parse,
    summary: { $0.earliest.map { "\($0.file) expires first" } ?? "none" })

  /// The fact that reads only a sample of the certificates.
  ///
  /// A sample is enough for planning, because k3s renews all certificates together.
  package static let sampleFact = Fact<CertificateExpiries>(
    "k3s-certificates",
    command: command([
      "server/tls/client-admin.crt", "server/tls/serving-kube-apiserver.crt",
      "agent/client-kubelet.crt",
    ]), setup: unitCache, parse: parse,
    summary: { $0.earliest.map { "expire on \($0.expiryDate)" } ?? "none" })

  private static func command(_ files: [String]) -> Script {
    .certificatesFact(files: files.joined(separator: " "))
  }

  private static let directories = [
    "server/tls", "server/tls/etcd", "server/tls/kube-controller-manager",
    "server/tls/kube-scheduler", "agent",
  ]

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> CertificateExpiries {
    let lines = FactLines(answer.output)
    guard lines.has("asked") else {
      throw Diagnostic(
        "cannot read the certificate expiry dates", reason: "the host's output is incomplete",
        remedy: "check the host's load and disk, then run \(.resume)")
    }
    var expiries = CertificateExpiries(entries: [], unreadableFiles: [])
    for line in lines.all("certificate") {
      let cells = words(of: line)
      guard let file = cells.first else { continue }
      if cells.count > 1,
        let ends = Base64.decode(cells[1]).flatMap(CertificateValidity.init(der:))?.end
      {
        expiries.entries.append(CertificateExpiry(file: file, expiresAt: ends))
      } else {
        expiries.unreadableFiles.append(file)
      }
    }
    expiries.removeObsoleteFiles()
    expiries.now = lines.number("now")
    return expiries
  }

  /// Removes obsolete certificate files, which k3s neither renews nor reads.
  private mutating func removeObsoleteFiles() {
    // These files are unused since v1.29.13, but k3s did not delete them before commit db778faaf.
    // Older versions copy them to agent/, and those copies are still checked.
    let unused = ["server/tls/client-kube-proxy.crt", "server/tls/client-k3s-controller.crt"]
    entries.removeAll { unused.contains($0.file) }
    let names = [
      "server/tls/client-cloud-controller.crt": "server/tls/client-k3s-cloud-controller.crt"
    ]
    for (old, new) in names where entries.contains(where: { $0.file == new }) {
      entries.removeAll { $0.file == old }
    }
  }
}
