/// Simulates a user who answers one prompt in a terminal.
package enum ExpectScript {
  /// Returns python3 arguments that run a command in a pseudo-terminal, and type one answer at each prompt.
  ///
  /// The script prints the terminal output and the exit status. If the command has printed the word `echoed` and
  /// terminal echo is still off, the script first prints `mute`.
  package static func arguments(
    typing answers: String..., at prompt: String, into command: [String]
  ) -> [String] {
    ["-c", script, prompt, answers.joined(separator: "\u{1E}")] + command
  }

  private static let script = """
    import os, pty, sys, termios
    prompt, answer = (word.encode() for word in sys.argv[1:3])
    pid, terminal = pty.fork()
    if pid == 0: os.execvp(sys.argv[3], sys.argv[3:])
    seen, typed, answers = b"", 0, answer.split(bytes([0x1E]))
    while True:
        try: some = os.read(terminal, 4096)
        except OSError: break
        if not some: break
        seen += some
        if typed < min(len(answers), seen.count(prompt)):
            os.write(terminal, answers[typed]); typed += 1
        if b"echoed" in seen and not termios.tcgetattr(terminal)[3] & termios.ECHO: print("mute")
    print(seen.decode(), os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
    """
}
