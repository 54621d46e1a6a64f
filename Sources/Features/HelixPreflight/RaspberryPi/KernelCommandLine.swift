import HelixModel
import HelixPlan

/// The cmdline.txt of a Raspberry Pi, of which the firmware reads only the first line.
struct KernelCommandLine: Sendable {
  /// See docs.k3s.io/installation/requirements.
  static let parameters = ["cgroup_memory=1", "cgroup_enable=memory"]

  let text: String
  /// The board's name in the device tree; empty if the host has none.
  let model: String

  static func fact(_ path: String) -> Fact<KernelCommandLine> {
    Fact(
      "kernel-command-line:\(path)",
      command: """
        tr -d '\\000\\n' 2>/dev/null </proc/device-tree/model
        echo
        cat \(shellQuoted(path))
        """,
      parse: { (answer) throws(Diagnostic) in
        guard answer.status == 0 else {
          throw Diagnostic("cannot read \(path)", remedy: "check the boot partition")
        }
        let (model, rest) = splitAtFirstLineBreak(answer.output)
        return KernelCommandLine(text: String(rest.unicodeScalars.dropFirst()), model: model)
      }, summary: \.text)
  }

  /// Whether the host is a Raspberry Pi; without a device tree, as with UEFI firmware, the file itself is the evidence.
  var isOfRaspberryPi: Bool { model.isEmpty || model.contains("Raspberry") }

  /// Whether the first line has parameters.
  ///
  /// Raspberry Pi OS leaves a note in /boot/cmdline.txt that the file has moved to /boot/firmware.
  var isUsable: Bool {
    let line = Self.splitAtFirstLineBreak(text).line
    return line.contains("=") && !line.contains("DO NOT EDIT")
  }

  /// The text with the missing parameters at the end of its first line.
  var withMemoryCgroup: String {
    let (line, rest) = Self.splitAtFirstLineBreak(text)
    // The kernel applies its parameters in order, so only those after the last `cgroup_disable` count.
    let effective = words(of: line).reversed().prefix {
      !($0.hasPrefix("cgroup_disable=") && $0.contains("memory"))
    }
    let missing = Self.parameters.filter { !effective.contains($0) }
    guard !missing.isEmpty else { return text }
    return ([line.trimmingWhitespace] + missing).joined(separator: " ") + rest
  }

  private static func splitAtFirstLineBreak(_ text: String) -> (line: String, rest: String) {
    let line = text.unicodeScalars.prefix { $0 != "\n" && $0 != "\r" }
    return (String(line), String(text.unicodeScalars[line.endIndex...]))
  }
}
