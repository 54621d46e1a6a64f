import HelixModel

/// A program of this machine and what it reads.
struct LocalCall {
  var arguments: [String]
  /// The file that is its standard input; nil when `input` is.
  var file: String?
  var input: [UInt8] = []

  init(_ arguments: [String], input: [UInt8]) { (self.arguments, self.input) = (arguments, input) }

  init(_ command: Command) {
    arguments = ["/bin/sh", "-c", command.line]
    switch command.input {
    case .nothing: file = "/dev/null"
    case .file(let path): file = path
    case .text(let text): input = Array(text.utf8)
    case .secret(let value): input = value.reveal()
    }
  }
}

/// Runs a local command as another user.
struct LocalBecome {
  private let method: BecomeMethod.Method
  private let user: String
  /// What sudo may ask for; doas reads passwords from a terminal only.
  private let password: [UInt8]?

  init(_ becomeMethod: BecomeMethod, to user: String) {
    method = becomeMethod.method
    self.user = user
    password = method == .sudo ? becomeMethod.password?.reveal() : nil
  }

  private static let newline = UInt8(ascii: "\n")
  /// Stands between the password and the command's own input.
  private static let mark = "helix-input"

  /// Tries the password on its own: what followed it would be taken for further tries, and they could
  /// lock the account.
  var passwordCheck: LocalCall? {
    password.map { LocalCall(asking + ["true"], input: $0 + [Self.newline]) }
  }

  /// The command as the other user.
  ///
  /// sudo reads the password from the command's input, or leaves it there when it needs none; so
  /// all is read up to the mark, and the rest is the command's.
  func call(_ command: Command) -> LocalCall {
    var call = LocalCall(command)
    guard let password else {
      call.arguments = [method.rawValue, "-n", "-u", user, "--"] + call.arguments
      return call
    }
    let skip = """
      while IFS= read -r line && [ "$line" != \(Self.mark) ]; do :; done; unset line
      if [ -n "$2" ]; then exec /bin/sh -c "$1" <"$2"; else exec /bin/sh -c "$1"; fi
      """
    return LocalCall(
      asking + ["/bin/sh", "-c", skip, "sh", command.line, call.file ?? ""],
      input: password + [Self.newline] + Array("\(Self.mark)\n".utf8) + call.input)
  }

  private var asking: [String] { ["sudo", "-S", "-p", "", "-u", user, "--"] }

  /// Whether the program ran nothing, because it may not ask.
  func wantsPassword(_ output: CommandOutput) -> Bool {
    // All that `sudo -n` and `doas -n` say then.
    let isAsking = ["sudo: a password is required", "doas: Auth"].contains(
      where: output.errors.hasPrefix)
    return isAsking && output.status == 1 && output.output.isEmpty
      && plainLines(output.errors).count == 1
  }

  func refusal(_ output: CommandOutput, on host: HostName) -> Diagnostic {
    let said = plainLines(output.errors).last
    return Diagnostic(
      "\(method.rawValue) refused to run commands as \(user) on this machine", reason: said,
      remedy: method == .doas
        ? "add a nopass rule to doas.conf, or run helix-infra as \(user)"
        : "provide the correct password with --ask-become-pass or ansible_become_password,"
          + " add a NOPASSWD rule to sudoers, or run helix-infra as \(user)",
      at: .host(host, address: nil))
  }
}
