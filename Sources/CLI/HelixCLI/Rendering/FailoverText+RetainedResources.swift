import HelixFailover
import HelixModel

extension FailoverText {
  /// Lists the AWS resources that remain at a target after failbacks, each with the command that deletes it.
  func retainedResourceLines(_ retainedResources: [RetainedResource]) -> [String] {
    guard !retainedResources.isEmpty else { return [] }
    var lines = ["billed until deleted; each command permanently deletes the data"]
    for resource in retainedResources {
      let age: String? = resource.created.map {
        ", \(DurationText(seconds: max(0, now - $0)).oneUnit(upTo: .days)) old"
      }
      lines.append("- \(resource.title)\(age ?? "")")
      lines.append("  \(resource.deleteCommand)")
    }
    return lines
  }
}
