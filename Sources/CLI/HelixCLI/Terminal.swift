import Glibc

/// The size of a terminal in characters.
struct TerminalSize {
  let width: Int
  let height: Int

  static let standard = TerminalSize(width: 80, height: 24)
}

extension TerminalSize {
  /// Returns nil if the descriptor is not a terminal, or has no size.
  init?(of descriptor: Int32) {
    var size = winsize()
    guard ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 1 else { return nil }
    self.init(
      width: Int(size.ws_col), height: size.ws_row > 2 ? Int(size.ws_row) : Self.standard.height)
  }
}

/// Returns whether stdout and stderr go to the same terminal, pipe or file, so that a reader sees both.
func outputStreamsAreShared() -> Bool {
  var (output, errors) = (stat(), stat())
  guard fstat(STDOUT_FILENO, &output) == 0, fstat(STDERR_FILENO, &errors) == 0 else { return false }
  return output.st_dev == errors.st_dev && output.st_ino == errors.st_ino
}
