private import CLibSSH2
import HelixModel
import Synchronization

/// Handles keyboard-interactive authentication by answering only the first password prompt.
///
/// libssh2 calls the handler synchronously, on the session's event loop.
final class KeyboardInteractive: Sendable {
  private struct State {
    var hasAnswered = false
    var refusalReason: String?
    var isPasswordExpired = false
  }

  private let password: SecretValue
  private let state = Mutex(State())

  init(password: SecretValue) { self.password = password }

  /// The reason that a prompt was not answered, or nil if all prompts were answered.
  var refusalReason: String? { state.withLock { $0.refusalReason } }

  /// Whether the password was correct but the server requires a password change.
  var isPasswordExpired: Bool { state.withLock { $0.isPasswordExpired } }

  /// Returns the password in response to the first password prompt.
  ///
  /// Any other prompt is recorded as unanswered.
  func answer(_ question: String, isEchoed: Bool) -> SecretValue? {
    state.withLock { state in
      let isPassword = !isEchoed && Self.asksForPassword(question)
      if isPassword, !state.hasAnswered {
        state.hasAnswered = true
        return password
      }
      if state.hasAnswered, Self.asksForNewPassword(question) { state.isPasswordExpired = true }
      if state.refusalReason == nil {
        state.refusalReason =
          isPassword ? "prompted for the password again" : "unsupported prompt \"\(question)\""
      }
      return nil
    }
  }

  /// Returns whether a prompt requests the login password, rather than a one-time code or a new password.
  private static func asksForPassword(_ question: String) -> Bool {
    let words = question.lowercased()
    return words.contains("pass") && !asksForNewPassword(words)
      && !["code", "one-time", "verification"].contains(where: words.contains)
  }

  /// Returns whether a prompt belongs to PAM's dialog for changing an expired password.
  private static func asksForNewPassword(_ question: String) -> Bool {
    let words = question.lowercased()
    return ["new ", "current "].contains(where: words.contains) && words.contains("pass")
  }
}

// MARK: - libssh2 callback

extension KeyboardInteractive {
  /// The active handlers, keyed by session context pointer.
  ///
  /// That pointer is the only callback argument that identifies the session.
  private static let activeHandlers = Mutex<[Int: KeyboardInteractive]>([:])

  /// Runs keyboard-interactive authentication and returns libssh2's result code.
  func run(_ session: OpaquePointer, user: String) -> Int32 {
    let place = Int(bitPattern: libssh2_session_abstract(session))
    Self.activeHandlers.withLock { $0[place] = self }
    defer { Self.activeHandlers.withLock { $0[place] = nil } }
    return libssh2_userauth_keyboard_interactive_ex(
      session, user, UInt32(user.utf8.count), Self.callback)
  }

  private static let callback:
    @convention(c) (
      UnsafePointer<CChar>?, Int32, UnsafePointer<CChar>?, Int32, Int32,
      UnsafePointer<LIBSSH2_USERAUTH_KBDINT_PROMPT>?,
      UnsafeMutablePointer<LIBSSH2_USERAUTH_KBDINT_RESPONSE>?,
      UnsafeMutablePointer<UnsafeMutableRawPointer?>?
    ) -> Void = { _, _, _, _, count, prompts, responses, context in
      let place = Int(bitPattern: context)
      guard let prompts, let responses,
        let keyboardInteractive = activeHandlers.withLock({ $0[place] })
      else { return }
      for number in 0..<Int(count) {
        let prompt = prompts[number]
        let text = UnsafeRawBufferPointer(start: prompt.text, count: Int(prompt.length))
        guard let answer = keyboardInteractive.answer(printable(text), isEchoed: prompt.echo != 0)
        else {
          continue
        }
        let bytes = answer.reveal()
        // Pass a copy of the answer, because libssh2 frees it.
        responses[number].text = UnsafeMutableRawPointer(helix_copy(bytes, bytes.count))?
          .assumingMemoryBound(to: CChar.self)
        responses[number].length = UInt32(bytes.count)
      }
    }
}
