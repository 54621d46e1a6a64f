import HelixModel
import HelixSpec

/// A readable CloudFormation template that can be edited and deployed without helix-infra.
package struct StackTemplate: Sendable, Hashable {
  package struct Resource: Sendable, Hashable {
    /// The logical ID, which is alphanumeric.
    package var name: String
    /// The resource type, such as `AWS::EC2::VPC`.
    package var type: String
    /// The resource attributes, such as `DeletionPolicy: Retain`.
    var attributes: [String]
    /// The unindented YAML under `Properties`, or an empty string if the resource has no properties.
    var properties: String

    init(_ name: String, _ type: String, _ attributes: String..., properties: String = "") {
      self.name = name
      self.type = type
      self.attributes = attributes
      self.properties = properties
    }
  }

  package var name: String
  package var description: String
  package var resources: [Resource]
  /// The value of the output `Addresses`; nil if the stack has no output.
  package var addresses: String?

  /// Returns a valid stack name: letters, digits and dashes, starting with a letter.
  package static func name(_ cluster: String, _ part: String) -> String {
    let text = "helix-\(cluster)-\(part)"
    return String(text.map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "-" }.prefix(128))
  }

  /// The template in YAML.
  package var text: String {
    """
    AWSTemplateFormatVersion: "2010-09-09"
    Description: \(quoted(description))
    Resources:

    """ + resources.map(text).joined(separator: "\n")
      + (addresses.map { "\nOutputs:\n  Addresses:\n    Value: \($0)\n" } ?? "")
  }

  private func text(of resource: Resource) -> String {
    var lines = ["  \(resource.name):", "    Type: \(resource.type)"]
    lines += resource.attributes.map { "    \($0)" }
    if !resource.properties.isEmpty {
      lines.append("    Properties:")
      lines += resource.properties.split(separator: "\n", omittingEmptySubsequences: false).map {
        $0.isEmpty ? "" : "      \($0)"
      }
    }
    return lines.joined(separator: "\n") + "\n"
  }
}

/// Returns a quoted string that is valid in both YAML and JSON.
package func quoted(_ text: String) -> String {
  SecretName.Coding.quotedForYAML.applied(to: text) ?? "\"\""
}

/// Returns a YAML flow sequence of strings.
func flowList(_ texts: [String]) -> String { "[\(texts.map(quoted).joined(separator: ", "))]" }

/// Generates the stack template for the S3 buckets that helix-infra creates.
///
/// The buckets are retained when the stack is deleted.
struct BucketTemplate {
  let buckets: [String]
  let cluster: String

  var template: StackTemplate {
    let stores = buckets.map { bucket in
      StackTemplate.Resource(
        "Bucket\(AWSSpec.logicalID(of: bucket))", "AWS::S3::Bucket",
        "DeletionPolicy: RetainExceptOnCreate",
        "UpdateReplacePolicy: Retain",
        properties: """
          BucketName: \(quoted(bucket))
          VersioningConfiguration: { Status: Enabled }
          BucketEncryption:
            ServerSideEncryptionConfiguration:
              - ServerSideEncryptionByDefault: { SSEAlgorithm: AES256 }
          PublicAccessBlockConfiguration:
            BlockPublicAcls: true
            BlockPublicPolicy: true
            IgnorePublicAcls: true
            RestrictPublicBuckets: true
          # Nothing expires by its age: k3s and Velero delete what they no longer need themselves.
          LifecycleConfiguration:
            Rules:
              - Status: Enabled
                NoncurrentVersionExpiration: { NoncurrentDays: 7 }
                AbortIncompleteMultipartUpload: { DaysAfterInitiation: 7 }
          """)
    }
    let writer = StackTemplate.Resource(
      "Writer", "AWS::IAM::User",
      properties: """
        # For k3s and Velero at home: aws iam create-access-key --user-name \(writerName)
        UserName: \(writerName)
        Policies:
          - PolicyName: buckets
            PolicyDocument:
        \(Self.policy(on: buckets).indented(by: 6))
        """)
    return StackTemplate(
      name: Self.stackName(cluster),
      description: "The buckets of the cluster \(cluster), which stay when this stack is deleted",
      resources: stores + [writer])
  }

  static func stackName(_ cluster: String) -> String { StackTemplate.name(cluster, "buckets") }

  private var writerName: String { StackTemplate.name(cluster, "backup") }

  /// Returns the IAM policy that k3s and Velero need for their buckets.
  static func policy(on buckets: [String]) -> String {
    let names = { (suffix: String) in
      buckets.map { "        - !Sub \(quoted("arn:${AWS::Partition}:s3:::\($0)\(suffix)"))" }
        .joined(separator: "\n")
    }
    return """
      Version: "2012-10-17"
      Statement:
        - Effect: Allow
          Action: [s3:ListBucket, s3:GetBucketLocation]
          Resource:
      \(names(""))
        - Effect: Allow
          Action:
            [s3:GetObject, s3:PutObject, s3:DeleteObject, s3:AbortMultipartUpload, s3:ListMultipartUploadParts]
          Resource:
      \(names("/*"))
      """
  }
}
