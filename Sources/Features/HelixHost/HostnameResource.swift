package import HelixModel
package import HelixPlan
package import HelixSpec
import HelixTemplates

/// The hostname of a host (`ansible.builtin.hostname`).
package struct HostnameResource: TaskResource {
  package static let module = ModuleSpec(
    names: ["ansible.builtin.hostname", "hostname"],
    parameters: [.init("name", required: true)])

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName
  private let name: String

  package init(_ call: TaskCall) throws(Diagnostics) {
    let arguments = Arguments(call)
    host = call.host
    name = try arguments.required("name")
    address = ResourceAddress(host: host, kind: "hostname")
    location = call.location
    guard isHostname(name) else {
      throw arguments.error(
        in: "name", "invalid hostname \"\(name)\"",
        reason:
          "a hostname has at most 64 letters, digits, dots and hyphens, and each label must"
          + " start and end with a letter or digit",
        // Delegate a 64-character label to Ansible. It is too long for DNS, but hostnamectl accepts it.
        delegation: name.utf8.count == 64 && isPlain(name, and: "-") ? .always : .never)
    }
  }

  private struct Names: Sendable {
    /// The hostname that takes effect at the next boot.
    var persistent: String
    /// The kernel's current hostname, which the kubelet uses as the node name.
    var running: String

    var description: String {
      persistent == running ? persistent : "\(persistent) (transient: \(running))"
    }
  }

  private static let fact = Fact<Names>(
    "hostname",
    command: """
      : inline
      helix_name=
      IFS= read -r helix_name </proc/sys/kernel/hostname
      echo "running $helix_name"
      helix_name=
      [ ! -r /etc/hostname ] || while read -r helix_line || [ -n "$helix_line" ]; do
        case $helix_line in [!#]*) helix_name=$helix_line; break ;; esac
      done </etc/hostname
      echo "kept $helix_name"
      """,
    parse: { answer throws(Diagnostic) in
      let lines = FactLines(answer.output)
      guard let running = lines.all("running").last, let persistent = lines.all("kept").last else {
        throw Diagnostic(
          "cannot read the hostname", reason: "the host's output is incomplete",
          remedy: "check that /etc/hostname and /proc/sys/kernel/hostname are readable")
      }
      // Without /etc/hostname, a host boots as localhost regardless of its current name.
      let name = persistent.trimmingWhitespace
      return Names(
        persistent: name.isEmpty ? "localhost" : name, running: running.trimmingWhitespace)
    }, summary: \.description)

  package var requiredFacts: [FactQuery] { [FactQuery(Self.fact, on: host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let now = try facts.read(Self.fact, on: host)
    guard now.persistent != name || now.running != name else {
      return .unchanged(reason: "already \(name)")
    }
    // Ansible sets the pretty hostname too.
    let script = """
      if [ -d /run/systemd/system ]; then
        hostnamectl --pretty --static --transient set-hostname \(name)
      else
        echo \(name) >/etc/hostname
        hostname \(name)
      fi
      """
    return .change(
      ResourceChange(
        .update, fields: [FieldChange("name", before: now.description, after: name)],
        reason: "the hostname is \(now.description)",
        steps: [step("set", "set the hostname to \(name)", on: host, run: script)]))
  }
}

/// Whether a name is valid under RFC 1123 (labels of letters, digits and inner hyphens) and Linux's 64-byte limit.
private func isHostname(_ name: String) -> Bool {
  guard name.utf8.count <= 64 else { return false }
  return name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
    (1...63).contains(label.utf8.count) && label.first != "-" && label.last != "-"
      && isPlain(String(label), and: "-")
  }
}
