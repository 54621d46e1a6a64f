import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite("persistent query shell")
struct PersistentShellScriptTests {
  /// Runs the query loop locally, and returns its stdout and stderr.
  private func runLoop(_ queries: [UInt8]) throws -> (output: String, errors: String) {
    let folder = try ScratchFolder()
    try folder.write(PersistentShellScript.loop, to: "loop")
    try folder.write(String(decoding: queries, as: UTF8.self), to: "questions")
    try runLocally(
      "/bin/sh", "-c",
      "sh -c \"$(cat \(folder.file("loop")))\" <\(folder.file("questions"))"
        + " >\(folder.file("out")) 2>\(folder.file("err"))")
    return (folder.text(of: "out"), folder.text(of: "err"))
  }

  @Test("isolates queries and reports each exit status")
  func isolatesQueries() throws {
    let queries = [
      ("echo one; echo two >&2", ""), ("exit 3", ""), ("(((", ""), ("cat; echo", "in put"),
      ("head -c 1", "xyz\nrest that nobody reads\n"), ("read -r a; echo \"$a\"", "line\n"),
      ("cd /; set -eu; PATH=", ""), ("printf 'a\n\nb'", ""),
      ("sh -s", "helix_secret=1; exit 4\nnot reached"), ("echo \"$helix_secret$#\"", ""),
      ("kill -9 $$ 2>/dev/null & wait", ""),
    ]
    let bytes = queries.dropLast().enumerated().flatMap { number, query in
      PersistentShellScript.bytes(
        of: ShellQuery(query.0, input: Array(query.1.utf8)), mark: "m\(number)")
    }
    let (output, errors) = try runLoop(bytes)
    let syntaxStatus = try runLocally(
      "/bin/sh", "-c", "sh -c '(eval \"(((\")' 2>/dev/null; echo $?")
    #expect(
      output
        == "one\n\nm0 0\n\nm1 3\n\nm2 \(syntaxStatus.prefix { $0 != "\n" })\nin put\n\nm3 0\nx\nm4 0\n"
        + "line\n\nm5 0\n\nm6 0\na\n\nb\nm7 0\n\nm8 4\n0\n\nm9 0\n")
    #expect(errors.hasPrefix("two\n\nm0\n\nm1\n"))
  }

  @Test(
    "reports an error when the login shell's startup file consumes stdin", arguments: [true, false])
  func consumedInput(isConsumed: Bool) throws {
    let query = ShellQuery("sh -s", input: Array("echo answer".utf8))
    let arguments = PersistentShellScript.arguments(for: query, mark: "m")
    let folder = try ScratchFolder()
    try folder.write(PersistentShellScript.loop, to: "loop")
    try folder.write(
      String(decoding: PersistentShellScript.initialInput(of: query, mark: "m"), as: UTF8.self),
      to: "in")
    let words = arguments.map(shellQuoted).joined(separator: " ")
    let printed = try runLocally(
      "/bin/sh", "-c",
      "{ \(isConsumed ? "read -r x;" : "") sh -c \"$(cat \(folder.file("loop")))\" helix \(words); "
        + "echo \"status $?\"; } <\(folder.file("in")) 2>&1")
    #expect(printed.contains("answer\n\nm 0\n") == !isConsumed)
    #expect(printed.hasSuffix("status \(isConsumed ? 97 : 0)\n") || !isConsumed)
    #expect(printed.contains("reads standard input") == isConsumed)
  }

  @Test("runs multiline scripts of any length", arguments: [1, 511, 512, 513, 5000, 100_000])
  func scriptLengths(count: Int) throws {
    let text = "printf %s '" + String(repeating: "ab\n c\\", count: count / 6 + 1) + "'"
    let bytes =
      PersistentShellScript.bytes(of: ShellQuery(text), mark: "m")
      + PersistentShellScript.bytes(of: ShellQuery("printf done"), mark: "n")
    let (output, _) = try runLoop(bytes)
    #expect(output == text.dropFirst(11).dropLast() + "\nm 0\ndone\nn 0\n")
  }

  @Test(
    "finds the end marker of a query's output regardless of chunk boundaries", arguments: 1...12)
  func chunkedEndMarker(size: Int) {
    let stream = Array("\nhelix-\nhelix-x\n\n\nhelix-mark 17\n".utf8)
    var reader = QueryOutputReader(mark: "helix-mark", limit: 1000)
    for start in stride(from: 0, to: stream.count, by: size) {
      #expect(reader.trailer == nil)
      stream[start..<min(stream.count, start + size)].withUnsafeBytes { reader.take($0) }
    }
    #expect(reader.trailer == "17")
    #expect(reader.collector.text == "\nhelix-\nhelix-x\n\n")
  }

  @Test("does not rescan query output when no newline follows the end marker")
  func unterminatedMarker() {
    var reader = QueryOutputReader(mark: "m", limit: 100)
    Array("\nm ".utf8).withUnsafeBytes { reader.take($0) }
    var rescanned = 0
    for _ in 0..<100 {
      rescanned += reader.bufferedBytes.count
      [UInt8](repeating: 0, count: 1024).withUnsafeBytes { reader.take($0) }
    }
    #expect(rescanned < 1024 && reader.trailer == "")
  }

  @Test("truncates query output at the limit")
  func truncatesOutput() {
    var reader = QueryOutputReader(mark: "m", limit: 100)
    let block = [UInt8](repeating: 10, count: 64 * 1024)
    for _ in 0..<100 { block.withUnsafeBytes { reader.take($0) } }
    Array("\nm 0\n".utf8).withUnsafeBytes { reader.take($0) }
    #expect(reader.collector.text.utf8.count == 100)
    #expect(reader.collector.isTruncated)
    #expect(reader.trailer == "0")
  }
}
