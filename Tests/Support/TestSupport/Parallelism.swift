import Glibc

// Limit the number of parallel tests. By default, Swift Testing starts all test cases at once, so their time limits
// expire while they wait for a thread. Swift 6.3 reads the limit from an environment variable, and only a load-time
// initializer can set that variable early enough.
#if compiler(>=6.3)
  @section(".init_array") @used
  private let limitParallelTests: @convention(c) () -> Void = {
    // The cooperative pool has one thread per processor, and many tests block theirs while a child process runs.
    // With more tests than threads, an async test waits for one of those after each suspension, and can time out.
    let width = sysconf(Int32(_SC_NPROCESSORS_ONLN))
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", String(width), 0)
  }
#endif
