import HelixFailover
import HelixModel

extension FailoverText {
  /// Lists the AWS resources that are billed at a target, with the commands that delete them.
  func retainedResourceLines(_ retainedResources: [RetainedResource]) -> [String] {
    let hasCommands = retainedResources.contains { $0.deleteCommand != nil }
    var lines: [String] =
      hasCommands ? ["until deleted; each command permanently deletes the data"] : []
    for resource in retainedResources {
      let age: String? = resource.created.map {
        ", \(DurationText(seconds: max(0, now - $0)).oneUnit(upTo: .days)) old"
      }
      lines.append("- \(resource.title)\(age ?? "")")
      if let command = resource.deleteCommand {
        lines.append("  \(style.commands.line(of: command))")
      }
    }
    return lines
  }
}
