package import HelixModel
package import HelixSpec

/// The S3 bucket and key prefix configured for k3s snapshot uploads.
package struct SnapshotBucket: Sendable, Hashable {
  package var name: String
  package var folder: String
  /// The host and optional port; nil for AWS itself.
  package var endpoint: String?
  package var region: String?
  package var isInsecure: Bool
  package var skipsVerification: Bool
  /// The access key; empty if k3s gets its credentials from another source.
  package var accessKey: TemplateText
  package var secretKey: TemplateText

  /// Whether cluster.yaml sets both the access key and the secret key.
  package var hasKeys: Bool { !accessKey.parts.isEmpty && !secretKey.parts.isEmpty }

  /// The endpoint, bucket and key prefix, in a form that is the same for all spellings.
  package var location: [String] {
    let isAWS: Bool = endpoint?.hasSuffix(".amazonaws.com") ?? true
    return [isAWS ? "" : endpoint ?? "", name] + folder.split(separator: "/").map { String($0) }
  }

  /// Reads the bucket from the server settings; nil if k3s does not upload snapshots.
  package init?(_ spec: ClusterSpec, _ inventory: Inventory) throws(Diagnostics) {
    self.init(try K3sCluster(spec, inventory: inventory, managed: []).serverSettings)
  }

  package init?(_ settings: K3sSettings) {
    let text = { (key: String) in settings["etcd-s3-\(key)"]?.texts.first }
    guard settings["etcd-s3"]?.texts == ["true"], let name = text("bucket") else { return nil }
    let key = { (key: String) in
      TemplateText(
        joining: (settings["etcd-s3-\(key)"]?.words ?? []).compactMap { word in
          switch word {
          case .text(let text): .literal(text)
          case .secret(let name): .secret(name)
          case .hidden: nil
          }
        })
    }
    self.name = name
    folder = text("folder") ?? ""
    endpoint = text("endpoint")
    region = text("region")
    isInsecure = text("insecure") == "true"
    skipsVerification = text("skip-ssl-verify") == "true"
    accessKey = key("access-key")
    secretKey = key("secret-key")
  }

  package func key(of snapshot: String, in folder: String) -> String {
    (folder.split(separator: "/").map(String.init) + [snapshot]).joined(separator: "/")
  }

  /// The options with which `aws s3api` reaches the bucket.
  package var cliOptions: [String] {
    ["--output", "json", "--bucket", name]
      + (endpoint.map { ["--endpoint-url", "\(isInsecure ? "http" : "https")://\($0)"] } ?? [])
      + (region.map { ["--region", $0] } ?? []) + (skipsVerification ? ["--no-verify-ssl"] : [])
  }

  /// Returns a `curl -K` config for a signed GET request for one object.
  ///
  /// Using a config keeps the S3 keys out of argv. The config includes the hash of the empty body, because S3 requires
  /// that header and curl before 8.1 does not add it.
  package func curlConfig(for key: String, options: [String]) -> TemplateText {
    let region = region ?? "us-east-1"
    let address = endpoint ?? "s3.\(region).amazonaws.com\(region.hasPrefix("cn-") ? ".cn" : "")"
    let path = SecretName.Coding.encodedForURLs.applied(to: key) ?? key
    let head = """
      url = "\(isInsecure ? "http" : "https")://\(address)/\(name)/\(path)"
      aws-sigv4 = "aws:amz:\(region):s3"
      header = "x-amz-content-sha256: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
      \(options.joined(separator: "\n"))
      silent
      show-error
      \(skipsVerification ? "insecure" : "")
      """
    // Use YAML quoting, because curl's config escapes quotes and backslashes in the same way.
    let user: TemplateText = "\(accessKey):\(secretKey)"
    return "\(head)\nuser = \(user.coded(.quotedForYAML) ?? user)\n"
  }
}
