import Foundation
import TestSupport
import Testing

/// The directories of `Sources`, from the top layer to the bottom one.
private let layers = [
  "CLI", "Clouds", "Application", "Features", "Domain", "Input", "Access", "Syntax", "Engine",
]

/// Maps each module name to the index of its layer in `layers`.
private let layerOfModule: [String: Int] = Dictionary(
  uniqueKeysWithValues: layers.enumerated().flatMap { index, layer in
    entries(of: "Sources/\(layer)").map { ($0, index) }
  })

/// The names of the Swift modules.
///
/// Package.swift declares each module's allowed imports, and the build enforces them.
private let modules = layerOfModule.keys.filter { !$0.hasPrefix("C") }.sorted()

/// Modules without side effects: no async code, clock, randomness, environment, files, processes or network.
private let pureModules: Set<String> = [
  "HelixInventory", "HelixPlaybooks", "HelixAdoption", "HelixAnsible", "HelixCluster", "HelixHost",
  "HelixK3s", "HelixK3sOps",
  "HelixKubernetes", "HelixLinode", "HelixVolumes",
  "HelixManifests", "HelixModel", "HelixOSUpdate", "HelixPackages", "HelixPlan", "HelixPreflight",
  "HelixRE2", "HelixRollout", "HelixSpec",
  "HelixStatus", "HelixTemplates", "HelixUpgradeController", "HelixYAML",
]

/// The modules, types and functions through which code has side effects.
private let sideEffects = [
  "async", "await", "HelixSystem", "Dispatch", "FileManager", "FileHandle", "ProcessInfo", "UUID()",
  "Date()", "Date.now",
  "contentsOfFile", "Data(contentsOf", "random(", "getenv(", "time(nil", "clock_gettime(",
  "localtime_r(", "open(", "fopen(",
  "opendir(", "stat(", "lstat(", "access(", "unlink(", "socket(", "getaddrinfo(", "system(",
  "posix_spawn", "Glibc.",
]

@Suite("source code conventions")
struct HouseRulesTests {
  @Test("no module imports from a higher layer")
  func layering() throws {
    #expect(entries(of: "Sources").sorted() == layers.sorted())
    for (module, layer) in layerOfModule {
      for file in try sources(of: module) {
        for imported in file.lines.prefix(40).compactMap(importedModule) {
          #expect(
            layerOfModule[imported, default: .max] >= layer, "\(file.path) imports \(imported)")
        }
      }
    }
  }

  @Test("below the clouds, only the inventory's types and parsers use a cloud's declarations")
  func cloudsAreDetached() throws {
    let clouds = try #require(layers.firstIndex(of: "Clouds"))
    for (module, layer) in layerOfModule where layer > clouds {
      guard !["HelixInventory", "HelixSpec"].contains(module) else { continue }
      for file in try sources(of: module) {
        for (number, line) in file.code.enumerated() {
          #expect(!line.contains(/Linode[A-Z]|[a-z][.]linode\b/), "\(file.path):\(number + 1)")
        }
      }
    }
  }

  @Test("no module imports more of Foundation than FoundationEssentials")
  func onlyFoundationEssentials() throws {
    for module in modules {
      for file in try sources(of: module) {
        for imported in file.lines.prefix(40).compactMap(importedModule) {
          #expect(
            !imported.hasPrefix("Foundation") || imported == "FoundationEssentials",
            "\(file.path) imports \(imported), which links ICU; use FoundationEssentials or Glibc")
        }
      }
    }
  }

  @Test("libssh2 is confined to HelixSSH and is not part of its API")
  func libssh2IsEncapsulated() throws {
    for module in modules {
      for file in try sources(of: module) {
        for line in file.lines where importedModule(line) == "CLibSSH2" {
          #expect(module == "HelixSSH", "\(file.path)")
          #expect(line.hasPrefix("private import") || line.hasPrefix("internal import"))
        }
      }
    }
  }

  @Test(
    "pure modules have no side effects",
    arguments: pureModules.sorted())
  func pureModulesHaveNoSideEffects(module: String) throws {
    let ports = ["/HelixModel/Protocols/", "/HelixLinode/LinodeAccess.swift"]
    for file in try sources(of: module) where !ports.contains(where: file.path.contains) {
      for (number, line) in file.code.enumerated() {
        for word in sideEffects {
          #expect(
            !hasWord(line, word), "\(file.path):\(number + 1) has \(word), but \(module) is pure")
        }
      }
    }
  }

  /// Checks `for` loops over text and uses of the `Character` type.
  ///
  /// HelixModel redefines `String` methods to work on scalars, but it cannot change these two cases.
  @Test("text is processed by Unicode scalar, not by Character")
  func textUsesUnicodeScalars() throws {
    for module in modules {
      for file in try sources(of: module) {
        for (number, line) in file.code.enumerated() {
          let place = "\(file.path):\(number + 1)"
          // Creating a `Character` from a scalar is allowed.
          let isType = hasWord(line, "Character") && line.contains(/\bCharacter\b(?!\()/)
          #expect(!isType, "\(place): a Character may hold a quotation mark and more")
          guard hasWord(line, "for") else { continue }
          #expect(!loopsOverCharacters(line), "\(place): loop over text.unicodeScalars")
        }
      }
    }
  }

  /// Returns whether a loop's variable is named like a unit of text, although the loop selects no such view.
  private func loopsOverCharacters(_ line: some StringProtocol) -> Bool {
    let loop = /(?i)for .*?\b(\w*(letter|character|scalar)|char|ch|c)\b.*? in (.*)/
    guard let sequence = String(line).firstMatch(of: loop)?.3 else { return false }
    return !sequence.contains(/(?i)scalars|utf8|utf16|bytes/)
  }

  @Test(
    "the check of loops finds text that is iterated by Character",
    arguments: ["scalar", "letter", "nextCharacter", "c", "(index, scalar)"])
  func findsCharacterLoop(variable: String) {
    #expect(loopsOverCharacters("for \(variable) in text {"))
    #expect(!loopsOverCharacters("for \(variable) in text.unicodeScalars {"))
  }

  @Test("no module calls print")
  func noPrintCalls() throws {
    for module in modules {
      for file in try sources(of: module) {
        for (number, line) in file.code.enumerated() {
          #expect(!hasWord(line, "print("), "\(file.path):\(number + 1) prints")
        }
      }
    }
  }

  @Test("no module uses fatalError, preconditionFailure, try! or as!")
  func noTraps() throws {
    for module in modules {
      for file in try sources(of: module) {
        for (number, line) in file.code.enumerated() {
          for word in ["fatalError(", "try!", "as!", "preconditionFailure("] {
            #expect(!line.contains(word), "\(file.path):\(number + 1) has \(word)")
          }
        }
      }
    }
  }

  @Test("every top-level package declaration has a doc comment")
  func packageDeclarationsAreDocumented() throws {
    let starts = [
      "package struct ", "package enum ", "package protocol ", "package actor ",
      "package final class ", "package func ",
    ]
    for module in modules {
      for file in try sources(of: module) {
        for (number, line) in file.lines.enumerated() where starts.contains(where: line.hasPrefix) {
          var above = number - 1
          while above >= 0, file.lines[above].hasPrefix("@") { above -= 1 }
          #expect(
            above >= 0 && file.lines[above].hasPrefix("///"),
            "\(file.path):\(number + 1) has no doc comment")
        }
      }
    }
  }
}

