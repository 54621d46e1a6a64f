import TestSupport
import Glibc
import HelixModel
import HelixPlan
import Synchronization
import Testing

@testable import HelixRun

@Suite("the run record")
struct RunRecordTests {
  private static let everyEvent: [Event] = [
    .factGatheringStarted(.init(host: "web-1", facts: 3)),
    .factGatheringFinished(.init(host: "web-1", seconds: 0.25)),
    .factGatheringFailed(
      .init(host: "web-1", diagnostic: Diagnostic("no", at: .host("web-1", address: "x")))),
    .runStarted(.init(changes: ["create": 2], steps: 4, parallelism: 10)),
    .stepStarted(.init(step: id("a"), title: "do a", host: "web-1")),
    .stepStarted(.init(step: id("m"), title: "marker", host: nil)),
    .instructionStarted(.init(step: id("a"), number: 1, of: 2, words: "run true")),
    .note(.init(step: id("a"), text: "uploading k3s")),
    .uploading(.init(step: id("a"), file: "k3s", sent: 10, total: 100)),
    .stepEnded(.init(step: id("a"), outcome: .done, seconds: 1.5)),
    .stepEnded(
      .init(
        step: id("b"),
        outcome: .failed(
          Diagnostic("no", evidence: .init(command: "run x", status: 1, lastLines: ["a\n/b"]))),
        seconds: 2)),
    .stepEnded(.init(step: id("c"), outcome: .skipped(blame: id("b")), seconds: 0)),
    .stepEnded(.init(step: id("d"), outcome: .interrupted, seconds: 0)),
    .stepEnded(.init(step: id("e"), outcome: .notStarted, seconds: 0)),
    .runStopping(.init(running: [id("a")], atOnce: false)),
    .runEnded(.init(verdict: .partlyDone, steps: ["done": 1, "failed": 1], seconds: 3)),
  ]

  @Test("every event type round-trips through the run record")
  func roundTrip() async throws {
    let scratch = try ScratchFolder()
    let record = try RunRecord(in: scratch.file("state"), clock: ManualClock())
    for event in Self.everyEvent { await record.report(event) }
    let reading = try RunHistory.read(record.path)
    #expect(reading.lines.map(\.event) == Self.everyEvent)
    #expect(reading.isComplete && !reading.isTruncated)
    #expect(await record.failure == nil)
  }

  @Test("records upload progress only every ten percent")
  func milestones() async throws {
    let scratch = try ScratchFolder()
    let record = try RunRecord(in: scratch.file("state"), clock: ManualClock())
    for percent in 1...100 {
      await record.report(
        .uploading(
          .init(
            step: id("a"), file: "k3s", sent: percent, total: 100,
            isMilestone: percent.isMultiple(of: 10))))
    }
    #expect(try RunHistory.read(record.path).lines.count == 10)
  }

  @Test("writes flat JSON lines with a version and time, readable only by the owner")
  func lineFormat() async throws {
    let scratch = try ScratchFolder()
    let record = try RunRecord(in: scratch.file("state"), clock: ManualClock())
    await record.report(
      .stepEnded(.init(step: id("c"), outcome: .skipped(blame: id("b")), seconds: 0)))
    let name = "runs/20261121T054532Z-\(getpid()).jsonl"
    #expect(
      try scratch.textIfPresent(of: "state/\(name)")
        == #"{"blame":"web-1/test#b","event":"step-ended","outcome":"skipped","seconds":0,"#
        + #""step":"web-1/test#c","time":"2026-11-21T05:45:32.120Z","version":1}"# + "\n")
    #expect(try scratch.mode(of: "state") == 0o700)
    #expect(try scratch.mode(of: "state/runs") == 0o700)
    #expect(try scratch.mode(of: "state/\(name)") == 0o600)
  }

  @Test("writes every event to the file before the run continues")
  func flushesEveryEvent() async throws {
    let scratch = try ScratchFolder()
    let record = try RunRecord(in: scratch.file("state"), clock: ManualClock())
    let path = record.path
    let counts = Mutex<[Int]>([])
    let shell = ScriptedShell(
      "web-1",
      [
        (
          "do-",
          { _ in
            let lines = try contents(of: path)?.count { $0 == UInt8(ascii: "\n") }
            counts.withLock { $0.append(lines ?? 0) }
            return CommandOutput(status: 0)
          }
        )
      ])
    let run = TestRun(shells: [shell])
    _ = try await run.apply([step("a"), step("b", after: ["a"])], sink: record)
    // Three events precede each command: run started (or previous step ended), step started, instruction started.
    #expect(counts.withLock { $0 } == [3, 6])
    #expect(try RunHistory.read(path).lines.map(\.event) == run.log.events)
  }

