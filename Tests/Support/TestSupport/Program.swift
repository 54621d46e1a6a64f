/// Writes an executable file that can be run immediately.
///
/// A child process writes the file. If this process opened it for writing, another test's child could inherit the
/// descriptor, and running the file would fail with "Text file busy".
package func writeProgram(_ text: String, to path: String, mode: Int = 0o755) throws {
  let script = #"printf %s "$2" >"$0.new" && chmod "$1" "$0.new" && mv "$0.new" "$0""#
  let result = try run("/bin/sh", ["-c", script, path, String(mode, radix: 8), text])
  guard result.status == 0 else { throw WriteError(reason: result.errors) }
}

/// A program could not be written.
private struct WriteError: Error {
  let reason: String
}
