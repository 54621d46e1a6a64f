import HelixModel
import HelixPlan

// An event is encoded as one flat object: the payload's keys, plus the event name under "event".
extension Event: Codable {
  private enum Key: String, CodingKey { case event }

  private enum Name: String, Codable {
    case factGatheringStarted = "host-asked"
    case factGatheringFinished = "host-answered"
    case factGatheringFailed = "host-silent"
    case runStarted = "run-started"
    case stepWaiting = "step-waiting"
    case stepStarted = "step-started"
    case instructionStarted = "instruction-started"
    case note
    case uploading
    case stepEnded = "step-ended"
    case runStopping = "run-stopping"
    case runEnded = "run-ended"
  }

  private var nameAndPayload: (name: Name, payload: any Encodable) {
    switch self {
    case .factGatheringStarted(let payload): (.factGatheringStarted, payload)
    case .factGatheringFinished(let payload): (.factGatheringFinished, payload)
    case .factGatheringFailed(let payload): (.factGatheringFailed, payload)
    case .runStarted(let payload): (.runStarted, payload)
    case .stepWaiting(let payload): (.stepWaiting, payload)
    case .stepStarted(let payload): (.stepStarted, payload)
    case .instructionStarted(let payload): (.instructionStarted, payload)
    case .note(let payload): (.note, payload)
    case .uploading(let payload): (.uploading, payload)
    case .stepEnded(let payload): (.stepEnded, payload)
    case .runStopping(let payload): (.runStopping, payload)
    case .runEnded(let payload): (.runEnded, payload)
    }
  }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Key.self)
    let (name, payload) = nameAndPayload
    try container.encode(name, forKey: .event)
    try payload.encode(to: encoder)
  }

  package init(from decoder: any Decoder) throws {
    let name = try decoder.container(keyedBy: Key.self).decode(Name.self, forKey: .event)
    self =
      switch name {
      case .factGatheringStarted: .factGatheringStarted(try FactGatheringStarted(from: decoder))
      case .factGatheringFinished: .factGatheringFinished(try FactGatheringFinished(from: decoder))
      case .factGatheringFailed: .factGatheringFailed(try FactGatheringFailed(from: decoder))
      case .runStarted: .runStarted(try RunStarted(from: decoder))
      case .stepWaiting: .stepWaiting(try StepWaiting(from: decoder))
      case .stepStarted: .stepStarted(try StepStarted(from: decoder))
      case .instructionStarted: .instructionStarted(try InstructionStarted(from: decoder))
      case .note: .note(try Note(from: decoder))
      case .uploading: .uploading(try Uploading(from: decoder))
      case .stepEnded: .stepEnded(try StepEnded(from: decoder))
      case .runStopping: .runStopping(try RunStopping(from: decoder))
      case .runEnded: .runEnded(try RunEnded(from: decoder))
      }
  }
}

extension Event.StepEnded: Codable {
  private enum Key: String, CodingKey { case step, seconds, outcome, diagnostic, blame, voters }

  package func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Key.self)
    try container.encode(step, forKey: .step)
    try container.encode(seconds, forKey: .seconds)
    try container.encode(outcome.name, forKey: .outcome)
    try container.encodeIfPresent(voters, forKey: .voters)
    switch outcome {
    case .failed(let diagnostic): try container.encode(diagnostic, forKey: .diagnostic)
    case .skipped(let blame): try container.encode(blame, forKey: .blame)
    case .done, .interrupted, .notStarted: break
    }
  }

  package init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: Key.self)
    step = try container.decode(StepID.self, forKey: .step)
    seconds = try container.decode(Double.self, forKey: .seconds)
    voters = try container.decodeIfPresent(Event.Voters.self, forKey: .voters)
    let name = try container.decode(String.self, forKey: .outcome)
    switch name {
    case "done": outcome = .done
    case "interrupted": outcome = .interrupted
    case "not-begun": outcome = .notStarted
    case "failed": outcome = .failed(try container.decode(Diagnostic.self, forKey: .diagnostic))
    case "skipped":
      outcome = .skipped(blame: try container.decode(StepID.self, forKey: .blame))
    default:
      throw DecodingError.dataCorruptedError(
        forKey: .outcome, in: container, debugDescription: "unknown outcome \"\(name)\"")
    }
  }
}
