private import CLibSSH2
import Glibc
import HelixModel
import Synchronization

/// A terminal that reads a secret without echo.
struct SecretTerminal: ~Copyable {
  /// The outcome of a prompt.
  enum Answer {
    case typed(SecretValue)
    case endOfInput
    case interrupted
  }

  private let descriptor: Int32
  private let originalSettings: termios

  /// The maximum input length in bytes; further input is discarded.
  private static let lineLimit = 1024

  /// Opens a terminal; returns nil if it is unavailable or another process group is in the foreground.
  init?(path: String) {
    let descriptor = open(path, O_RDWR | O_NOCTTY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    var state = termios()
    let owner = tcgetpgrp(descriptor)
    guard tcgetattr(descriptor, &state) == 0, owner <= 0 || owner == getpgrp() else {
      close(descriptor)
      return nil
    }
    self.descriptor = descriptor
    originalSettings = state
  }

  deinit { close(descriptor) }

  /// Prints a prompt and reads a line, with echo disabled if `isHidden` is set.
  ///
  /// Keys such as Ctrl-C are read as characters, so that the terminal is restored before the signal is raised.
  borrowing func ask(_ question: String, isHidden: Bool = true, _ stop: CancellationSignal)
    -> Answer
  {
    guard isHidden else {
      show(question)
      return read(stop)
    }
    var quiet = originalSettings
    quiet.c_lflag &= ~tcflag_t(ECHO | ECHOE | ECHOK | ECHONL | ICANON | ISIG | IEXTEN)
    withUnsafeMutableBytes(of: &quiet.c_cc) { letters in
      letters[Int(VMIN)] = 1
      letters[Int(VTIME)] = 0
    }
    TerminalGuard.shared.saveSettings(descriptor, originalSettings)
    tcsetattr(descriptor, TCSAFLUSH, &quiet)
    show(question)
    defer {
      show("\n")
      TerminalGuard.shared.restore(descriptor)
    }
    return read(stop)
  }

  private borrowing func show(_ text: String) {
    let bytes = Array(text.utf8)
    _ = write(descriptor, bytes, bytes.count)
  }

  private borrowing func read(_ stop: CancellationSignal) -> Answer {
    var line: [UInt8] = []
    line.reserveCapacity(Self.lineLimit)
    defer { line.withUnsafeMutableBytes { OPENSSL_cleanse($0.baseAddress, $0.count) } }
    while stop.waitReadable(descriptor) {
      var byte: UInt8 = 0
      guard Glibc.read(descriptor, &byte, 1) == 1 else { return .endOfInput }
      switch byte {
      case UInt8(ascii: "\n"), UInt8(ascii: "\r"): return .typed(SecretValue(Array(line)))
      case controlCharacter(VINTR), controlCharacter(VQUIT): return .interrupted
      case controlCharacter(VEOF):
        return line.isEmpty ? .endOfInput : .typed(SecretValue(Array(line)))
      case controlCharacter(VERASE), 8, 127: removeLastCharacter(from: &line)
      case controlCharacter(VKILL): line.removeAll(keepingCapacity: true)
      default: if line.count < Self.lineLimit { line.append(byte) }
      }
    }
    return .endOfInput
  }

  /// Returns one of the terminal's control characters, such as `VINTR`.
  private borrowing func controlCharacter(_ index: Int32) -> UInt8 {
    withUnsafeBytes(of: originalSettings.c_cc) { $0[Int(index)] }
  }

  /// Removes the last character, which may be several bytes in UTF-8.
  private borrowing func removeLastCharacter(from line: inout [UInt8]) {
    while let byte = line.popLast(), byte & 0xC0 == 0x80 {}
  }
}

/// Restores terminal echo after a prompt, or when the program exits during a prompt.
private final class TerminalGuard: Sendable {
  static let shared = TerminalGuard()

  /// The original terminal settings, by descriptor.
  private let savedSettings = Mutex<[Int32: termios]>([:])

  func saveSettings(_ descriptor: Int32, _ state: termios) {
    savedSettings.withLock { $0[descriptor] = state }
  }

  func restore(_ descriptor: Int32) {
    guard var state = savedSettings.withLock({ $0.removeValue(forKey: descriptor) }) else { return }
    tcsetattr(descriptor, TCSADRAIN, &state)
  }

  func restoreAll() {
    for descriptor in savedSettings.withLock({ Array($0.keys) }) { restore(descriptor) }
  }
}

/// Restores echo on all terminals; must be called before the process exits.
package func restoreTerminals() { TerminalGuard.shared.restoreAll() }
