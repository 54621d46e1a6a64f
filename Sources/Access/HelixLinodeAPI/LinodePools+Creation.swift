internal import HelixModel
internal import HelixSystem

// MARK: - Creating machines

extension LinodePools {
  /// Starts creating the missing machines of a pool, unless a task is already doing so.
  func create(for pool: PoolConfiguration.Pool) {
    let name = pool.template.pool
    failures = failures.filter { ContinuousClock.now - $0.value.time < Self.retryDelay }
    guard creating[name] == nil, next(of: pool) != nil else { return }
    creating[name] = Task {
      await createPending(of: pool)
      creating[name] = nil
    }
  }

  /// Whether scaling is paused because the cluster has moved to another site.
  ///
  /// Also true if the marker file is unreadable. Stopping k3s is not enough to prevent new machines. The site check
  /// evicts all pods before it stops k3s, and the evictions trigger a scale-up. A creation task that is already running
  /// does not need the Kubernetes API.
  var isPaused: Bool {
    do throws(SystemError) {
      return try LocalFile.read(movedMarker)?.isEmpty == false
    } catch {
      return true
    }
  }

  /// Returns the name of the next machine to create; nil while pools are paused.
  ///
  /// Also returns nil while any node's machine is missing from Linode's list. The token may belong to another account,
  /// in which case every machine would be created and billed a second time.
  private func next(of pool: PoolConfiguration.Pool) -> String? {
    guard let known, known.lost.isEmpty, !isPaused else { return nil }
    return known.pending(pool).first { failures[$0] == nil }
  }

  private func createPending(of pool: PoolConfiguration.Pool) async {
    let name = pool.template.pool
    do throws(NodeGroupError) {
      let userData = try await userData(of: name)
      // Recompute the next name each time, because the desired size may change during the loop.
      while let machine = next(of: pool) { await create(machine, userData, in: pool) }
    } catch {
      log("failed to create instances in pool \(name): \(error.message)")
    }
  }

  private func userData(of pool: String) async throws(NodeGroupError) -> SecretValue {
    let text = String(
      decoding: try PoolConfiguration.bytes(of: "\(directory)/\(pool).user-data"), as: UTF8.self)
    let token = try await cluster.joinToken()
    return SecretValue(text.replacing(PoolSizes.joinTokenPlaceholder, with: token))
  }

  private func create(
    _ machine: String, _ userData: SecretValue, in pool: PoolConfiguration.Pool
  ) async {
    let name = pool.template.pool
    do {
      let id = try await client.create(
        machine, from: pool.template, cluster: caHash, userData: userData)
      known?.add(
        LinodeMachine(
          id: id, name: machine, pool: name, cluster: LinodeMachine.caHashPrefix(caHash),
          template: pool.template.digest, status: "provisioning", created: 0))
      counts.created[name, default: 0] += 1
      log("created \(machine)")
    } catch {
      let why = unavailable(error).message
      counts.failed[name, default: 0] += 1
      failures[machine] = Failure(
        instance: .init(code: "linode", message: why), time: ContinuousClock.now)
      log("failed to create \(machine): \(why)")
    }
  }
}
