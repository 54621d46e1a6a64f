import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

/// Compares `text` with a scenario's plan.txt, and the plan with its refused.txt and steps.json.
func expectGoldenFiles(of plan: Plan, text: String, in folder: URL) throws {
  try expectRecorded(text, at: folder.appending(path: "plan.txt"))
  let refused = folder.appending(path: "refused.txt")
  if plan.refusals.isEmpty {
    #expect(!FileManager.default.fileExists(atPath: refused.path), "nothing was refused")
  } else {
    try expectRecorded(fixtureText(of: plan.refusals), at: refused)
  }
  let steps = folder.appending(path: "steps.json")
  if FileManager.default.fileExists(atPath: steps.path) {
    try expectRecorded(sortedJSON(plan.graph), at: steps)
  }
}

/// Encodes a value so that equal values have equal text.
func sortedJSON(_ value: some Encodable) throws -> String {
  let encoder = JSONEncoder()
  encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
  return String(decoding: try encoder.encode(value), as: UTF8.self) + "\n"
}
