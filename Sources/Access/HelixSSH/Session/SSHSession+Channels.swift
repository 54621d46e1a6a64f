private import CLibSSH2

extension SSHSession {
  /// Opens a channel.
  ///
  /// If the server's session limit is reached, waits for a free slot.
  func openChannel(for execution: ChannelExecution) async throws(SSHError) {
    var pauses = Self.channelRetryDelays[...]
    while true {
      while channelCount >= channelLimit {
        if let failure { throw failure }
        if execution.isAbandoned { throw .closed }
        closeIdleShell()
        await withCheckedContinuation { slotWaiters.append($0) }
      }
      channelCount += 1
      do throws(SSHError) {
        return try await serialized { () async throws(SSHError) in
          if execution.isAbandoned { throw .closed }
          try await requestChannel(for: execution)
        }
      } catch {
        releaseSlot()
        guard case .channelRefused = error else { throw error }
        if channelCount > 0 {
          // The server refused a channel while others are open, so its limit is lower than `channelLimit`.
          channelLimit = channelCount
        } else if let pause = pauses.popFirst() {
          await sleep(pause)
        } else {
          throw error
        }
      }
    }
  }

  /// The delays between retries if the server refuses a channel.
  ///
  /// An abandoned command may count toward the server's session limit until its processes exit.
  private static let channelRetryDelays: [Duration] = [
    .milliseconds(50), .milliseconds(200), .milliseconds(750),
  ]

  private func sleep(_ pause: Duration) async {
    await withCheckedContinuation { continuation in
      _ = loop.schedule(after: pause) { continuation.resume() }
    }
  }

  private func requestChannel(for execution: ChannelExecution) async throws(SSHError) {
    try await pollUntilDone("open a channel") { handle throws(SSHError) -> Step<Void> in
      let window: UInt32 = 512 * 1024
      let packet: UInt32 = 32 * 1024
      execution.channel = libssh2_channel_open_ex(handle, "session", 7, window, packet, nil, 0)
      if execution.channel != nil { return .done(()) }
      switch libssh2_session_last_errno(handle) {
      case LIBSSH2_ERROR_EAGAIN: return .wouldBlock
      case LIBSSH2_ERROR_CHANNEL_FAILURE: throw .channelRefused(detail: lastErrorMessage())
      case let code: return .failed(code)
      }
    }
  }

  /// Starts the command and writes its initial input before the server replies, which saves a round trip.
  ///
  /// `sent` receives the number of bytes written. The command may have started even if this method throws.
  func start(
    _ execution: ChannelExecution, ahead bytes: [UInt8], _ onRequest: @Sendable () -> Void,
    sent: (Int) -> Void
  ) async throws(SSHError) {
    let line = execution.streams.script.line
    try await serialized { () async throws(SSHError) in
      guard !execution.isAbandoned else { throw .closed }
      onRequest()
      var isFirst = true
      try await pollCall("start a command") { _ in
        let code = libssh2_channel_process_startup(
          execution.channel, "exec", 4, line, UInt32(line.utf8.count))
        if isFirst, code == LIBSSH2_ERROR_EAGAIN, execution.streams.mayWriteInput {
          sent(max(0, write(bytes[...], to: execution)))
        }
        isFirst = false
        return code
      }
      execution.isStarted = true
    }
  }

  func releaseSlot() {
    channelCount -= 1
    wakeSlotWaiters()
  }
}

// MARK: - Cleanup

extension SSHSession {
  /// Kills an abandoned or failed command and closes its channel.
  func dispose(of execution: ChannelExecution) async {
    defer { releaseSlot() }
    guard failure == nil else { return }
    if execution.isStarted, execution.streams.remotePID == nil {
      try? await readProcessID(of: execution)
    }
    let killer = Task { await kill(execution) }
    try? await closeChannel(execution)
    await killer.value
  }

  /// Reads output until the command reports its PID.
  ///
  /// The PID is needed to kill a command that was abandoned right after it started. `abandonedCommandTimeout` limits
  /// the wait.
  private func readProcessID(of execution: ChannelExecution) async throws(SSHError) {
    try await pollUntilDone("get a command's process ID") { _ throws(SSHError) -> Step<Void> in
      while execution.streams.remotePID == nil {
        let output = read(execution.channel, stream: 0) { execution.streams.output.take($0) }
        let errors = read(execution.channel, stream: 1) { execution.streams.errors.take($0) }
        if output > 0 || errors > 0 { continue }
        return libssh2_channel_eof(execution.channel) == 1 ? .done(()) : .wouldBlock
      }
      return .done(())
    }
  }

  func closeChannel(_ execution: ChannelExecution) async throws(SSHError) {
    try await pollCall("close a channel") { _ in libssh2_channel_close(execution.channel) }
    try await pollCall("free a channel") { _ in libssh2_channel_free(execution.channel) }
    execution.channel = nil
  }

  /// Kills the command's remote processes with a second command, because libssh2 1.10 cannot send signals.
  private func kill(_ execution: ChannelExecution) async {
    guard let process = execution.streams.remotePID else { return }
    let script = RemoteScript.killScript(
      of: process, escalation: execution.streams.script.escalation)
    channelCount += 1
    // Ignore errors: if the connection is lost, cleanup is left to the host.
    try? await runIgnoringOutput(ChannelExecution(script, outputLimit: 0))
  }

  private func runIgnoringOutput(_ execution: ChannelExecution) async throws(SSHError) {
    do throws(SSHError) {
      try await serialized { () async throws(SSHError) in try await requestChannel(for: execution) }
      try await start(execution, ahead: [], {}) { _ in }
      _ = try await exchange(execution, InputSource(.nothing), initialInput: [])
    } catch {
      releaseSlot()
      throw error
    }
  }
}
