import HelixModel

/// The connection to the daemon was lost; the request may or may not have been executed.
struct DaemonConnectionLoss: Error, Hashable {
  /// The daemon has not even looked at the request.
  var wasNeverRead: Bool
}

/// A run's end of the socket: many requests at once over one connection.
final class DaemonConnection: Sendable {
  /// How long to wait for a daemon that does not respond.
  private static let silenceLimit = Duration.seconds(20)

  /// Who waits for an answer, and hears how far things are.
  fileprivate struct Waiter {
    let answer = Promise<DaemonMessage>()
    let progress: @Sendable (FileTransfer.Progress) -> Void
  }

  fileprivate struct State {
    var lastNumber = 0
    var waiting: [Int: Waiter] = [:]
    /// The links that are open, by their settings.
    var links: [SSHSettings: Int] = [:]
    /// Questions to the person, answered or not.
    var asking: [Task<Void, Never>] = []
    /// No request above this one will be looked at.
    var lastRead = Int.max
    var isLost = false
    /// Something has come since the last look.
    var hasHeard = true
  }

  private let stream: FrameStream
  private let report: @Sendable (SSHEvent) -> Void
  private let prompter: any Prompter
  private let state = Lock(State())
  private let requestLimiter = RequestLimiter()
  private let welcome = Promise<Int>()

  /// Takes over a connected socket.
  init(
    descriptor: Int32, report: @escaping @Sendable (SSHEvent) -> Void,
    prompter: any Prompter
  ) {
    stream = FrameStream(descriptor: descriptor, loop: .next())
    self.report = report
    self.prompter = prompter
  }

  /// Whether it can be used.
  var isUp: Bool { state.withLock(\.isUsable) }

  /// Greets the daemon; its protocol version, or nil when it does not answer within the limit.
  func greet(keep: Duration, limit: Duration) async -> Int? {
    await stream.begin(onFrame: { self.take($0) }, onEnd: { self.lose() })
    stream.send(ClientMessage.hello(keep: keep).frame(0))
    let version = try? await welcome.value(
      within: limit, on: stream.loop,
      otherwise: .failure(DaemonConnectionLoss(wasNeverRead: true)))
    guard let version else {
      close()
      return nil
    }
    listenForLife()
    return version
  }

  func close() { stream.close() }

  /// Asks for something and waits for the answer; when the task is cancelled, so is the request.
  ///
  /// - Throws: a `DaemonConnectionLoss`, a `Diagnostic` from the daemon, or `CancellationError`.
  func request(
    _ message: ClientMessage,
    progress: @escaping @Sendable (FileTransfer.Progress) -> Void = { _ in }
  ) async throws -> (reply: DaemonMessage, number: Int) {
    let weight = message.weight
    try await requestLimiter.take(weight)
    defer { requestLimiter.giveBack(weight) }
    let waiter = Waiter(progress: progress)
    // Numbers must reach the daemon in their order, so the frame is sent under the same lock.
    let number = state.withLock { state -> Int? in
      guard state.isUsable else { return nil }
      state.hasHeard = true
      state.lastNumber += 1
      state.waiting[state.lastNumber] = waiter
      stream.send(message.frame(state.lastNumber))
      return state.lastNumber
    }
    guard let number else { throw DaemonConnectionLoss(wasNeverRead: true) }
    do {
      let reply = try await waiter.answer.value()
      if case .failed(let diagnostic) = reply { throw diagnostic }
      return (reply, number)
    } catch let error as CancellationError {
      let isUnderWay = state.withLock { $0.waiting.removeValue(forKey: number) != nil }
      if isUnderWay { stream.send(ClientMessage.cancel.frame(number)) }
      throw error
    }
  }

  /// The link to a host; its session is made, and works, when it is asked for first.
  func link(with settings: SSHSettings) async throws -> Int {
    if let link = state.withLock({ $0.links[settings] }) { return link }
    // The number of the request is the link's name.
    let number = try await request(.open(settings)).number
    state.withLock { $0.links[settings] = number }
    return number
  }
}

