import Testing

@testable import HelixCLI

@Suite("the duration of --keep-connections")
struct PersistDurationTests {
  @Test(
    "parses a duration with a unit, or 0",
    arguments: [("90s", 90), ("10m", 600), ("1h", 3600), ("24h", 86_400), ("0", 0), ("0s", 0)])
  func validDurations(text: String, seconds: Int) {
    #expect(PersistDuration(argument: text)?.duration == .seconds(seconds))
  }

  @Test(
    "rejects invalid durations",
    arguments: ["", "10", "m", "-1m", "1.5h", "10 m", "10d", "25h", "99999999999999999999s", "٣m"])
  func invalidDurations(text: String) {
    #expect(PersistDuration(argument: text) == nil)
  }
}
