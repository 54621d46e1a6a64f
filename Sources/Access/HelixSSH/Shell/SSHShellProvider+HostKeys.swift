package import HelixModel

extension SSHShellProvider {
  /// A login failure caused by an unknown host key.
  ///
  /// `owner` is the host that presented the key: either the target or one of its jump hosts.
  private struct UnknownKeyFailure: Sendable {
    let owner: SSHSettings
    let key: HostKey?
  }

  /// Collects the unknown keys of all hosts, and stores them if `confirm` returns true.
  ///
  /// Only hosts without a known_hosts entry are contacted. If a jump host is unknown, its key must be accepted first.
  /// The keys of the hosts behind it are then confirmed in a separate prompt.
  ///
  /// - Returns: The keys that remain unknown, for the caller to report. Their login errors are marked as reported.
  /// - Throws: a `Diagnostic` when a known_hosts file cannot be written.
  package func reviewHostKeys(
    of hosts: [Host], confirm: @Sendable ([UnknownHostKey]) async -> Bool
  ) async throws(Diagnostic) -> [UnknownHostKey] {
    var pending: [SSHSettings] = []
    for host in hosts {
      // Skip hosts with invalid settings. The error is reported when the first command runs.
      if let settings = try? await settingsCache.settings(of: host) { pending.append(settings) }
    }
    var (accepted, remaining): ([UnknownHostKey], [UnknownHostKey]) = ([], [])
    while !pending.isEmpty {
      let found = await unknownKeys(of: pending).filter { !accepted.contains($0.key) }
      let offered = found.map(\.key).filter(\.allowsPrompt).uniqued()
      let isConfirmed = offered.isEmpty ? false : await confirm(offered)
      if isConfirmed {
        for key in offered { try await store(key) }
        accepted += offered
      }
      pending = []
      for (target, key) in found {
        if isConfirmed, key.allowsPrompt {
          savedLoginErrors[target] = nil
          pending.append(target)
        } else {
          savedLoginErrors[target]?.isReported = true
          remaining.append(key)
        }
      }
    }
    return remaining.uniqued()
  }

  /// Returns the first unknown key on the route to each host.
  private func unknownKeys(
    of targets: [SSHSettings]
  ) async -> [(target: SSHSettings, key: UnknownHostKey)] {
    var unlisted: [SSHSettings] = []
    for target in targets where await keyStore.lacksKnownHostsEntry(for: target) {
      unlisted.append(target)
    }
    let rejections = await inParallel(unlisted) { await self.probeHostKey(of: $0) }
    let fetched = await inParallel(rejections.values.filter { $0.key == nil }.map(\.owner)) {
      await self.fetchKey(of: $0)
    }
    var found: [(target: SSHSettings, key: UnknownHostKey)] = []
    for target in unlisted {
      guard let owner = rejections[target]?.owner,
        let key = rejections[target]?.key ?? fetched[owner],
        await keyStore.isUnknown(key, of: owner)
      else { continue }
      let canStore = (owner.userKnownHostsFiles.first ?? "/dev/null") != "/dev/null"
      let unknown = UnknownHostKey(
        settings: owner, key: key, isJumpHost: owner != target,
        allowsPrompt: canStore && owner.allowsHostKeyPrompt && target.allowsHostKeyPrompt)
      found.append((target, unknown))
    }
    return found
  }

  /// Tries to log in, and returns the details if the login fails on an unknown host key.
  ///
  /// The host's first command reuses the connection, or throws the saved login error.
  private func probeHostKey(of target: SSHSettings) async -> UnknownKeyFailure? {
    do {
      _ = try await link(to: target).liveSession()
      return nil
    } catch {
      guard let error = error as? SSHError else { return nil }
      savedLoginErrors[target] = error.diagnostic(target)
      return error.unknownHostKey(target).map { UnknownKeyFailure(owner: $0.owner, key: $0.key) }
    }
  }

  private func fetchKey(of owner: SSHSettings) async -> HostKey? {
    await keyStore.fetchWithOpenSSH(keyOf: owner, limiter: limiter, report: report)
  }

  private func store(_ unknown: UnknownHostKey) async throws(Diagnostic) {
    // Check again that the key is unknown. Several hosts may share one entry, and another process may have added the
    // entry during the prompt.
    guard let file = unknown.file, await keyStore.isUnknown(unknown.key, of: unknown.settings)
    else { return }
    do {
      try await keyStore.knownHostsCache.append(unknown.key, name: unknown.address, to: file)
    } catch {
      var failure = error.diagnostic(unknown.settings)
      // Omit the address from the error, because it may be a secret.
      failure.place = .host(unknown.host, address: nil)
      throw failure
    }
  }

  private func inParallel<Value: Sendable>(
    _ hosts: [SSHSettings], _ work: @escaping @Sendable (SSHSettings) async -> Value?
  ) async -> [SSHSettings: Value] {
    await withTaskGroup(of: (SSHSettings, Value?).self) { group in
      for host in Set(hosts) { group.addTask { (host, await work(host)) } }
      return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
    }
  }
}
