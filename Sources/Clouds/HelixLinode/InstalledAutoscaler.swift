import HelixCluster
import HelixModel
import HelixPlan

/// The state of `helix-autoscaler` on a server.
struct InstalledAutoscaler: Sendable, Hashable {
  /// The keyed fingerprint of each installed file, by path.
  var files: [String: String]
  var binaryChecksum: String?
  var isActive: Bool
  /// The output of `uname -m`.
  var architecture: String?
  /// The N of glibc 2.N.
  var glibcMinor: Int?
  var lacksLibcurl: Bool

  /// The fact that detects whether the binary or the token file is installed.
  static let presenceFact = fact(files: [AutoscalerService.tokenPath])

  static func fact(files: [String]) -> Fact<InstalledAutoscaler> {
    let binary = AutoscalerService.binary
    return Fact<InstalledAutoscaler>(
      "autoscaler",
      command: """
        \(ScriptLibrary.checksums)
        for helix_file in \(files.joined(separator: " ")); do
          [ ! -f "$helix_file" ] ||
            printf 'file %s %s\\n' "$helix_file" "$(helix_fingerprint <"$helix_file")"
        done
        [ ! -f \(binary) ] || printf 'binary %s\\n' "$(sha256sum <\(binary) | cut -c1-64)"
        ! systemctl is-active --quiet \(AutoscalerService.unit) || echo active
        echo "machine $(uname -m)"
        getconf GNU_LIBC_VERSION 2>/dev/null
        PATH=$PATH:/sbin ldconfig -p 2>/dev/null | grep -qF libcurl.so.4 || echo lacks-libcurl
        echo end
        """,
      parse: { (answer) throws(Diagnostic) in
        let lines = FactLines(answer.output)
        guard lines.has("end") else {
          throw Diagnostic("cannot read the files of helix-autoscaler")
        }
        let pairs = lines.all("file").map(words).filter { $0.count == 2 }
        return InstalledAutoscaler(
          files: Dictionary(pairs.map { ($0[0], $0[1]) }) { first, _ in first },
          binaryChecksum: lines["binary"], isActive: lines.has("active"),
          architecture: lines["machine"],
          glibcMinor: lines["glibc"]?.split(separator: ".").dropFirst().first.flatMap { Int($0) },
          lacksLibcurl: lines.has("lacks-libcurl"))
      },
      summary: { found in
        let files = found.files.sorted { $0.key < $1.key }.map {
          "\($0.key) \(abbreviatedHash($0.value))"
        }
        return
          ([
            found.binaryChecksum.map(abbreviatedHash) ?? "no binary",
            found.isActive ? "active" : "inactive",
          ]
          + files).joined(separator: ", ")
      })
  }
}
