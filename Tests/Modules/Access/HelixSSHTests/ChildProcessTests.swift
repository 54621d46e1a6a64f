import Foundation
import TestSupport
import Testing

@testable import HelixSSH

@Suite("child processes", .timeLimit(.minutes(1)))
struct ChildProcessTests {
  let loop = EventLoop.next()

  private func start(_ script: String) throws -> ChildProcess {
    try ChildProcess(
      ["/bin/sh", "-c", script], environment: ChildProcess.currentEnvironment(),
      input: open("/dev/null", O_RDONLY | O_CLOEXEC),
      output: open("/dev/null", O_WRONLY | O_CLOEXEC), loop: loop)
  }

  @Test("reports the exit status and the last lines of stderr")
  func exitStatusAndStderr() async throws {
    let child = try start("echo first >&2; printf 'a\\033[31mb\\n' >&2; exit 7")
    #expect(await child.waitForExit(within: .seconds(30)) == 7)
    #expect(child.standardErrorTail == ["first", "a\u{FFFD}[31mb"])
    // The process has been reaped.
    #expect(kill(child.id, 0) == -1)
    #expect(await child.waitForExit(within: .seconds(30)) == 7)
  }

  @Test("reports 128 plus the signal number for a killed process")
  func signal() async throws {
    let child = try start("kill -KILL $$")
    #expect(await child.waitForExit(within: .seconds(30)) == 128 + 9)
  }

  @Test("terminating a process kills its whole process group")
  func terminatesProcessGroup() async throws {
    let mark = "33\(UInt16.random(in: 1000...9999))"
    let child = try start("trap '' TERM; sleep \(mark) & sleep \(mark); wait")
    #expect(await child.waitForExit(within: .milliseconds(100)) == nil)
    child.terminate()
    child.terminate()
    #expect(await child.waitForExit(within: .seconds(30)) == 128 + 9)
    // Poll, because there is no exit notification for grandchildren.
    #expect(
      try await eventually { try runLocally("/usr/bin/pgrep", "-f", "slee[p] \(mark)").isEmpty })
  }

  @Test("keeps only the last lines of long output")
  func longOutput() async throws {
    let child = try start("yes word | head -n 500000 >&2; echo end >&2")
    #expect(await child.waitForExit(within: .seconds(30)) == 0)
    #expect(child.standardErrorTail.last == "end")
    #expect(child.standardErrorTail.count == 8)
  }

  @Test("waiting for a process to exit does not wait for its background children")
  func backgroundProcess() async throws {
    let child = try start("sleep 50 >&2 & echo done >&2")
    #expect(await child.waitForExit(within: .seconds(30)) == 0)
    #expect(child.standardErrorTail == ["done"])
  }

  @Test("connects a command to a socket without leaking other descriptors")
  func commandOnSocket() async throws {
    let unrelated = open("/dev/null", O_RDONLY)
    defer { close(unrelated) }
    let (descriptor, child) = try ChildProcess.startWithSocket(
      "sh -c 'ls /proc/self/fd >&2; read -r line; echo \"got $line\"'", loop: loop)
    defer { close(descriptor) }
    #expect(fcntl(descriptor, F_GETFL) & O_NONBLOCK != 0)
    #expect(fcntl(descriptor, F_GETFD) & FD_CLOEXEC != 0)
    #expect(write(descriptor, "hello\n", 6) == 6)
    #expect(await child.waitForExit(within: .seconds(30)) == 0)
    // Descriptor 3 is the directory that ls has opened.
    #expect(child.standardErrorTail == ["0", "1", "2", "3"])
    var buffer = [UInt8](repeating: 0, count: 100)
    let count = read(descriptor, &buffer, 100)
    #expect(String(decoding: buffer.prefix(max(0, count)), as: UTF8.self) == "got hello\n")
    #expect(read(descriptor, &buffer, 100) == 0)
  }

  @Test("names a missing program in the error")
  func missingProgram() {
    #expect(throws: SSHError.cannotStart(program: "/no/such", reason: "no such file or directory"))
    {
      try ChildProcess(
        ["/no/such"], environment: [], input: open("/dev/null", O_RDONLY),
        output: open("/dev/null", O_WRONLY), loop: loop)
    }
  }
}
