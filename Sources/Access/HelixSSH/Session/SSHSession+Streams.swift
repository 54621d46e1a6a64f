private import CLibSSH2
import Glibc
import HelixSystem

extension SSHSession {
  /// Writes the command's input while reading its output, and returns its exit status.
  func exchange(
    _ execution: ChannelExecution, _ source: InputSource, initialInput: ArraySlice<UInt8>
  ) async throws(SSHError) -> Int {
    let feeding = Task { await sendInput(execution, source, initialInput: initialInput) }
    do throws(SSHError) {
      try await drain(execution)
    } catch {
      execution.isAbandoned = true
      wakeAll()
      await feeding.value
      throw execution.inputFailure ?? error
    }
    execution.isChannelClosed = true
    wakeAll()
    await feeding.value
    if let failure = execution.inputFailure { throw failure }
    return try await finish(execution)
  }

  func drain(_ execution: ChannelExecution) async throws(SSHError) {
    try await pollUntilDone("read from a command") { _ throws(SSHError) -> Step<Void> in
      guard !execution.isAbandoned else { throw .closed }
      while true {
        let output = read(execution.channel, stream: 0) { execution.streams.output.take($0) }
        let errors = read(execution.channel, stream: 1) { execution.streams.errors.take($0) }
        if output > 0 || errors > 0 { continue }
        if libssh2_channel_eof(execution.channel) == 1 { return waitClosed(execution.channel) }
        for code in [output, errors] where code < 0 && code != LIBSSH2_ERROR_EAGAIN {
          return .failed(code)
        }
        return .wouldBlock
      }
    }
  }

  /// Waits for the channel to close.
  ///
  /// EOF is not enough, because a command can close its output and continue to read input.
  private func waitClosed(_ channel: OpaquePointer?) -> Step<Void> {
    switch libssh2_channel_wait_closed(channel) {
    case 0: .done(())
    case LIBSSH2_ERROR_EAGAIN: .wouldBlock
    case let code: .failed(code)
    }
  }

  /// Reads once from a channel's stream; returns the byte count or a libssh2 error code.
  func read(
    _ channel: OpaquePointer?, stream: Int32, _ take: (UnsafeRawBufferPointer) -> Void
  ) -> Int32 {
    let buffer = loop.scratchBuffer
    let bytes = buffer.assumingMemoryBound(to: CChar.self)
    let count = libssh2_channel_read_ex(channel, stream, bytes.baseAddress, bytes.count)
    if count > 0 {
      transport.markConsumed()
      take(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
    }
    let code = Int32(truncatingIfNeeded: count)
    // Fail the session immediately on a fatal error. Later reads would silently skip the lost data.
    if code < 0, code != LIBSSH2_ERROR_EAGAIN { _ = error(of: code, in: "read from a command") }
    return code
  }

  /// Closes the channel and returns the exit status.
  ///
  /// The status is reliable only after the channel has closed.
  func finish(_ execution: ChannelExecution) async throws(SSHError) -> Int {
    try await pollCall("close a channel") { _ in libssh2_channel_close(execution.channel) }
    let status = exitStatus(of: execution.channel)
    try await pollCall("free a channel") { _ in libssh2_channel_free(execution.channel) }
    execution.channel = nil
    releaseSlot()
    return status
  }

  private func exitStatus(of channel: OpaquePointer?) -> Int {
    var name: UnsafeMutablePointer<CChar>?
    var count = 0
    libssh2_channel_get_exit_signal(channel, &name, &count, nil, nil, nil, nil)
    guard let name, let handle else { return Int(libssh2_channel_get_exit_status(channel)) }
    defer { libssh2_free(handle, name) }
    return 128 + Int(signals[String(cString: name)] ?? 0)
  }
}

// MARK: - Input

extension SSHSession {
  private func sendInput(
    _ execution: ChannelExecution, _ source: InputSource, initialInput: ArraySlice<UInt8>
  ) async {
    do throws(SSHError) {
      try await waitUntilInputAllowed(execution)
      try await writeAll(initialInput, to: execution)
      while !execution.streams.isPromptUnanswered, let chunk = try await source.next() {
        try await writeAll(chunk[...], to: execution)
        if execution.isChannelClosed { return }
      }
      try await endInput(of: execution)
    } catch .inputUnreadable(let path, let reason) {
      execution.inputFailure = .inputUnreadable(path: path, reason: reason)
      execution.isAbandoned = true
      wakeAll()
    } catch {
      // Ignore write errors: a command may close its stdin early, and the reader reports session failures.
    }
  }

  func endInput(of execution: ChannelExecution) async throws(SSHError) {
    try await pollCall("close a command's standard input") { _ in
      execution.isChannelClosed ? 0 : libssh2_channel_send_eof(execution.channel)
    }
  }

  /// Answers sudo's password prompt, if any, and waits until the command itself reads stdin.
  private func waitUntilInputAllowed(_ execution: ChannelExecution) async throws(SSHError) {
    while !execution.streams.mayWriteInput, !execution.isChannelClosed {
      let password = try await pollUntilDone("wait for a prompt") {
        _ throws(SSHError) -> Step<[UInt8]> in
        if execution.isAbandoned { throw .closed }
        if let password = execution.streams.takePassword() { return .done(password) }
        let isDecided =
          execution.streams.mayWriteInput || execution.isChannelClosed
          || execution.streams.isPromptUnanswered
        return isDecided ? .done([]) : .wouldBlock
      }
      try await writeAll(password[...], to: execution)
      if execution.streams.isPromptUnanswered { return }
    }
  }

  private func writeAll(_ bytes: ArraySlice<UInt8>, to execution: ChannelExecution)
    async throws(SSHError)
  {
    var rest = bytes
    try await pollUntilDone("write to a command") { _ throws(SSHError) -> Step<Void> in
      guard !execution.isAbandoned else { throw .closed }
      if execution.isChannelClosed { return .done(()) }
      let written = write(rest, to: execution)
      guard written >= 0 else { return .failed(Int32(truncatingIfNeeded: written)) }
      rest = rest.dropFirst(written)
      return rest.isEmpty ? .done(()) : .wouldBlock
    }
  }

  /// Writes without blocking; returns the byte count or a libssh2 error code.
  func write(_ bytes: ArraySlice<UInt8>, to execution: ChannelExecution) -> Int {
    bytes.withUnsafeBufferPointer { buffer in
      buffer.withMemoryRebound(to: CChar.self) { buffer in
        var start = 0
        while start < buffer.count, transport.unsentByteCount < Transport.sendBufferLimit {
          let written = libssh2_channel_write_ex(
            execution.channel, 0, buffer.baseAddress.map { $0 + start }, buffer.count - start)
          if written == 0 || written == Int(LIBSSH2_ERROR_EAGAIN) { break }
          guard written > 0 else { return written }
          start += written
        }
        return start
      }
    }
  }
}

/// Signal numbers by SSH protocol name.
private let signals: [String: Int32] = [
  "ABRT": SIGABRT, "ALRM": SIGALRM, "FPE": SIGFPE, "HUP": SIGHUP, "ILL": SIGILL, "INT": SIGINT,
  "KILL": SIGKILL, "PIPE": SIGPIPE, "QUIT": SIGQUIT, "SEGV": SIGSEGV, "TERM": SIGTERM,
  "USR1": SIGUSR1, "USR2": SIGUSR2,
]
