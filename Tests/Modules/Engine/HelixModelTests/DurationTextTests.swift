import HelixModel
import Testing

@Suite("duration formatting")
struct DurationTextTests {
  @Test(
    "each format switches to a larger unit at its threshold",
    arguments: [
      (0, "0 s|0 s|0s"), (59, "59 s|59 s|59s"), (60, "60 s|1 min|1m"), (65, "65 s|1 min|1m05s"),
      (120, "2 min|2 min|2m"), (3659, "60 min|1 h 0 min|1h"), (7199, "119 min|1 h 59 min|1h59m"),
      (7200, "2 h|2 h 0 min|2h"), (90_000, "25 h|1 d 1 h|25h"), (172_800, "2 d|2 d 0 h|48h"),
    ])
  func units(seconds: Int, expected: String) {
    let text = DurationText(seconds: seconds)
    #expect(
      "\(text.oneUnit(upTo: .days))|\(text.twoUnits(upTo: .days))|\(text.compact)" == expected)
  }

  @Test("never formats a duration in a unit above the given maximum")
  func largestUnit() {
    let text = DurationText(seconds: 172_860)
    #expect(text.oneUnit() == "48 h" && text.twoUnits(upTo: .hours) == "48 h 1 min")
  }

  @Test("rounds fractions, and clamps values that are out of range")
  func rounding() {
    #expect(DurationText(.milliseconds(1450)).inSeconds == "1.5 s")
    #expect(DurationText(.milliseconds(1950)).inSeconds == "2 s")
    #expect(DurationText(clamping: 65.9).stopwatch == "01:05")
    #expect(
      [-1, .nan, 1e300].map { DurationText(clamping: $0).inSeconds } == [
        "0 s", "0 s", "1000000000 s",
      ])
  }
}
