import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite("the socket of the connection daemon", .timeLimit(.minutes(1)))
struct DaemonSocketTests {
  private let scratch: ScratchFolder
  private let place: DaemonSocket

  init() throws {
    scratch = try ScratchFolder()
    place = DaemonSocket(folder: scratch.file("keep"), identity: ["a"])
  }

  private func mode(_ path: String) -> UInt32 {
    var status = stat()
    return lstat(path, &status) == 0 ? status.st_mode & 0o777 : 0
  }

  @Test("the folder and the socket are the user's alone from the start")
  func modes() throws {
    try place.prepare()
    let listener = try place.listen()
    defer { close(listener) }
    #expect(mode(place.folder) == 0o700)
    #expect(mode(place.path) == 0o600)
  }

  @Test("a folder that others can enter is refused, and left as it is")
  func openFolder() throws {
    mkdir(place.folder, 0o755)
    chmod(place.folder, 0o755)
    let error = #expect(throws: Diagnostic.self) { try place.prepare() }
    #expect(error?.reason == "its mode is 755, so others could use them")
    #expect(mode(place.folder) == 0o755)
  }

  @Test("a link in the folder's place is refused")
  func link() throws {
    let other = scratch.file("other")
    mkdir(other, 0o700)
    symlink(other, place.folder)
    let error = #expect(throws: Diagnostic.self) { try place.prepare() }
    #expect(error?.reason == "it is not a folder, so others could use them")
  }

  @Test("another user's folder is refused", .enabled(if: geteuid() == 0, "needs root"))
  func foreignFolder() throws {
    mkdir(place.folder, 0o700)
    chown(place.folder, 65534, 65534)
    let error = #expect(throws: Diagnostic.self) { try place.prepare() }
    #expect(error?.reason == "it belongs to user 65534, so others could use them")
  }

  @Test("runs that differ in anything that matters have daemons of their own")
  func identity() {
    let other = DaemonSocket(folder: place.folder, identity: ["b"])
    #expect(other.path != place.path)
    #expect(DaemonSocket(folder: place.folder, identity: ["a"]) == place)
    #expect(
      DaemonSocket(folder: place.folder, identity: ["a", "b"])
        != DaemonSocket(folder: place.folder, identity: ["ab"]))
  }

  @Test("a path that is too long for a socket is an error with a fix")
  func longPath() async throws {
    let deep = DaemonSocket(
      folder: scratch.file(String(repeating: "x", count: 120)), identity: ["a"])
    try deep.prepare()
    await #expect(throws: Diagnostic.self) { try await deep.connect() }
    #expect(throws: Diagnostic.self) { try deep.listen() }
  }

  @Test("a place is known again by its listening socket")
  func known() throws {
    try place.prepare()
    let listener = try place.listen()
    defer { close(listener) }
    #expect(DaemonSocket(listener: listener) == place)
    #expect(DaemonSocket(listener: STDIN_FILENO) == nil)
    #expect(DaemonSocket.all(in: place.folder) == [place])
  }

  @Test("only one at a time may start a daemon")
  func lock() async throws {
    try place.prepare()
    let second = try await place.locked(within: .zero) {
      try await place.locked(within: .milliseconds(30)) { true } ?? false
    }
    #expect(second == false)
    let third = try await place.locked(within: .zero) { true }
    #expect(third == true)
  }

  @Test("settings and paths of a run mean the same in another folder")
  func withAbsolutePaths() {
    var settings = SSHSettings.blank
    settings.identityFiles = ["keys/id", "/abs/id"]
    settings.userKnownHostsFiles = ["known"]
    settings.proxyCommand = "./nc %h"
    settings.openSSHArguments = ["-F", "conf", "--", "h"]
    settings.jumps = [settings]
    let absolute = settings.withAbsolutePaths(in: "/srv/my project")
    #expect(absolute.identityFiles == ["/srv/my project/keys/id", "/abs/id"])
    #expect(absolute.userKnownHostsFiles == ["/srv/my project/known"])
    #expect(absolute.openSSHArguments == ["-F", "/srv/my project/conf", "--", "h"])
    #expect(absolute.jumps.first?.identityFiles == absolute.identityFiles)
    #expect(
      absolute.proxyCommand == #"/bin/sh -c 'cd '\''/srv/my project'\'' && exec ./nc %h'"#)
  }
}
