import HelixModel
package import HelixPlan

/// The state and last result of a server's site check, which detects that the site is no longer active.
package struct InstalledSiteCheck: Sendable, Hashable {
  /// The combined fingerprint of the site check's files, or nil if the check is not installed.
  package var fingerprint: String?
  /// The reason the last check could not read the cluster record.
  package var failure: String?
  /// Whether the host's curl can sign S3 requests.
  package var canSignS3Requests: Bool
  /// The highest generation of the cluster record that the server has seen.
  package var generation: Int?
  /// Whether the installed script is that of an early build of version 0.1, which acts even if the cluster record is missing or outdated.
  package var isOutdated: Bool

  // Before 7.87 curl does not sign the headers that S3 requires (curl's CHANGES, aws_sigv4).
  package static let fact = Fact<InstalledSiteCheck>(
    "k3s-place-check",
    command: """
      if [ -e \(SiteCheckFiles.timer) ]; then
        printf 'fingerprint %s\\n' "$(cat \(SiteCheckFiles.all.joined(separator: " ")) 2>/dev/null | helix_fingerprint)"
        sed -n 's/^unknown /failure /p' \(SiteCheckFiles.resultFile) 2>/dev/null
        grep -qF \(SiteCheckFiles.generation) \(SiteCheckFiles.script) 2>/dev/null || echo outdated
      fi
      sed -n 's/^/generation /p' \(SiteCheckFiles.generation) 2>/dev/null
      helix_curl=$(curl --version 2>/dev/null | sed -n 's/^curl \\([0-9]*\\)[.]\\([0-9]*\\).*/\\1 \\2/p')
      set -- ${helix_curl:-0 0}
      if [ $(($1 * 1000 + $2)) -ge 7087 ]; then echo signs; fi
      """,
    parse: { (answer) throws(Diagnostic) in
      let lines = FactLines(answer.output)
      return InstalledSiteCheck(
        fingerprint: lines["fingerprint"], failure: lines["failure"],
        canSignS3Requests: lines.has("signs"),
        generation: lines.number("generation"), isOutdated: lines.has("outdated"))
    }, summary: { $0.fingerprint.map(abbreviatedHash) ?? "absent" })
}

/// The file paths of the site check, which lets a server detect that its site is no longer active.
package enum SiteCheckFiles {
  package static let script = "\(HostPaths.state)/place-check"
  package static let request = "\(HostPaths.state)/place-request"
  /// The file with the result of the last check: `here`, `moved SITE`, or `unknown REASON`.
  package static let resultFile = "\(HostPaths.state)/place"
  /// The file with the highest cluster record generation that this server has seen.
  package static let generation = "\(HostPaths.state)/place-generation"
  package static let dropIn = "/etc/systemd/system/k3s.service.d/helix-place.conf"
  package static let service = "/etc/systemd/system/helix-place.service"
  package static let timer = "/etc/systemd/system/helix-place.timer"

  static let all = [request, script, dropIn, service, timer]
}
