internal import FoundationEssentials
internal import Glibc
internal import HelixHTTP
internal import HelixModel

/// The diagnostics for downloading release files.
enum ArtifactDiagnostics {
  static func cannotWrite(_ path: String, code: Int32) -> Diagnostic {
    Diagnostic(
      "cannot write \(path) in the artifact cache",
      reason: String(cString: strerror(code)),
      remedy: "free disk space, make the cache writable, or set XDG_CACHE_HOME to another directory"
    )
  }

  static func lockTimedOut(_ path: String, for limit: Duration) -> Diagnostic {
    Diagnostic(
      "timed out after \(limit.components.seconds) s waiting for another run to download"
        + " the same file",
      reason: "that run holds the lock \(path)",
      remedy: "wait for that run or stop it, then run \(.resume)")
  }

  static func checksumMismatch(
    _ artifact: ArtifactReference, from source: RemoteFile, expected: String, got: String?,
    list: String
  ) -> Diagnostic {
    Diagnostic(
      "checksum mismatch for \(artifact.file) of release \(artifact.release)",
      reason:
        "expected sha256 \(expected), got \(got ?? "an unreadable file") from \(source.displayURL)",
      remedy: "use another mirror; if this one was rebuilt on purpose, delete the cached"
        + " checksum list \(shellQuoted(list)) and run \(.resume)")
  }

  static func missingChecksum(
    _ artifact: ArtifactReference, in shown: String, files: [String]
  ) -> Diagnostic {
    Diagnostic(
      "release \(artifact.release) has no file \"\(artifact.file)\"",
      reason: "the file is not listed in \(shown)",
      remedy: suggestion(for: artifact.file, among: files))
  }

  static func malformedChecksumList(_ shown: String, line: Int) -> Diagnostic {
    Diagnostic(
      "\(shown) is not a valid checksum list",
      reason: "line \(line) does not have the form \"<sha256>  <file>\"",
      remedy:
        "check whether the file is truncated or is a proxy's error page, then run \(.resume)"
    )
  }

  static func missingFile(_ path: String, release: String) -> Diagnostic {
    Diagnostic(
      "\(path) does not exist",
      reason: "the artifacts directory must have the layout <release>/<file>",
      remedy: "download the file and its checksum list from the \(release) release page into"
        + " that directory")
  }

  static func localChecksumMismatch(_ path: String, expected: String, got: String) -> Diagnostic {
    Diagnostic(
      "checksum mismatch for \(path)",
      reason: "expected sha256 \(expected), got \(got)",
      remedy: "copy the file and its checksum list from the same release again")
  }

  static func invalidName(_ name: String) -> Diagnostic {
    Diagnostic(
      "invalid release or file name \"\(name)\"",
      reason:
        "the name must not be empty, start with \".\", or contain \"/\" or control characters",
      remedy: "use the name shown on the release page")
  }
}

extension ArtifactDiagnostics {
  /// The message for a failed request.
  static func transferFailed(
    _ failure: TransferFailure, of file: String, from source: RemoteFile, into path: String
  ) -> Diagnostic {
    switch failure {
    case .status(let code): httpError(code, file, source)
    case .staleRange:
      Diagnostic(
        "\(source.displayURL) returned a different range than requested",
        remedy: "use another mirror, or \(airgapRemedy)")
    case .connectionFailed(let error): connectionError(error, file, source)
    case .badCAFile(let file):
      Diagnostic(
        "cannot read CA certificates from \(file.path)",
        reason: "\(file.variable) names that file, and \(source.displayURL) must be verified",
        remedy: "set \(file.variable) to a readable PEM file, or unset it")
    case .cannotWrite(let code): cannotWrite(path, code: code)
    case .tooLarge(let limit):
      Diagnostic(
        "\(source.displayURL) is larger than \(limit) bytes",
        reason: "that is too large for \(file)", remedy: "check the mirror URL")
    }
  }

  private static let airgapRemedy: Remedy =
    "download the file elsewhere and set artifacts: { folder: DIR } in cluster.yaml"

  private static func httpError(_ code: Int, _ file: String, _ source: RemoteFile) -> Diagnostic {
    let summary = "cannot download \(source.displayURL): the server returned HTTP \(code)"
    return switch code {
    case 404, 410:
      Diagnostic(
        "\(source.displayURL) does not exist", reason: "the server returned HTTP \(code)",
        remedy: "check the version and the mirror URL; or \(airgapRemedy)")
    case 401, 403, 407:
      Diagnostic(
        summary, reason: "the server requires authentication, or a proxy denies access",
        remedy: "check the mirror URL and HTTPS_PROXY; or \(airgapRemedy)")
    case 300..<400:
      Diagnostic(
        summary, reason: "the server redirects to an unencrypted URL, or in a loop",
        remedy: "use a mirror that serves the file directly; or \(airgapRemedy)")
    default:
      Diagnostic(
        summary, reason: "the mirror could not serve the request",
        remedy: "retry later, use another mirror, or \(airgapRemedy)")
    }
  }

  private static func connectionError(
    _ error: HTTPFailure, _ file: String, _ source: RemoteFile
  ) -> Diagnostic {
    let remedy: Remedy =
      switch error {
      case .cannotFindHost: "check the mirror URL and this machine's DNS"
      case .cannotConnect: "check the mirror's port, firewalls and HTTPS_PROXY"
      case .timedOut, .connectionLost: "to resume the download, run \(.resume)"
      case .untrustedCertificate:
        "set SSL_CERT_FILE to a PEM file with the CA of the mirror or proxy, or install"
          + " ca-certificates; also check the clock and the mirror's host name"
      default:
        "to resume the download, run \(.resume); or check the mirror's certificate, proxies and"
          + " firewalls"
      }
    return Diagnostic(
      "cannot download \(source.displayURL)", reason: error.reason,
      remedy: "\(remedy); or \(airgapRemedy)")
  }
}
