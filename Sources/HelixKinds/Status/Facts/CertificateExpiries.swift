import HelixModel
import HelixPlan

/// When a certificate on a host ends.
struct CertificateExpiry: Sendable, Hashable {
  /// Below k3s's data folder: `server/tls/client-admin.crt`.
  var file: String
  /// Seconds since 1970.
  var ends: Int

  /// `2027-01-31`.
  var day: String {
    let date = CalendarDate(daysSince1970: ends / 86_400)
    return [date.year, date.month, date.day].map { String($0).zeroPadded(to: 2) }
      .joined(separator: "-")
  }
}

/// When the certificates that k3s made on a host end; certificates are no secrets, keys stay.
struct CertificateExpiries: Sendable, Hashable {
  /// By file.
  var ends: [CertificateExpiry]
  /// Files that hold no certificate that can be read.
  var unreadable: [String]
  /// The host's clock, in seconds since 1970.
  var now: Int?

  /// The one that expires first.
  var first: CertificateExpiry? { ends.min { ($0.ends, $0.file) < ($1.ends, $1.file) } }

  static let fact = Fact<CertificateExpiries>(
    "certificates", command: command(places.map { "\($0)/*.crt" }), parse: parse,
    summary: { $0.first.map { "\($0.file) ends first" } ?? "none" })

  /// Some that k3s makes and renews with all others: a plan need not carry the rest of them.
  static let renewed = Fact<CertificateExpiries>(
    "k3s-certificates",
    command: command([
      "server/tls/client-admin.crt", "server/tls/serving-kube-apiserver.crt",
      "agent/client-kubelet.crt",
    ]), parse: parse,
    summary: { $0.first.map { "end on \($0.day)" } ?? "none" })

  // The first certificate of a file is its own, those behind it are the ones that vouch for it. They
  // travel as they are: openssl is not on every host, and one awk reads all files.
  private static func command(_ files: [String]) -> String {
    """
    set --
    for helix_file in \(files.map { "\(K3sPaths.data)/\($0)" }.joined(separator: " ")); do
      [ ! -f "$helix_file" ] || set -- "$@" "$helix_file"
    done
    [ $# -eq 0 ] || awk '
      FNR == 1 {
        if (NR > 1) print ""
        printf "certificate %s ", FILENAME; taken = inside = 0
      }
      /-BEGIN CERT/ { inside = !taken; taken = 1; next }
      /-END CERT/ { inside = 0; next }
      inside { sub(/\\r$/, ""); printf "%s", $0 }
      END { if (NR) print "" }' "$@"
    date '+now %s'
    echo asked
    """
  }

  private static let places = [
    "server/tls", "server/tls/etcd", "server/tls/kube-controller-manager",
    "server/tls/kube-scheduler", "agent",
  ]

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> CertificateExpiries {
    let lines = FactLines(answer.output)
    guard lines.has("asked") else {
      throw Diagnostic(
        "the host did not report when its certificates expire", reason: "incomplete answer")
    }
    var read = CertificateExpiries(ends: [], unreadable: [])
    for line in lines.all("certificate") {
      let cells = words(of: line)
      guard let path = cells.first else { continue }
      let file =
        path.hasPrefix(K3sPaths.data + "/") ? path.dropFirst(K3sPaths.data.count + 1) : path[...]
      if cells.count > 1, let ends = Base64.decode(cells[1]).flatMap(X509.notAfter) {
        read.ends.append(CertificateExpiry(file: String(file), ends: ends))
      } else {
        read.unreadable.append(String(file))
      }
    }
    read.dropLeftovers()
    read.now = lines.number("now")
    return read
  }

  /// Files under names that k3s has given up are renewed by nobody, and nobody reads them.
  private mutating func dropLeftovers() {
    // Unused from v1.29.13 on, and deleted only since k3s commit db778faaf. Older versions copy them to
    // agent/, which is checked.
    let unused = ["server/tls/client-kube-proxy.crt", "server/tls/client-k3s-controller.crt"]
    ends.removeAll { unused.contains($0.file) }
    let names = [
      "server/tls/client-cloud-controller.crt": "server/tls/client-k3s-cloud-controller.crt"
    ]
    for (old, new) in names where ends.contains(where: { $0.file == new }) {
      ends.removeAll { $0.file == old }
    }
  }
}

/// As much of X.509 as it takes to learn when a certificate ends.
enum X509 {
  /// The end of a certificate in DER, in seconds since 1970; nil when it is none.
  static func notAfter(_ der: [UInt8]) -> Int? {
    var outer = DERReader(der[...])
    guard var certificate = outer.enter(0x30), var body = certificate.enter(0x30) else {
      return nil
    }
    _ = body.enter(0xA0)  // the version, which the oldest do not have
    // Serial number, algorithm and issuer stand before the two times.
    guard body.enter(0x02) != nil, body.enter(0x30) != nil, body.enter(0x30) != nil,
      var validity = body.enter(0x30), validity.time() != nil
    else { return nil }
    return validity.time()
  }
}

/// Walks through values in DER.
private struct DERReader {
  private var rest: ArraySlice<UInt8>

  init(_ bytes: ArraySlice<UInt8>) { rest = bytes }

  /// What is inside of the next value if it has the tag; goes on behind it.
  mutating func enter(_ tag: UInt8) -> DERReader? {
    guard rest.first == tag else { return nil }
    var after = rest.dropFirst()
    guard let first = after.popFirst() else { return nil }
    var length = Int(first)
    if first >= 0x80 {
      let count = Int(first & 0x7F)
      guard (1...3).contains(count), after.count >= count else { return nil }
      length = after.prefix(count).reduce(0) { $0 << 8 | Int($1) }
      after = after.dropFirst(count)
    }
    guard after.count >= length else { return nil }
    rest = after.dropFirst(length)
    return DERReader(after.prefix(length))
  }

  /// The next value as a time, in seconds since 1970.
  mutating func time() -> Int? {
    if let short = enter(0x17) { return short.seconds(yearDigits: 2) }
    return enter(0x18)?.seconds(yearDigits: 4)
  }

  /// `YYMMDDhhmmssZ` or `YYYYMMDDhhmmssZ`.
  private func seconds(yearDigits: Int) -> Int? {
    let digits: [Int] = rest.dropLast().map { Int($0) - 0x30 }
    guard rest.last == UInt8(ascii: "Z"), digits.count == yearDigits + 10,
      digits.allSatisfy({ (0...9).contains($0) })
    else { return nil }
    var year = digits.prefix(yearDigits).reduce(0) { $0 * 10 + $1 }
    if yearDigits == 2 { year += year < 50 ? 2000 : 1900 }
    let pairs = stride(from: yearDigits, to: digits.count, by: 2).map {
      digits[$0] * 10 + digits[$0 + 1]
    }
    let days = CalendarDate(year: year, month: pairs[0], day: pairs[1]).daysSince1970
    let minutes: Int = pairs[2] * 60 + pairs[3]
    return days * 86_400 + minutes * 60 + pairs[4]
  }
}