  @Test("ignores an incomplete last line and reports other invalid lines")
  func truncatedRecord() async throws {
    let scratch = try ScratchFolder()
    let record = try RunRecord(in: scratch.file("state"), clock: ManualClock())
    for event in Self.everyEvent.prefix(3) { await record.report(event) }
    let text = String(decoding: try contents(of: record.path) ?? [], as: UTF8.self)
    for length in [text.count - 1, text.count - 20] {
      try scratch.write(String(text.prefix(length)), to: "cut.jsonl")
      let reading = try RunHistory.read(scratch.file("cut.jsonl"))
      #expect(reading.isTruncated == (length < text.count - 1))
      #expect(!reading.isComplete)
    }
    try scratch.write("{}\n" + text, to: "broken.jsonl")
    let broken = try RunHistory.read(scratch.file("broken.jsonl"))
    #expect(broken.damage?.summary.hasPrefix("line 1 ") == true && broken.lines.count == 3)
  }

  @Test("reads run records written by earlier versions")
  func oldFormat() throws {
    let reading = try RunHistory.read(fixture("record-v1.jsonl"))
    #expect(reading.lines.count == 9)
    #expect(reading.isComplete)
    guard case .stepEnded(let failed) = reading.lines[6].event,
      case .failed(let diagnostic) = failed.outcome
    else {
      Issue.record("expected line 7 to report a failed step")
      return
    }
    #expect(diagnostic.place == .host("master-1", address: "10.77.0.11"))
  }

  @Test("a summary equals that of all events, and does not parse the other lines")
  func excerpt() throws {
    let scratch = try ScratchFolder()
    let text = String(decoding: try contents(of: fixture("record-v1.jsonl")) ?? [], as: UTF8.self)
    try scratch.write(
      text.replacing("\n", with: "\nnot an event\n", maxReplacements: 1), to: "run.jsonl")
    let whole = try RunHistory.read(scratch.file("run.jsonl"))
    let (run, damage) = try RunHistory.excerpt(of: RunHistory.find(scratch.file("run.jsonl")))
    #expect(run == RunExcerpt(started: "", events: whole.lines.map(\.event)))
    #expect(run.failures.count == 1 && run.end != nil)
    #expect(whole.damage != nil && damage == nil)

    try scratch.write(text + "not a result\n", to: "run.jsonl")
    #expect(try RunHistory.excerpt(of: RunHistory.find(scratch.file("run.jsonl"))).damage != nil)
  }

  @Test("rejects a run record with a newer format version")
  func newerFormat() throws {
    let scratch = try ScratchFolder()
    try scratch.write(#"{"version":2,"time":"x","event":"new"}"# + "\n", to: "new.jsonl")
    let error = #expect(throws: Diagnostic.self) { try RunHistory.read(scratch.file("new.jsonl")) }
    #expect(error?.summary == "run record version 2 is not supported")
  }

  @Test("lists records oldest first and ignores other files")
  func list() throws {
    let scratch = try ScratchFolder()
    for name in ["20270101T000000Z-9.jsonl", "20261121T054532Z-12.jsonl", "notes.txt", "x.jsonl"] {
      try scratch.write("", to: "state/runs/\(name)")
    }
    let list = RunHistory.list(in: scratch.file("state"))
    #expect(list.map(\.pid) == [12, 9])
    #expect(list.map(\.started) == ["20261121T054532Z", "20270101T000000Z"])
    #expect(RunHistory.list(in: scratch.file("nowhere")).isEmpty)
  }

  @Test(
    "times are UTC in the Gregorian calendar",
    arguments: zip(
      [0, 951_782_399_999, 951_868_800_000, 4_107_542_400_001, -1],
      [
        "1970-01-01T00:00:00.000Z", "2000-02-28T23:59:59.999Z", "2000-03-01T00:00:00.000Z",
        "2100-03-01T00:00:00.001Z", "1969-12-31T23:59:59.999Z",
      ]))
  func times(milliseconds: Int64, text: String) {
    #expect(UTCTimestamp.text(milliseconds: milliseconds) == text)
  }
}

@Suite("the run lock")
struct RunLockTests {
  @Test("refuses a second run until the first run releases the local run lock")
  func secondRun() async throws {
    let scratch = try ScratchFolder()
    let folder = scratch.file("state")
    let clock = ManualClock()
    try await RunLock.withLock(in: folder, clock: clock) {
      let error = await #expect(throws: RunLock.HeldError.self) {
        try await RunLock.withLock(in: folder, clock: clock) {}
      }
      #expect(error?.holder?.pid == Int(getpid()))
      #expect(error?.diagnostic.reason?.contains("process \(getpid()) on ") == true)
      #expect(error?.diagnostic.reason?.hasSuffix("since 2026-11-21T05:45:32.120Z") == true)
    }
    let answer = try await RunLock.withLock(in: folder, clock: clock) { 42 }
    #expect(answer == 42)
  }

