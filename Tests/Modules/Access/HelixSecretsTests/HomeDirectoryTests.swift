import Foundation
import HelixSystem
import Testing

@Suite("home directories")
struct HomeDirectoryTests {
  @Test(
    "expands another user's home directory as NSString does",
    arguments: ["~root", "~root/a//b/", "~no-such-user/a/", "a/~root/", ""])
  func otherUser(path: String) {
    #expect(HomeDirectory.expandForAnyUser(path) == NSString(string: path).expandingTildeInPath)
  }
}
