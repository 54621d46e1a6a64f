import HelixCluster
package import HelixModel

/// Redacts the journals of several hosts in batches, including secrets that span two batches.
package struct JournalRedactor: Sendable {
  package let textRedactor: TextRedactor
  /// The messages of each host's last log record, kept because the record may continue in the next batch.
  private var lastRecords: [HostName: [String]] = [:]

  package init(_ text: TextRedactor) { self.textRedactor = text }

  /// Redacts the next messages of a host.
  package mutating func redacted(_ batch: [String], of host: HostName) -> [String] {
    let messages = lastRecords[host, default: []] + batch
    var size = 0
    let start = messages.lastIndex { message in
      size += message.utf8.count + 1
      return size > LoggedObjects.maximumValueLength || LoggedObjects.startsRecord(message.utf8)
    }
    lastRecords[host] = Array(messages[(start ?? 0)...])
    return textRedactor.redacted(messages: messages).suffix(batch.count)
  }
}
