package import HelixModel

/// Merges the journals of several hosts by time, and keeps the order of each journal.
package struct JournalMerge {
  private let hosts: [HostName]
  private var queues: [HostName: ArraySlice<JournalEntry>] = [:]

  /// Entries with the same time are in the order of `hosts`.
  package init(hosts: [HostName]) { self.hosts = hosts }

  package mutating func append(_ entries: [JournalEntry], of host: HostName) {
    queues[host] = ArraySlice(Array(queues[host] ?? []) + entries)
  }

  /// Whether all entries of a host have been removed.
  package func isEmpty(_ host: HostName) -> Bool { queues[host]?.isEmpty ?? true }

  /// Removes and returns entries, oldest first.
  ///
  /// It stops when a host in `incomplete` runs out of entries, because that host's next page may have older ones.
  package mutating func removeOldest(
    incomplete: Set<HostName> = []
  ) -> [(host: HostName, entry: JournalEntry)] {
    var merged: [(host: HostName, entry: JournalEntry)] = []
    while !incomplete.contains(where: { isEmpty($0) }), let next = oldest {
      queues[next.host]?.removeFirst()
      merged.append(next)
    }
    return merged
  }

  private var oldest: (host: HostName, entry: JournalEntry)? {
    hosts.compactMap { host in queues[host]?.first.map { (host: host, entry: $0) } }
      .min { $0.entry.time < $1.entry.time }
  }
}
