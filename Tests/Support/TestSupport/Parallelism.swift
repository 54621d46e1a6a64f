import Glibc

// Limit the number of parallel tests. By default, Swift Testing starts all test cases at once, so their time limits
// expire while they wait for a thread. Swift 6.3 reads the limit from an environment variable, and only a load-time
// initializer can set that variable early enough.
#if compiler(>=6.3)
  @section(".init_array") @used
  private let limitParallelTests: @convention(c) () -> Void = {
    // Run two tests per processor, because many tests wait for a server or a child process.
    let width = 2 * sysconf(Int32(_SC_NPROCESSORS_ONLN))
    setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", String(width), 0)
  }
#endif
