/// The power state of the Linode pools.
extension MoveSimulation {
  struct Pool {
    var isPoweredOn = true
    /// Whether the last start of the primary site kept the unreachable pool nodes.
    var keepsNodes = false
  }

  func startPool() {
    log("power on the pool")
    pool.isPoweredOn = true
  }

  func stopPool() {
    log("power off the pool")
    pool.isPoweredOn = false
  }
}