private struct SourceFile {
  let path: String
  let lines: [String]

  /// The lines without their comments.
  var code: [String] {
    lines.map { line in
      guard let mark = line.range(of: "//") else { return line }
      return String(line[..<mark.lowerBound])
    }
  }
}

private let root = repository.path

private func entries(of directory: String) -> [String] {
  let names = (try? FileManager.default.contentsOfDirectory(atPath: "\(root)/\(directory)")) ?? []
  return names.filter { !$0.hasPrefix(".") }
}

private func sources(of module: String) throws -> [SourceFile] {
  let layer = layers[try #require(layerOfModule[module])]
  let folder = "\(root)/Sources/\(layer)/\(module)"
  let names = try FileManager.default.subpathsOfDirectory(atPath: folder)
  return try names.filter { $0.hasSuffix(".swift") }.sorted().map { name in
    let text = try String(contentsOfFile: "\(folder)/\(name)", encoding: .utf8)
    return SourceFile(
      path: "Sources/\(layer)/\(module)/\(name)", lines: text.components(separatedBy: "\n"))
  }
}

private func importedModule(_ line: String) -> String? {
  var words = line.split(separator: " ")
  while let first = words.first,
    ["package", "private", "internal", "public", "@preconcurrency", "@testable"].contains(first)
  {
    words.removeFirst()
  }
  guard words.first == "import", words.count > 1 else { return nil }
  return String(words.last ?? "").split(separator: ".").first.map(String.init)
}

/// Returns whether a line contains a whole word outside string literals.
private func hasWord(_ line: String, _ word: String) -> Bool {
  // Fast path: few lines contain the word at all.
  guard line.contains(word) else { return false }
  let code = line.split(separator: "\"", omittingEmptySubsequences: false).enumerated()
    .filter { $0.offset.isMultiple(of: 2) }.map(\.element).joined(separator: " ")
  guard let range = code.range(of: word) else { return false }
  let after = code[range.upperBound...].first
  let isPrefixOfWord = word.last?.isLetter == true && after?.isLetter == true
  guard let before = code[..<range.lowerBound].last, !isPrefixOfWord else { return !isPrefixOfWord }
  return !(before.isLetter || before.isNumber || before == "_" || before == ".")
}
