internal import HelixModel
internal import HelixSystem

// MARK: - Creating machines

extension LinodePools {
  /// Starts creating the missing machines of a pool, unless a task is already doing so.
  func startCreatingMachines(for pool: PoolConfiguration.Pool) {
    let name = pool.template.pool
    failures = failures.filter { ContinuousClock.now - $0.value.time < Self.retryDelay }
    guard creationTasks[name] == nil, nextMachineName(of: pool) != nil else { return }
    creationTasks[name] = Task {
      await createPendingMachines(of: pool)
      creationTasks[name] = nil
    }
  }

  /// Whether scaling is paused because a marker file indicates that another site is active.
  ///
  /// Also true if the marker file is unreadable. The pause is needed because stopping k3s on an inactive site does not
  /// prevent new machines. The site check evicts all pods first, which triggers a scale-up, and a running creation task
  /// continues without the Kubernetes API. The eviction also makes machines with volumes look unneeded.
  var isPaused: Bool {
    do throws(SystemError) {
      return try LocalFile.read(inactiveSiteMarkerPath)?.isEmpty == false
    } catch {
      return true
    }
  }

  func requireActiveSite() throws(NodeGroupError) {
    guard !isPaused else {
      throw NodeGroupError(
        .unavailable, "scaling is paused because the cluster has moved to another site")
    }
  }

  /// Returns the name of the next machine to create; nil while pools are paused, or this pool is stopped.
  ///
  /// Also returns nil while any node's machine is missing from Linode's list. A missing machine can mean that the API
  /// token belongs to another account, in which case every machine would be created and billed a second time.
  private func nextMachineName(of pool: PoolConfiguration.Pool) -> String? {
    guard let knownMachines, knownMachines.orphanedNodes.isEmpty, !isPaused,
      stopReason(of: pool.template.pool) == nil
    else { return nil }
    return knownMachines.pendingNames(pool).first { failures[$0] == nil }
  }

  private func createPendingMachines(of pool: PoolConfiguration.Pool) async {
    let name = pool.template.pool
    do throws(NodeGroupError) {
      let userData = try await userData(of: name)
      // Recompute the next name each time, because the desired size may change during the loop.
      while let machine = nextMachineName(of: pool) { await create(machine, userData, in: pool) }
    } catch {
      log("failed to create instances in pool \(name): \(error.message)")
    }
  }

  private func userData(of pool: String) async throws(NodeGroupError) -> SecretValue {
    let text = String(
      decoding: try PoolConfiguration.bytes(of: "\(directory)/\(pool).user-data"), as: UTF8.self)
    let token = try await cluster.joinToken()
    return SecretValue(text.replacing(UserData.joinTokenPlaceholder, with: token))
  }

  private func create(
    _ machine: String, _ userData: SecretValue, in pool: PoolConfiguration.Pool
  ) async {
    let name = pool.template.pool
    do {
      let id = try await client.create(
        machine, from: pool.template, cluster: caHash, userData: userData)
      joinHistory.addCreatedMachine(id, now: now())
      knownMachines?.add(
        LinodeMachine(
          id: id, name: machine, pool: name, cluster: LinodeMachine.caHashPrefix(caHash),
          template: pool.template.digest, status: "provisioning", created: 0))
      counts.created[name, default: 0] += 1
      log("created \(machine)")
    } catch {
      let why = unavailableError(error).message
      counts.failed[name, default: 0] += 1
      failures[machine] = CreationFailure(
        instance: .init(code: "linode", message: why), time: ContinuousClock.now)
      log("failed to create \(machine): \(why)")
    }
  }
}
