import Foundation
import TestSupport
import Testing

@Suite("the groups of long tests")
struct LongGroupsTests {
  /// Matches the uses of Thoroughness.swift, and of the one list that test modules share.
  private static let longMarker =
    #"(^|[ (])\.long\b|isLongRun|\b(sampled|tries)\(|(^ *|, )long: |RealAPI\.versions($|[^[])"#

  /// The words of each line of long-groups.txt: a group, a module and its suites.
  private let rows: [[String]]

  init() throws {
    rows = try TestSources.grep("^[^#]", "Support/Runner/long-groups.txt").map {
      $0.split(separator: " ").map(String.init)
    }
  }

  /// The selections of all groups, as `MODULE` or `MODULE.SUITE`.
  private var selections: [String] {
    rows.flatMap { row in row.count == 2 ? [row[1]] : row.dropFirst(2).map { "\(row[1]).\($0)" } }
  }

  @Test("every lab test, and every test that does more with --long, is in a group")
  func everyLongTestHasGroup() throws {
    let files =
      try TestSources.grep("-rl", "--include=*.swift", "--exclude-dir=LabTests", Self.longMarker)
      + TestSources.grep("-rl", "--include=*.swift", "@Test", "EndToEnd/LabTests")
    let suitesByFile = try TestSources.suitesByFile()
    let selections = Set(selections)
    for file in files where !#filePath.hasSuffix(file) {
      let module = TestSources.module(of: file)
      guard !module.isEmpty, !selections.contains(module) else { continue }
      // Any suite of the module may use a file that has no suite of its own.
      for name in suitesByFile[file] ?? [module] where !selections.contains(name) {
        Issue.record("\(file) has long tests; add \(name) to Tests/Support/Runner/long-groups.txt")
      }
    }
  }

  @Test("the groups name only existing modules and suites, each once")
  func selectionsExist() throws {
    let known = try TestSources.suitesByFile().flatMap {
      $0.value + [TestSources.module(of: $0.key)]
    }
    let unknown = Set(selections).subtracting(known)
    #expect(unknown.isEmpty)
    let repeated = Dictionary(grouping: selections) { $0 }.filter { $0.value.count > 1 }
    #expect(repeated.isEmpty)
  }

  @Test("the workflow's matrix has exactly the groups")
  func matrix() throws {
    let matrix = try TestSources.grep("^ +- ", "../.github/workflows/long-tests.yaml")
      .map { String($0.drop { !$0.isLetter }) }
    #expect(matrix.sorted() == Set(rows.map { $0[0] }).sorted())
  }

  @Test(
    "a group selects its suites, and those of its modules that no other group names",
    arguments: [("a", "M.S\nM.NewU\n"), ("b", "M.U\nLabTests.EndToEndTests/U/t\n")])
  func selection(group: String, expected: String) throws {
    let scratch = try ScratchFolder()
    let groups = try scratch.write("a M\nb M T U\nb LabTests U\n# M\n", to: "groups")
    let selected = try run(
      "awk", ["-v", "group=\(group)", "-f", "Tests/Support/Runner/select-group.awk", groups, "-"],
      in: repository,
      input: "M.S\nM.NewU\nM.U\nN.U\nLabTests.EndToEndTests/U/t\nLabTests.EndToEndTests/S/t\n")
    #expect(selected.output == expected, "\(selected.all)")
  }
}
