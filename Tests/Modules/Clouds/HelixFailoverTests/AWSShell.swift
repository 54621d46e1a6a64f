@testable import HelixFailover
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport

/// A test shell that provides an `aws` command for reading facts.
protocol AWSShell {
  func shell(_ script: String) throws -> ProcessResult
}

extension AWSShell {
  func answer(_ request: FactRequest) throws -> FactAnswer {
    let result = try shell(request.command)
    return FactAnswer(status: Int(result.status), output: result.output)
  }

  func compare(_ resource: some Resource) throws -> ComparisonOutcome {
    let answers = try resource.requiredFacts.map { ($0.request.id, try answer($0.request)) }
    let hosts: [HostName: Observation.HostAnswers] = [
      .aws: .answered(Dictionary(uniqueKeysWithValues: answers))
    ]
    var facts = FactReader(
      observation: Observation(hosts: hosts), fingerprints: PlainFingerprints())
    return try resource.compare(&facts)
  }
}
