import HelixModel
import HelixPlan
import HelixSpec

/// A disk snapshot, EBS volume or set of instances that remains at a target after a failback, and is still billed.
package struct RetainedResource: Sendable {
  package let title: String
  /// The creation time of a snapshot, in seconds since 1970.
  package let created: Int?
  package let deleteCommand: String
}

extension RetainedResource {
  init(_ snapshot: DiskSnapshot, region: String) {
    let source: String = snapshot.owner?.description ?? snapshot.volume
    let state = snapshot.isCompleted ? "" : " (\(snapshot.state))"
    self.init(
      title: "disk snapshot of \(source)\(state)", created: snapshot.started,
      deleteCommand:
        "aws ec2 delete-snapshot --region \(region) --snapshot-id \(shellQuoted(snapshot.id))")
  }

  init(retained disk: Disk, region: String) {
    self.init(
      title: "EBS volume of \(disk.owner)", created: nil,
      deleteCommand: "aws ec2 delete-volume --region \(region) --volume-id \(shellQuoted(disk.id))")
  }
}

extension TargetStatus {
  /// Lists the target's disk snapshots and kept disks; a listing that fails is only a warning.
  mutating func addRetainedResources(at home: Site, _ record: ClusterRecord?) async throws {
    guard target.target.isSite else { return }
    let region = target.target.region.value
    do {
      let snapshots = try await home.read(DiskSnapshot.fact(target.template), of: target)
      retainedResources += snapshots.map { RetainedResource($0, region: region) }
    } catch let problem as Diagnostic {
      addListingWarning("disk snapshots", problem)
    }
    do {
      let kept = try await home.platform(of: target.name).keptDisks(by: record)
      retainedResources += kept
    } catch let problem as Diagnostic {
      addListingWarning("kept disks", problem)
    }
  }

  private mutating func addListingWarning(_ subject: String, _ cause: Diagnostic) {
    // Do not repeat a general error, such as missing credentials.
    guard !problems.contains(where: { $0.summary == cause.summary }) else { return }
    let warning = Diagnostic(
      "cannot list the \(subject) of \(target.name)", reason: cause.reason ?? cause.summary,
      remedy: cause.remedy, severity: .warning)
    problems.append(warning)
  }
}
