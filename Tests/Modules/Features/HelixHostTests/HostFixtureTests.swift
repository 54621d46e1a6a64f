import Foundation
@testable import HelixApp
@testable import HelixHost
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("host resources: fixtures")
struct HostFixtureTests {
  @Test("each fixture produces the plan or error in its golden file", arguments: HostCase.all)
  func recordedPlan(_ fixture: HostCase) throws {
    switch try outcome(of: fixture) {
    case .success(let plan):
      try expectRecording(HostPlanText.of(plan), "plan.txt", not: "refused.txt", of: fixture)
    case .failure(let refusal):
      try expectRecording(
        HostPlanText.of(refusal.all), "refused.txt", not: "plan.txt", of: fixture)
    }
  }

  @Test(
    "fixtures use only the argument names that their module declares",
    arguments: HostCase.all)
  func knownArguments(_ fixture: HostCase) throws {
    let call = try fixture.call()
    let module = try #require(Catalogue.core.specs.module(call.module))
    // A rendered template is passed in the `content` argument.
    let known = Set(module.parameters.map(\.name) + ["content"])
    #expect(Set(call.arguments.keys).isSubset(of: known), "\(call.arguments.keys)")
  }

  @Test(
    "every native resource type has fixtures",
    arguments: NativeModules.resourceTypes.map(HostCase.folderName))
  func everyTypeHasFixtures(kind: String) throws {
    let type = try #require(
      NativeModules.resourceTypes.first { HostCase.folderName(of: $0) == kind })
    let cases = HostCase.cases(of: kind)
    #expect(
      cases.count >= 3,
      "Tests/Modules/Features/HelixHostTests/Fixtures/\(kind) has \(cases.count) cases")
    for fixture in cases {
      #expect(type.module.names.contains(try fixture.call().module), "\(fixture.testDescription)")
    }
  }

  @Test(
    "the scripts that gather facts and apply changes are valid POSIX shell", arguments: HostCase.all
  )
  func scriptsAreShell(_ fixture: HostCase) throws {
    guard let resource = try? NativeModules.resource(for: fixture.call()) else { return }
    let plan = try planResource(resource, fixture.observation(of: resource))
    var scripts = resource.requiredFacts.map {
      renderScript($0.request.batchScript ?? $0.request.program)
    }
    for case .run(let script) in plan.graph.steps.flatMap(\.instructions) { scripts.append(script) }
    for script in scripts {
      #expect(try run(script: script, in: "sh -n").status == 0, "\(script)")
    }
  }

  private func outcome(of fixture: HostCase) throws -> Result<Plan, Diagnostics> {
    let resource: any Resource
    do throws(Diagnostics) {
      resource = try NativeModules.resource(for: fixture.callOrRecordIssue())
    } catch {
      return .failure(error)
    }
    let plan = try planResource(resource, fixture.observation(of: resource))
    let deferrals = plan.changes.compactMap { change -> Diagnostic? in
      if case .deferred(let why) = change.status { why } else { nil }
    }
    return deferrals.isEmpty ? .success(plan) : .failure(Diagnostics(deferrals))
  }

  /// Compares `text` with the golden file `name`, and expects that the file `other` does not exist.
  private func expectRecording(
    _ text: String, _ name: String, not other: String, of fixture: HostCase
  ) throws {
    let file = fixture.folder.appending(path: name)
    let otherFile = fixture.folder.appending(path: other)
    if isRecording { try? FileManager.default.removeItem(at: otherFile) }
    try expectRecorded(text, at: file)
    #expect(!FileManager.default.fileExists(atPath: otherFile.path), "\(other) must not exist")
  }
}

extension HostCase {
  /// Returns the task; if the fixture is unreadable, fails the test and returns a placeholder.
  fileprivate func callOrRecordIssue() -> TaskCall {
    do { return try call() } catch {
      Issue.record(error, "\(testDescription)")
      return TaskCall("nothing", mapping: Mapping())
    }
  }
}
