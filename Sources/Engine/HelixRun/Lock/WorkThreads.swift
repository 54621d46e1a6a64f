import Dispatch

/// Runs the work of a command outside Swift's cooperative thread pool, which stays free to renew the lock.
///
/// That pool has one thread for each core, and also runs the timers. A few tasks that compute, or wait for the reader of
/// the output, would stop all others. An unstructured task does not inherit this executor, so it must name it.
package final class WorkThreads: TaskExecutor {
  package static let shared: WorkThreads = WorkThreads()

  /// Runs the job on a serial queue of its own, for which Dispatch starts a thread if none is idle.
  ///
  /// The job may be an actor that the renewal also calls, so it must not wait for other jobs.
  package func enqueue(_ job: consuming ExecutorJob) {
    let job: UnownedJob = UnownedJob(job)
    DispatchQueue(label: "helix.work").async {
      job.runSynchronously(on: self.asUnownedTaskExecutor())
    }
  }
}
