internal import FoundationEssentials

/// Tracks new machines until their nodes are ready.
///
/// A machine that is known never to have joined has no volumes. A missing node does not prove that, because a restored
/// snapshot lacks both the nodes and the volumes of newer machines.
///
/// The history is saved in the `PoolRecord`, so that another server can continue it after a change of leader.
struct JoinHistory: Codable, Equatable {
  /// The seconds in which a machine cannot join and then lose its node in a restore.
  private static let longestGap = 300
  private static let saveInterval = 60

  private enum Stage: String, Codable { case unjoined, registered, ready }

  private struct Entry: Codable, Equatable {
    /// The time at which the machine was first seen.
    let since: Int
    var stage = Stage.unjoined
    var isCountedAsFailed = false
  }

  private var entries: [Int: Entry] = [:]
  /// The time of the last update, in seconds since 1970.
  private var time = 0

  func hasNeverJoined(_ machine: LinodeMachine) -> Bool { entries[machine.id]?.stage == .unjoined }

  func isOverdue(_ machine: LinodeMachine, after seconds: Int) -> Bool {
    hasNeverJoined(machine) && time - (entries[machine.id]?.since ?? time) >= seconds
  }

  /// Returns whether deleting the machine counts as a failed join.
  func isUncountedFailure(_ machine: LinodeMachine) -> Bool {
    entries[machine.id].map { $0.stage != .ready && !$0.isCountedAsFailed } ?? false
  }

  mutating func setCountedAsFailed(_ machine: LinodeMachine) {
    entries[machine.id]?.isCountedAsFailed = true
  }

  mutating func addCreatedMachine(_ id: Int, now: Int) {
    entries[id] = entries[id] ?? Entry(since: now)
  }

  /// Updates the history, and returns the nodes that have just become ready.
  ///
  /// `machines` is nil if Linode does not respond; the nodes alone then keep the history valid.
  mutating func update(
    _ machines: [LinodeMachine]?, nodes: [PoolKubernetesClient.Node], saved: JoinHistory, now: Int
  ) -> [PoolKubernetesClient.Node] {
    if saved.time > time { self = saved }
    if now - time > Self.longestGap { entries = [:] }
    time = now
    for machine in machines ?? [] where now - machine.created < Self.longestGap {
      addCreatedMachine(machine.id, now: now)
    }
    var joined: [PoolKubernetesClient.Node] = []
    for (id, entry) in entries where entry.stage != .ready {
      guard let node = nodes.first(where: { $0.linodeID == LinodeMachine.providerID(id) }) else {
        continue
      }
      entries[id]?.stage = node.isReady ? .ready : .registered
      if node.isReady { joined.append(node) }
    }
    let listed = Set(machines?.map(\.id) ?? Array(entries.keys))
    entries = entries.filter { id, entry in
      now - entry.since <= Self.longestGap || entry.stage != .ready && listed.contains(id)
    }
    return joined
  }

  func needsSaving(over saved: JoinHistory) -> Bool {
    entries != saved.entries || !entries.isEmpty && time - saved.time >= Self.saveInterval
  }
}

extension JoinHistory {
  /// Reads the saved history; an unreadable one is empty, so that no machine is deleted.
  init(_ record: PoolRecord) {
    let text = Data((record.entries[PoolRecord.joinHistoryKey] ?? "").utf8)
    self = (try? JSONDecoder().decode(JoinHistory.self, from: text)) ?? JoinHistory()
  }

  var json: String? {
    (try? JSONEncoder().encode(self)).map { String(decoding: $0, as: UTF8.self) }
  }
}