// MARK: - What the daemon says

extension DaemonConnection {
  private func take(_ frame: Frame) {
    guard let message = DaemonMessage(frame) else { return close() }
    state.withLock { $0.hasHeard = true }
    switch message {
    case .alive: return
    case .welcome(let version): welcome.settle(.success(version))
    case .event(let event): report(event)
    case .ask(let question):
      let asking = Task {
        let answer = await PromptAnswer(of: question, from: prompter)
        stream.send(ClientMessage.answer(answer).frame(frame.number))
      }
      state.withLock { $0.asking.append(asking) }
    case .progress(let progress):
      state.withLock { $0.waiting[frame.number]?.progress }?(progress)
    case .shutdown(let last): lose(after: last)
    case .done, .output, .failed, .links:
      let waiter = state.withLock { $0.waiting.removeValue(forKey: frame.number) }
      waiter?.answer.settle(.success(message))
    }
  }

  /// The requests after the last one that was read can be made elsewhere.
  private func lose(after last: Int) {
    let unread = state.withLock { state in
      state.lastRead = last
      let unread = state.waiting.filter { $0.key > last }
      for number in unread.keys { state.waiting[number] = nil }
      return unread
    }
    for waiter in unread.values {
      waiter.answer.settle(.failure(DaemonConnectionLoss(wasNeverRead: true)))
    }
  }

  private func lose() {
    let (waiting, asking) = state.withLock { state in
      state.isLost = true
      defer { (state.waiting, state.asking) = ([:], []) }
      return (state.waiting, state.asking)
    }
    for question in asking { question.cancel() }
    welcome.settle(.failure(DaemonConnectionLoss(wasNeverRead: true)))
    for waiter in waiting.values {
      waiter.answer.settle(.failure(DaemonConnectionLoss(wasNeverRead: false)))
    }
  }

  /// The daemon says something every few seconds while it owes an answer.
  private func listenForLife() {
    _ = stream.loop.schedule(after: Self.silenceLimit) { [weak self] in
      guard let self else { return }
      let (isSilent, isOver) = state.withLock { state in
        defer { state.hasHeard = state.waiting.isEmpty }
        return (!state.hasHeard && !state.waiting.isEmpty, state.isLost)
      }
      if isSilent { return close() }
      if !isOver { listenForLife() }
    }
  }
}

extension DaemonConnection.State {
  fileprivate var isUsable: Bool { !isLost && lastRead == Int.max }
}

/// Limits the concurrent requests of a run, and so the daemon's memory.
final class RequestLimiter: Sendable {
  /// What all requests under way may weigh; a daemon hangs up on those who take twice as much.
  static let limit = 256 * 1024 * 1024
  /// What any request weighs.
  static let least = 64 * 1024

  fileprivate struct State {
    var used = 0
    var waiting: [(weight: Int, turn: Promise<Void>)] = []
  }

  private let state = Lock(State())

  /// A request's weight: what the daemon has to hold for it.
  static func weight(of command: Command) -> Int {
    switch command.input {
    case .nothing, .file: least
    case .text(let text): least + text.utf8.count
    case .secret(let secret): least + secret.reveal().count
    }
  }

  /// The weights of the queued requests, oldest first.
  var waitingWeights: [Int] { state.withLock { $0.waiting.map(\.weight) } }

  /// Waits until there is room; what was taken must be given back.
  func take(_ weight: Int) async throws {
    let turn = Promise<Void>()
    state.withLock { state in
      state.waiting.append((weight, turn))
      state.admit()
    }
    try await turn.value()
  }

  func giveBack(_ weight: Int) {
    state.withLock { state in
      state.used -= weight
      state.admit()
    }
  }
}

extension RequestLimiter.State {
  /// Lets in who is next, unless they have given up.
  fileprivate mutating func admit() {
    while let next = waiting.first, used == 0 || used + next.weight <= RequestLimiter.limit {
      waiting.removeFirst()
      if next.turn.settle(.success(())) { used += next.weight }
    }
  }
}
