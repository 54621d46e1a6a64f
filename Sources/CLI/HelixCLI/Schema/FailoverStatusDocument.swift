import HelixFailover
import HelixInventory
import HelixModel
import HelixSpec
import HelixVolumes

/// The line that `failover status --json` prints for one target.
struct FailoverStatusDocument: Encodable {
  struct BilledResource: Encodable {
    let title: String
    let created: Int?
    let deleteCommand: Remedy?
  }

  let format = "helix-infra/failover-status"
  let version = 1
  let target: String
  let ready: Bool
  let clusterChecked: Bool?
  let billed: [BilledResource]
  let problems: [Diagnostic]

  init(_ status: TargetStatus, volumes: VolumeCoverage?) {
    target = status.target.target.name.value
    ready = status.isConfigured && !status.hasErrors
    clusterChecked = status.target.target.isSite ? volumes != nil : nil
    billed = status.retainedResources.map {
      BilledResource(
        title: $0.title, created: $0.created, deleteCommand: $0.deleteCommand.map { "\($0)" })
    }
    problems = status.problems
  }
}

extension OutputSchemas {
  static let failoverStatus = JSONSchema.object([
    "format": .constant("helix-infra/failover-status"), "version": .exactly(1),
    "target": .string(), "ready": .bool(),
    "clusterChecked?": .bool("whether the volumes and workloads of the active site could be read"),
    "billed": .list(
      of: .object([
        "title": .string(), "created?": .integer("the Unix time of a disk snapshot"),
        "deleteCommand?": .string("a command that permanently deletes the resource"),
      ])),
    "problems": .list(of: diagnostic),
  ]).document(title: "helix-infra failover status, version 1")
}
