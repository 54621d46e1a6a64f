import ArgumentParser
import FoundationEssentials
import Glibc
import HelixApp
import HelixModel
import HelixSOPS
import HelixSecrets
import HelixSystem

/// Sets a value in an encrypted file.
struct SetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "set", abstract: "Set a value in an encrypted file.",
    discussion: """
      Reads the value from stdin, because other users of this machine can see command-line \
      arguments. The value is stored as a string, without its trailing newline. Use --json to \
      store a number, Boolean or null. All other values keep their ciphertext. If a YAML file does \
      not exist, it is created with the matching rule in .sops.yaml.

      Examples:
        helix-infra secrets set secrets/db.sops.yaml '["db"]["password"]'
        helix-infra secrets set secrets/db.sops.yaml '["db"]["port"]' --json
      """)

  @Argument(help: "Encrypted file to update.", completion: .file())
  var file: String

  @Argument(help: "Path of the value, such as '[\"db\"][\"password\"]'.")
  var path: String

  @Flag(help: "Parse the value as JSON: a quoted string, a number, true, false or null.")
  var json = false

  @OptionGroup var format: FormatOptions
  @OptionGroup var inventory: LongInventoryOptions
  @OptionGroup var common: CommonOptions

  func validate() throws {
    guard [PathStep](sopsPath: path) != nil else {
      throw ValidationError("invalid path; use the form '[\"key\"][0]'")
    }
  }

  func run() async throws {
    try await Console.forSecrets(common).withSecretsContext(inventory.path) { console, context in
      let steps = [PathStep](sopsPath: path) ?? []
      if try !AtomicFile.exists(file), format.inputType ?? .yaml == .yaml {
        try context.create(file, yaml: newDocument(steps))
        return console.note("created \(file)\n")
      }
      let file = try AtomicFile.readArgument(file)
      let document = try context.decryptor.open(file, format: format.format(of: file.path))
      let value = try value(of: Data(LocalFile.read(STDIN_FILENO)))
      if !json, case .text([]) = value, (try? document.extracted(steps))?.isEmpty == false {
        throw Failure(.invalidInput, emptyInputError)
      }
      var random = SystemRandomNumberGenerator()
      let changed = try document.setting(steps, to: value, tools: context.tools, random: &random)
      if let changed { try file.replace(with: changed) }
    }
  }

  private var emptyInputError: Diagnostic {
    Diagnostic(
      "stdin is empty, so the value of \(path) in \(file) would be erased",
      reason: "the command that provides the value may have failed",
      remedy: "provide the value; to store an empty string, pass \"\" on stdin with --json")
  }

  /// Returns a new YAML document containing only the value from stdin, at the given key path.
  private func newDocument(_ steps: [PathStep]) throws -> String {
    let keys = try steps.enumerated().map { depth, step in
      guard case .key(let key) = step else {
        throw Failure(
          .invalidInput,
          Diagnostic(
            "file \"\(file)\" does not exist, so it has no list to change",
            remedy: "correct the path of the file, or use a path of keys only"))
      }
      return String(repeating: "  ", count: depth) + yamlText(key) + ":"
    }
    let input = try Data(LocalFile.read(STDIN_FILENO))
    var scalar = singleSpaced(String(decoding: input, as: UTF8.self))
    if case .text(let bytes) = try value(of: input) {
      scalar = yamlText(String(decoding: bytes, as: UTF8.self))
    }
    return keys.joined(separator: "\n") + " \(scalar)\n"
  }

  private func value(of input: Data) throws -> SOPSValue {
    var bytes = Array(input)
    if bytes.last == UInt8(ascii: "\n") { bytes.removeLast() }
    guard json else {
      guard String(validating: bytes, as: UTF8.self) != nil else {
        throw Failure(
          .invalidInput,
          Diagnostic("the value is not UTF-8 text", remedy: "encode it in base64 first"))
      }
      return .text(bytes)
    }
    guard let value = SOPSValue(json: bytes) else {
      if (try? JSONDecoder().decode(JSONContainer.self, from: input)) != nil {
        throw Failure(
          .invalidInput,
          Diagnostic(
            "the value must be a scalar, but stdin contains a JSON object or array",
            remedy:
              "set each value separately, or run: \(.edit(file))"))
      }
      throw Failure(
        .invalidInput,
        Diagnostic(
          "stdin is not a JSON value",
          remedy: "put strings in double quotes, or remove --json to store the input as a string"))
    }
    return value
  }
}

/// Any JSON object or array.
private struct JSONContainer: Decodable {
  private enum Key: CodingKey {}

  init(from decoder: any Decoder) throws {
    if (try? decoder.unkeyedContainer()) == nil { _ = try decoder.container(keyedBy: Key.self) }
  }
}

extension SOPSValue {
  /// Parses a JSON scalar; returns nil for any other input.
  fileprivate init?(json bytes: [UInt8]) {
    let text = String(decoding: bytes, as: UTF8.self).trimming(while: \.isHorizontalSpacing)
    switch text {
    case "null": self = .null
    case "true": self = .boolean(true)
    case "false": self = .boolean(false)
    case _ where text.hasPrefix("\""):
      guard let string = try? JSONDecoder().decode(String.self, from: Data(text.utf8)) else {
        return nil
      }
      self = .text(Array(string.utf8))
    default:
      guard (try? JSONDecoder().decode(Double.self, from: Data(text.utf8))) != nil else {
        return nil
      }
      if let number = Int64(text) {
        self = .integer(number)
      } else if let number = Double(text), number.isFinite {
        self = .number(number)
      } else {
        return nil
      }
    }
  }
}
