import HelixModel
import HelixPlan

extension Instruction {
  /// The script that the instruction runs on the host, if it has one.
  var script: String? {
    switch self {
    case .run(let script), .learn(_, let script): script
    case .launch(let launch): launch.script
    case .wait(let wait): wait.script
    case .feed(let feed): feed.script
    case .fetch(let fetch): fetch.script
    case .download(let download): download.script
    case .replicate(let replica): replica.script
    case .reboot, .write, .install, .upload, .provider: nil
    }
  }
}

extension FactRequest {
  /// Redacts the output of `script` as an observer does, by default with the key of `ShellHost.ask`.
  func redacting(
    _ output: String,
    fingerprint: ([UInt8]) -> String = { keyedFingerprint(of: $0, key: SecretValue("key")) }
  ) -> String {
    RawText.redacting(output, by: redaction, fingerprint: fingerprint)
  }

  /// A standalone script that runs this fact request and prints its output.
  var script: String {
    guard let batchScript else { return renderScript(Script(lines: [setup ?? "", program])) }
    return """
      helix_begin() { :; }
      helix_end() { :; }
      printf '0\\t%s\\n' \(shellQuoted(command)) | (eval \(shellQuoted(renderScript(batchScript))))
      """
  }
}
