import HelixModel
import HelixRun
import HelixStatus

/// Reads the k3s journals of several hosts page by page, and reports their entries in chronological order.
///
/// Follow mode polls with a journal cursor instead of running `journalctl --follow`. Polling leaves no process on the
/// host, needs no buffer for a slow consumer, and resumes at the same position after a reboot.
struct JournalReader {
  enum Event {
    case entries([(host: HostName, entry: JournalEntry)])
    /// The host's first journal page has no entries.
    case empty(HostName, isInstalled: Bool)
    /// Reading a host's journal failed.
    ///
    /// This event is reported only once until the host recovers.
    case failed(ParallelExec.Answer)
    case recovered(HostName)
  }

  /// The time between two polls.
  private static let pollInterval = Duration.seconds(1)
  /// The number of poll intervals to wait before retrying a failed host.
  private static let retryIntervals = 5

  private let hosts: [HostName]
  private let initialQuery: JournalQuery
  private let clock: any RunClock
  private let read: @Sendable (HostName, JournalQuery) async -> ParallelExec.Answer?
  private let isOutputClosed: () -> Bool
  private let report: (Event) throws -> Void

  private var merge: JournalMerge
  /// The query for each host's next page.
  ///
  /// A host has no entry until it has returned its first page.
  private var nextQueries: [HostName: JournalQuery] = [:]
  private var failures: [HostName: ParallelExec.Answer] = [:]

  /// Creates a reader that calls `read` to run each query on a host.
  ///
  /// `read` must return nil if it is cancelled.
  init(
    hosts: [HostName], query: JournalQuery, clock: any RunClock = SystemClock(),
    read: @escaping @Sendable (HostName, JournalQuery) async -> ParallelExec.Answer?,
    isOutputClosed: @escaping () -> Bool, report: @escaping (Event) throws -> Void
  ) {
    self.hosts = hosts
    self.initialQuery = query
    self.clock = clock
    self.read = read
    self.isOutputClosed = isOutputClosed
    self.report = report
    merge = JournalMerge(hosts: hosts)
  }

  /// The exit status for the hosts that are currently failing, computed as in `helix-infra exec`.
  var status: Int32 {
    var tally = ExecTally(hosts: failures.count)
    for answer in failures.values { tally.count(answer) }
    return tally.status
  }

  /// Reports the existing journal entries, buffering at most one page per host.
  mutating func readExisting() async throws {
    var incomplete = Set(hosts)
    while !incomplete.isEmpty, !isOutputClosed() {
      for answer in await readPages(of: incomplete.filter { merge.isEmpty($0) }) {
        if try enqueue(answer)?.hasMore != true { incomplete.remove(answer.host) }
      }
      try Task.checkCancellation()
      try flush(incomplete: incomplete)
    }
  }

  /// Reports new entries until the task is cancelled or the output is closed.
  ///
  /// If a host's first query failed, the host is not retried. Repeated failed logins can lock an account.
  mutating func follow() async throws {
    guard !nextQueries.isEmpty else { return }
    try await withThrowingTaskGroup(of: Wakeup.self) { [clock, read] group in
      defer { group.cancelAll() }
      var reading: Set<HostName> = []
      group.addTask { try await Wakeup.tick(1, on: clock) }
      while !isOutputClosed(), let wake = try await group.next() {
        switch wake {
        case .answered(nil): throw CancellationError()
        case .answered(let answer?):
          reading.remove(answer.host)
          try enqueue(answer)
          if reading.isEmpty { try flush() }
        case .ticked(let count):
          // Flush on every tick, so that a slow host delays the output by at most one interval.
          try flush()
          let retries = count.isMultiple(of: Self.retryIntervals)
          for (host, query) in nextQueries where retries || failures[host] == nil {
            guard reading.insert(host).inserted else { continue }
            group.addTask { .answered(await read(host, query)) }
          }
          group.addTask { try await Wakeup.tick(count + 1, on: clock) }
        }
      }
    }
  }

  private enum Wakeup: Sendable {
    case answered(ParallelExec.Answer?)
    case ticked(Int)

    static func tick(_ count: Int, on clock: any RunClock) async throws -> Wakeup {
      try await clock.sleep(for: JournalReader.pollInterval)
      return .ticked(count)
    }
  }

  private func readPages(of wanted: Set<HostName>) async -> [ParallelExec.Answer] {
    await withTaskGroup(of: ParallelExec.Answer?.self) { [read] group in
      for host in wanted {
        let query = nextQueries[host] ?? initialQuery
        group.addTask { await read(host, query) }
      }
      var answers: [HostName: ParallelExec.Answer] = [:]
      for await case let answer? in group { answers[answer.host] = answer }
      return hosts.compactMap { answers[$0] }
    }
  }

  /// Queues the entries in a host's answer and returns the page, or nil if the query failed.
  @discardableResult
  private mutating func enqueue(_ answer: ParallelExec.Answer) throws -> JournalPage? {
    let host = answer.host
    guard case .ended(let output) = answer.outcome, output.status == 0 else {
      if failures.updateValue(answer, forKey: host) == nil { try report(.failed(answer)) }
      return nil
    }
    if failures.removeValue(forKey: host) != nil { try report(.recovered(host)) }
    let query = nextQueries[host] ?? initialQuery
    let page = JournalPage(output.output, of: query)
    if nextQueries[host] == nil, page.entries.isEmpty, initialQuery.lines != 0 || !page.isInstalled
    {
      try report(.empty(host, isInstalled: page.isInstalled))
    }
    nextQueries[host] = query.nextQuery(after: page)
    merge.append(page.entries, of: host)
    return page
  }

  private mutating func flush(incomplete: Set<HostName> = []) throws {
    let entries = merge.removeOldest(incomplete: incomplete)
    if !entries.isEmpty { try report(.entries(entries)) }
  }
}
