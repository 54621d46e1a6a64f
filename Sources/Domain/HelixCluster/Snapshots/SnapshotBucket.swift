package import HelixModel
package import HelixSpec

/// The S3 bucket and key prefix to which k3s uploads snapshots, as its settings declare them.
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

  /// Whether cluster.yaml names both keys.
  package var hasKeys: Bool { !accessKey.parts.isEmpty && !secretKey.parts.isEmpty }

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

  /// Returns a config for `curl -K` that signs a GET of one object with k3s's keys, keeping them out of argv.
  ///
  /// The hash is that of an empty body: S3 requires it, and curl adds it only from 8.1.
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
    // curl's config has the same escape sequences for quotes and backslashes as YAML.
    let user: TemplateText = "\(accessKey):\(secretKey)"
    return "\(head)\nuser = \(user.coded(.quotedForYAML) ?? user)\n"
  }
}
