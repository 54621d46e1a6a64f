import Dispatch
import HelixModel
import HelixSSH
import Logging

/// Logs connection events for troubleshooting.
struct ConnectionLog: Sendable {
  private static let queue: DispatchQueue = DispatchQueue(label: "helix.log")

  private let logger: Logger
  /// Hosts whose address is a secret.
  private let hostsWithSecretAddress: Set<HostName>
  private let warn: @Sendable (Diagnostic) -> Void

  init(_ settings: ConnectionSettings, hiding hidden: Set<HostName>) {
    let level = settings.logLevel
    self.hostsWithSecretAddress = hidden
    warn = { if level != .error { settings.warn($0) } }
    var logger = Logger(label: "helix.ssh") { StreamLogHandler.standardError(label: $0) }
    logger.logLevel = Logger.Level(rawValue: level.rawValue) ?? .warning
    self.logger = logger
  }

  /// Logs routine SSH events at debug level, and reports important events as warnings.
  ///
  /// It returns at once, because a connection, which may carry the renewal of the lock, must not wait for a reader.
  func record(_ event: SSHEvent) { Self.queue.async { write(event) } }

  /// Waits until the recorded events are written.
  static func flush() async {
    await withCheckedContinuation { done in queue.async { done.resume() } }
  }

  private func write(_ event: SSHEvent) {
    switch event {
    case .connected(let host, let address):
      logger.debug(
        "connected",
        metadata: [
          "host": "\(host)",
          "address": hostsWithSecretAddress.contains(host) ? "secret" : "\(address)",
        ])
    case .acceptedHostKey(let host, let fingerprint, let file):
      reportWarning("added the new host key \(fingerprint) to \(file)", on: host)
    case .openSSHFallback(let host, let reason):
      logger.debug(
        "connecting with the system's ssh", metadata: ["host": "\(host)", "why": "\(reason)"])
    case .notPersistent(let host, let reason):
      reportWarning("persistent connections are not supported with libssh2: \(reason)", on: host)
    case .touchNeeded(let host, let key):
      reportWarning("touch your security key \(key)", on: host)
    case .requested(let host):
      logger.debug("command sent", metadata: ["host": "\(host)"])
    }
  }

  private func reportWarning(_ text: String, on host: HostName) {
    warn(Diagnostic(text, at: .host(host, address: nil), severity: .warning))
  }
}

/// The log levels of swift-log.
package enum LogLevel: String, CaseIterable, Sendable {
  case debug, warning, error
}
