import HelixModel
import HelixSystem

/// A host's shell over its SSH connection.
struct SSHShell: Shell {
  let host: HostName
  private let link: HostLink
  private let settings: SSHSettings
  private let files: SharedFiles
  private let sudoPasswords: SudoPasswords

  init(_ link: HostLink, files: SharedFiles, sudoPasswords: SudoPasswords) {
    self.sudoPasswords = sudoPasswords
    self.link = link
    self.files = files
    settings = link.settings
    host = settings.host
  }

  /// Connects to the host unless a connection is already open.
  ///
  /// - Throws: a `Diagnostic` with the cause and the fix.
  func open() async throws {
    do {
      _ = try await link.liveSession()
    } catch let error as SSHError {
      throw error.diagnostic(settings)
    }
  }

  func run(_ command: Command) async throws -> CommandOutput {
    let request = RemoteRequest(
      command: command.line, escalation: escalation(for: command.become),
      input: RemoteInput(command.input), effect: command.effect,
      limit: command.timeout, onTimeout: command.onTimeout)
    do {
      guard let script = request.queryScript else { return try await perform(request) }
      return try await performVerified(script, of: request)
    } catch let error as SSHError {
      throw error.diagnostic(settings, command: command.line)
    }
  }

  func send(_ transfer: FileTransfer) async throws {
    do {
      let file = try await files.file(at: transfer.source)
      var upload = Upload(transfer, escalation: escalation(for: transfer.become), of: file) {
        try await perform($0)
      }
      try await upload.run()
    } catch let error as SSHError {
      throw error.diagnostic(
        settings, command: "send \(transfer.source) to \(transfer.destination)")
    }
  }

  func close() async { await link.close() }

  private func escalation(for become: Become) -> PrivilegeEscalation? {
    let wanted: String
    switch become {
    case .never: return nil
    case .root: wanted = "root"
    case .user(let name): wanted = name
    }
    guard wanted != settings.user else { return nil }
    return PrivilegeEscalation(
      method: settings.becomeMethod.method, user: wanted, password: settings.becomeMethod.password)
  }

  /// The timeout for checking a sudo password.
  ///
  /// It allows for PAM's delay after a wrong password.
  private static let passwordCheckTimeout = Duration.seconds(120)

  /// The number of times that a script is run again if its output is damaged.
  private static let rereadLimit: Int = 2

  private func performVerified(_ script: [UInt8], of request: RemoteRequest) async throws
    -> CommandOutput
  {
    let wrapper: VerifiedScript = VerifiedScript()
    var request: RemoteRequest = request
    request.input = .bytes(wrapper.text(running: script))
    for _ in 0..<Self.rereadLimit {
      do { return try await perform(request, wrapper) } catch SSHError.damagedOutput { continue }
    }
    return try await perform(request, wrapper)
  }

  private func perform(_ request: RemoteRequest, _ wrapper: VerifiedScript? = nil) async throws
    -> CommandOutput
  {
    guard let escalation = request.escalation else {
      return try output(of: try await link.run(request), wrapper)
    }
    let check = RemoteRequest(
      command: ":", escalation: escalation, limit: Self.passwordCheckTimeout)
    let result: Result<CommandOutput, BecomeProblem> = try await sudoPasswords.run(
      escalation, on: host,
      check: {
        let result = try await link.run(check)
        if let problem = result.becomeProblem { return problem }
        _ = try output(of: result, nil)
        return nil
      },
      attempt: { escalation in
        var request = request
        request.escalation = escalation
        let result = try await link.run(request)
        if let problem = result.becomeProblem { return .failure(problem) }
        return .success(try output(of: result, wrapper))
      })
    return try result.mapError { SSHError.escalation(escalation, $0) }.get()
  }

  /// Returns a command's output; throws if the start marker is missing, regardless of the exit status.
  private func output(of result: RemoteResult, _ wrapper: VerifiedScript?) throws(SSHError)
    -> CommandOutput
  {
    guard result.output.markerPayload != nil else {
      if result.hasStarted { throw .outputLost }
      throw .notStarted(
        status: result.status, lines: result.errors.preambleLines + result.output.preambleLines)
    }
    if let wrapper {
      return try wrapper.output(
        status: result.status, output: result.output.outputBytes, errors: result.errors)
    }
    return CommandOutput(
      status: result.status, output: result.output.text, errors: result.errors.text,
      isTruncated: result.output.isTruncated || result.errors.isTruncated)
  }
}

extension RemoteInput {
  init(_ input: CommandInput) {
    switch input {
    case .nothing: self = .nothing
    case .text(let text): self = .bytes(Array(text.utf8))
    case .secret(let secret): self = .bytes(secret.reveal())
    case .file(let path): self = .file(path: path)
    }
  }
}