  @Test("distinguishes the record of an active run from the records of killed runs")
  func activeRun() async throws {
    let scratch = try ScratchFolder()
    let folder = scratch.file("state")
    let clock = ManualClock()
    // An old record can have the same PID, because PIDs are reused.
    try scratch.write("", to: "state/runs/20261120T000000Z-\(getpid()).jsonl")
    #expect(RunHistory.activeRuns(in: folder) == [])
    let path = try await RunLock.withLock(in: folder, clock: clock) {
      #expect(RunHistory.activeRuns(in: folder) == [])
      let record = try RunRecord(in: folder, clock: clock)
      #expect(RunHistory.activeRuns(in: folder).map(\.path) == [record.path])
      return record.path
    }
    #expect(RunHistory.activeRuns(in: folder) == [])
    let name = "20261121T054532Z-\(getpid())"
    for text in ["20261121T054532Z", name, "\(name).jsonl", path] {
      #expect(try RunHistory.find(text, in: folder).path == path)
    }
    try scratch.write("", to: "state/runs/20261121T054532Z-1.jsonl")
    #expect(throws: Diagnostic.self) { try RunHistory.find("20261121T054532Z", in: folder) }
    let error = #expect(throws: Diagnostic.self) { try RunHistory.find(name + "x", in: folder) }
    #expect(error?.remedy == "did you mean \"\(name)\"?")
  }

  @Test(
    "the run record of a multi-phase command has no result until the whole command ends",
    arguments: [RunSummary.Verdict.done, .failed, .interrupted])
  func phases(verdict: RunSummary.Verdict) async throws {
    let scratch = try ScratchFolder()
    let folder = scratch.file("state")
    let record = try RunRecord(in: folder, hasPhases: true)
    let start = Event.runStarted(.init(changes: [:], steps: 1, parallelism: 1))
    let end = Event.runEnded(.init(verdict: .done, steps: [:], seconds: 1))
    for event in [start, end, start, end] {
      await record.report(event)
      let reading = try RunHistory.read(record.path)
      #expect(!reading.isComplete && RunTimeline(reading.lines).end == nil)
      #expect(await record.excerpt.end == nil)
    }
    #expect(RunHistory.activeRuns(in: folder).map(\.path) == [record.path])
    await record.endPhases(verdict)
    let run = RunExcerpt(started: "", events: try RunHistory.read(record.path).lines.map(\.event))
    #expect(run.end?.verdict == verdict && run.seconds == 2)
  }

  @Test("allows concurrent runs only for different clusters")
  func clusters() async throws {
    let scratch = try ScratchFolder()
    let folder = scratch.file("state")
    try await RunLock.withLock(for: "home", in: folder) {
      try await RunLock.withLock(for: "lab", in: folder) {
        await #expect(throws: RunLock.HeldError.self) {
          try await RunLock.withLock(for: "home", in: folder) {}
        }
        await #expect(throws: RunLock.HeldError.self) {
          try await RunLock.withLock(for: "lab", in: folder) {}
        }
      }
    }
    for cluster in ["home", "lab"] { try await RunLock.withLock(for: cluster, in: folder) {} }
  }

  @Test("releases the run lock if the operation throws an error")
  func releaseAfterFailure() async throws {
    let scratch = try ScratchFolder()
    let folder = scratch.file("state")
    await #expect(throws: Diagnostic.self) {
      try await RunLock.withLock(in: folder) { throw Diagnostic("no") }
    }
    try await RunLock.withLock(in: folder) {}
  }
}
