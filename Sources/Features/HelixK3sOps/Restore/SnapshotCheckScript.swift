import HelixCluster
import HelixModel
import HelixPlan

/// The check of a snapshot on a server, which a restore and a failover run before they stop anything.
struct SnapshotCheckScript {
  /// The download of a snapshot from S3.
  struct Download {
    /// The cases in which a failed download fails the check; in the others, it causes a warning.
    enum Failure: String {
      case always, never
      case ifMissing = "if-missing"
    }

    let url: String
    let request: TemplateText
    let fails: Failure

    init(_ name: String, in folder: String, of bucket: SnapshotBucket, fails: Failure) {
      let key = (folder.split(separator: "/").map(String.init) + [name]).joined(separator: "/")
      url = "s3://\(bucket.name)/\(key)"
      request = bucket.curlConfig(
        for: key,
        options: ["fail", "connect-timeout = 30", "retry = 3", #"write-out = "%{http_code}""#])
      self.fails = fails
    }
  }

  /// The response to data that a k3s version newer than the installed one has written.
  enum NewerVersion: String { case refuse, warn, allow }

  let token: SecretName
  /// The path of the snapshot on the server, or its name if it is downloaded.
  let path: String
  var download: Download?
  var keepsDownload = false
  let newerVersion: NewerVersion
  /// Whether to refuse encrypted Secrets on a server without encryption; for data from another installation.
  var checksEncryption = false

  func instruction(titled title: String) -> Instruction {
    let script = renderScript(
      PackageResources.snapshot_check_sh,
      [
        "snapshot": path, "url": download?.url ?? "", "keeps_download": keepsDownload,
        "download_fails": (download?.fails ?? .always).rawValue,
        "newer_version": newerVersion.rawValue, "secret_name": token.rawValue,
        "checks_encryption": checksEncryption,
        "is_sqlite": path.hasSuffix(SQLiteServer.snapshotSuffix), "note_prefix": Command.notePrefix,
      ], using: [.tokenKey, .hostSettings, .k3sEnvironment])
    let request: TemplateText = download?.request ?? ""
    return .feed(
      StdinScript(title, script: script, input: "\(secret: token.coded(.trimmed))\n\(request)"))
  }
}
