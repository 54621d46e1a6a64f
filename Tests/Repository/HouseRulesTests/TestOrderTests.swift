import Foundation
import TestSupport
import Testing

@Suite("the order of tests")
struct TestOrderTests {
  /// The entries of each list of order.txt, as `MODULE`, `MODULE.SUITE` or `MODULE.SUITE/TEST`.
  private var lists: [String: [String]] = [:]

  init() throws {
    for line in try TestSources.grep("^[^#]", "Support/Runner/order.txt") {
      let row = line.split(separator: " ").map(String.init)
      lists[row[0], default: []] +=
        row.count == 2 ? [row[1]] : row.dropFirst(2).map { "\(row[1]).\($0)" }
    }
  }

  @Test("each list names only existing modules, suites and tests, each once")
  func namesExist() throws {
    let known = try Self.declaredNames()
    for (list, names) in lists {
      let unknown = names.filter { !known.contains($0) }
      #expect(unknown.isEmpty, "in the list \(list)")
      #expect(Set(names).count == names.count, "the list \(list) repeats a name")
    }
  }

  @Test("the table has exactly the lists that the schedule uses")
  func listsAreUsed() throws {
    let used = try TestSources.grep("-o", "in_order [a-z-]+", "Support/Runner/schedule.sh")
    #expect(Set(used) == Set(lists.keys.map { "in_order \($0)" }))
  }

  @Test("a test has the position of its most specific entry, and unlisted tests are last")
  func ranks() throws {
    let scratch = try ScratchFolder()
    let table = try scratch.write("# a\nb N\na M U\na M\na LabTests S/t S\n", to: "order")
    let expected = [
      (5, "N.U"), (2, "M.NewU"), (1, "M.U"), (4, "LabTests.EndToEndTests/S/tt"),
      (3, "LabTests.EndToEndTests/S/t"), (5, "LabTests.EndToEndTests/U/t"),
    ]
    let ranked = try run(
      "awk", ["-v", "list=a", "-f", "Tests/Support/Runner/rank.awk", table, "-"], in: repository,
      input: expected.map { "\($1)\n" }.joined())
    #expect(ranked.output == expected.map { "\($0) \($1)\n" }.joined(), "\(ranked.all)")
  }

  /// Returns all modules and suites, and the functions in the files of each suite.
  private static func declaredNames() throws -> Set<String> {
    let suitesByFile = try TestSources.suitesByFile()
    var names = Set(suitesByFile.flatMap { $0.value + [TestSources.module(of: $0.key)] })
    for line in try TestSources.grep("-ro", "--include=*.swift", #"\bfunc \w+"#) {
      let words = line.split { $0 == ":" || $0 == " " }.map(String.init)
      names.formUnion(suitesByFile[words[0], default: []].map { "\($0)/\(words[2])" })
    }
    return names
  }
}
