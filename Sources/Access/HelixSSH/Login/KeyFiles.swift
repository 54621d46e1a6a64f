import HelixModel

/// Reads and decrypts each key file once for all hosts.
actor KeyFiles {
  /// The maximum number of passphrase attempts.
  fileprivate static let maximumAttempts = 3

  /// A pending or completed passphrase prompt.
  private struct PassphraseRequest {
    let task: Task<Result<PrivateKey, KeyFileProblem>, Never>
    var waiterCount = 0
    var isFinished = false
  }

  nonisolated let prompter: any Prompter
  private var files: [String: Task<Result<KeyFile?, KeyFileProblem>, Never>] = [:]
  private var certificates: [String: Task<HostKey?, Never>] = [:]
  private var passphraseRequests: [String: PassphraseRequest] = [:]

  init(prompter: any Prompter) { self.prompter = prompter }

  /// Returns the key in a file, or nil if the file does not exist.
  func load(_ path: String) async -> Result<KeyFile?, KeyFileProblem> {
    if let reading = files[path] { return await reading.value }
    let reading = Task { await blocking { KeyFile.load(path) } }
    files[path] = reading
    return await reading.value
  }

  /// Returns the certificate in a file, or nil if it cannot be read.
  func certificate(in path: String) async -> HostKey? {
    if let reading = certificates[path] { return await reading.value }
    let reading = Task { await blocking { KeyFile.publicKey(in: path) } }
    certificates[path] = reading
    return await reading.value
  }

  /// Returns a file's private key; concurrent callers share one passphrase prompt.
  ///
  /// The prompt is cancelled when all callers have been cancelled.
  func unlock(_ file: KeyFile) async -> Result<PrivateKey, KeyFileProblem> {
    let text: ParsedKeyFile
    switch file.secret {
    case .unencrypted(let key): return .success(key)
    case .locked(let locked): text = locked
    case .hardware, .absent: return .failure(.missing(path: file.path))
    }
    var current =
      passphraseRequests[file.path]
      ?? PassphraseRequest(
        task: Task { [prompter] in await text.unlock(asking: prompter).map(\.key) })
    current.waiterCount += 1
    passphraseRequests[file.path] = current
    let task = current.task
    let result = await withTaskCancellationHandler {
      await task.value
    } onCancel: {
      Task { await self.removeWaiter(file.path) }
    }
    if passphraseRequests[file.path]?.task == task {
      passphraseRequests[file.path]?.isFinished = true
    }
    return result
  }

  /// Returns whether the user still needs to enter the passphrase for a key file.
  func needsPassphrase(for file: KeyFile) -> Bool {
    file.isLocked && passphraseRequests[file.path]?.isFinished != true
  }

  private func removeWaiter(_ path: String) {
    guard var current = passphraseRequests[path] else { return }
    current.waiterCount -= 1
    passphraseRequests[path] = current
    guard current.waiterCount == 0 else { return }
    current.task.cancel()
    passphraseRequests[path] = nil
  }
}

extension ParsedKeyFile {
  /// Prompts for the passphrase until it is correct or no attempts remain.
  ///
  /// Key derivation runs on a separate queue.
  func unlock(
    asking prompter: any Prompter
  ) async -> Result<(key: PrivateKey, passphrase: SecretValue), KeyFileProblem> {
    // Use OpenSSH's exact prompt, because askpass programs match on its text.
    var question = "Enter passphrase for key '\(path)': "
    for attempt in 1...KeyFiles.maximumAttempts {
      let passphrase: SecretValue
      do throws(PromptFailure) {
        passphrase = try await prompter.ask(question)
      } catch {
        return .failure(.encrypted(path: path, error))
      }
      let opened = await blocking { () -> Result<PrivateKey, ParsedKeyFile.DecodingFailure> in
        do throws(ParsedKeyFile.DecodingFailure) {
          return .success(try self.key(passphrase: passphrase))
        } catch {
          return .failure(error)
        }
      }
      switch opened {
      case .success(let key): return .success((key, passphrase))
      case .failure(.problem(let problem)): return .failure(problem)
      case .failure(.wrongPassphrase) where attempt == KeyFiles.maximumAttempts: break
      case .failure(.wrongPassphrase):
        question = "Bad passphrase, try again for key '\(path)': "
      }
    }
    return .failure(.wrongPassphrase(path: path, tries: KeyFiles.maximumAttempts))
  }
}
