import HelixModel
import HelixSSH
import Logging

/// Logs connection events for troubleshooting.
struct ConnectionLog: Sendable {
  private let logger: Logger
  /// Hosts whose address is a secret.
  private let hidden: Set<HostName>

  init(level: LogLevel, hiding hidden: Set<HostName> = []) {
    self.hidden = hidden
    var logger = Logger(label: "helix.ssh") { StreamLogHandler.standardError(label: $0) }
    logger.logLevel = Logger.Level(rawValue: level.rawValue) ?? .warning
    self.logger = logger
  }

  /// Logs routine events at level `debug`, and events that the user must know about at level `warning`.
  func take(_ event: SSHEvent) {
    switch event {
    case .connected(let host, let address):
      logger.debug(
        "connected",
        metadata: ["host": "\(host)", "address": hidden.contains(host) ? "secret" : "\(address)"])
    case .acceptedHostKey(let host, let fingerprint, let file):
      logger.warning(
        "permanently added a new host key",
        metadata: ["host": "\(host)", "key": "\(fingerprint)", "file": "\(file)"])
    case .openSSHFallback(let host, let reason):
      logger.debug(
        "connecting with the system's ssh", metadata: ["host": "\(host)", "why": "\(reason)"])
    case .notPersistent(let host, let reason):
      logger.warning(
        "persistent connections are not supported with libssh2",
        metadata: ["host": "\(host)", "why": "\(reason)"])
    case .touchNeeded(let host, let key):
      logger.warning("touch your security key", metadata: ["host": "\(host)", "key": "\(key)"])
    case .requested(let host):
      logger.debug("command sent", metadata: ["host": "\(host)"])
    }
  }
}

/// The log levels of swift-log.
package enum LogLevel: String, CaseIterable, Sendable {
  case debug, warning, error
}
