package import HelixModel

/// Merges the journals of several hosts by time, and keeps the order of each journal.
package struct JournalMerge {
  private let hosts: [HostName]
  private var queues: [HostName: ArraySlice<JournalEntry>] = [:]

  /// Creates an empty merge.
  ///
  /// Entries with equal timestamps are returned in the order of `hosts`.
  package init(hosts: [HostName]) { self.hosts = hosts }

  package mutating func append(_ entries: [JournalEntry], of host: HostName) {
    queues[host] = ArraySlice(Array(queues[host] ?? []) + entries)
  }

  /// Returns whether a host has no queued entries.
  package func isEmpty(_ host: HostName) -> Bool { queues[host]?.isEmpty ?? true }

  /// Removes and returns entries, oldest first.
  ///
  /// The merge stops when a host in `incomplete` runs out of entries, because that host's next page may contain older
  /// entries than the other queues.
  package mutating func removeOldest(
    incomplete: Set<HostName> = []
  ) -> [(host: HostName, entry: JournalEntry)] {
    var merged: [(host: HostName, entry: JournalEntry)] = []
    while !incomplete.contains(where: { isEmpty($0) }), let next = oldestEntry {
      queues[next.host]?.removeFirst()
      merged.append(next)
    }
    return merged
  }

  private var oldestEntry: (host: HostName, entry: JournalEntry)? {
    hosts.compactMap { host in queues[host]?.first.map { (host: host, entry: $0) } }
      .min { $0.entry.time < $1.entry.time }
  }
}
