package import HelixModel
package import HelixPlan
import HelixSpec

/// The systemd unit of k3s and what belongs to it on a host.
struct InstalledUnit: Sendable, Hashable {
  enum Link: String, Sendable { case k3s, other, none }

  /// The unit's lines, continued ones joined and secrets in flags hidden; nil when there is none.
  var text: String?
  /// The mode and owner of the environment file; nil when there is none.
  var environmentMode: String?
  /// The names of the variables in it.
  var variables: [String]
  /// Checksums of the scripts that carry our mark; `other` for scripts of other tools.
  var scripts: [String: String]
  /// What stands where the commands beside k3s go.
  var links: [String: Link]

  static let commands = ["kubectl", "crictl", "ctr"]

  static func fact(_ role: K3sNodeRole) -> Fact<InstalledUnit> {
    Fact<InstalledUnit>(
      "k3s-unit", command: command(role), parse: parse, summary: \.summary)
  }

  private static func command(_ role: K3sNodeRole) -> String {
    let unit = K3sPaths.unit(role)
    let environment = K3sPaths.environment(role)
    return """
      \(redaction)
      [ ! -f \(unit) ] || { echo unit; helix_unit <\(unit); }
      [ ! -f \(environment) ] || {
        stat -c 'environment %a %U' \(environment)
        sed -n 's/^ *\\([A-Za-z_][A-Za-z0-9_]*\\)=.*/variable \\1/p' \(environment)
      }
      for helix_file in \(K3sPaths.killScript) \(K3sPaths.uninstallScript(role)); do
        [ -f "$helix_file" ] || continue
        if grep -qF '\(GeneratedFile.mark)' "$helix_file"; then
          printf 'script %s %s\\n' "$helix_file" "$(sha256sum <"$helix_file" | cut -c1-64)"
        else printf 'script %s other\\n' "$helix_file"; fi
      done
      for helix_name in \(commands.joined(separator: " ")); do
        helix_path=/usr/local/bin/$helix_name
        helix_target=
        [ ! -L "$helix_path" ] || helix_target=$(readlink "$helix_path")
        if [ "$helix_target" = k3s ] || [ "$helix_target" = \(K3sPaths.binary) ]
        then helix_found=k3s
        elif [ -e "$helix_path" ] || [ -L "$helix_path" ] || command -v "$helix_name" >/dev/null
        then helix_found=other
        else helix_found=none; fi
        printf 'link %s %s\\n' "$helix_name" "$helix_found"
      done
      echo end
      """
  }

  // A token in a flag may be a word of its own, quoted, on the next line: join, then go by words.
  private static let redaction = """
    helix_unit() {
      awk -v hide=' \(ConfigRules.secretKeys.map { "--" + $0 }.joined(separator: " ")) -t ' '
        { line = held $0; held = "" }
        line ~ /\\\\[ \\t]*$/ { sub(/\\\\[ \\t]*$/, " ", line); held = line; next }
        line ~ /^Environment=/ { sub(/=.*/, "=\(InstalledConfig.hiddenMark)", line) }
        line !~ /^Exec/ { print "|" line; next }
        { n = split(line, word, /[ \\t]+/); out = ""; mask = 0; quote = ""
          for (i = 1; i <= n; i++) {
            if (word[i] == "") continue
            bare = word[i]; gsub(/["\\047]/, "", bare); flag = bare; sub(/=.*/, "", flag)
            if (mask) {
              first = substr(word[i], 1, 1); last = substr(word[i], length(word[i]))
              if (quote == "" && (first == "\\047" || first == "\\"")) quote = first
              if (quote == "" || last == quote) { mask = 0; quote = ""; bare = "\(InstalledConfig.hiddenMark)" }
              else continue
            } else if (index(hide, " " flag " ")) {
              if (bare ~ /=/) bare = flag "=\(InstalledConfig.hiddenMark)"; else mask = 1
            } else bare = word[i]
            out = out (out == "" ? "" : " ") bare
          }
          print "|" out }'
    }
    """

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledUnit {
    let raw = answer.output.split(separator: "\n")
    guard raw.last == "end" else {
      throw Diagnostic("the unit of k3s cannot be read", reason: "incomplete answer")
    }
    let lines = FactLines(answer.output)
    let text = raw.filter { $0.hasPrefix("|") }.map { $0.dropFirst() + "\n" }.joined()
    return InstalledUnit(
      text: lines.has("unit") ? text : nil, environmentMode: lines["environment"],
      variables: lines.all("variable"), scripts: pairs(lines.all("script")),
      links: pairs(lines.all("link")).compactMapValues(Link.init(rawValue:)))
  }

  private static func pairs(_ lines: [String]) -> [String: String] {
    let halves = lines.map(words).filter { $0.count == 2 }
    return Dictionary(halves.map { ($0[0], $0[1]) }, uniquingKeysWith: { first, _ in first })
  }

  private var summary: String {
    var parts = [text.map { "unit \(executed(in: $0))" } ?? "no unit"]
    parts.append(environmentMode.map { "environment \($0)" } ?? "no environment")
    parts += variables
    parts += scripts.sorted { $0.key < $1.key }.map { "\($0.key) \(short($0.value))" }
    parts += links.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.rawValue)" }
    return parts.joined(separator: ", ")
  }

  private func executed(in text: String) -> String {
    text.split(separator: "\n").first { $0.hasPrefix("ExecStart=") }.map(String.init)
      ?? "without a start"
  }
}

/// The k3s binary that is installed.
package struct InstalledBinary: Sendable, Hashable {
  package var sha256: String
  /// What it says of itself; nil when it cannot be run or is no release.
  package var version: K3sVersion?

  package static let fact = Fact<InstalledBinary?>(
    "k3s-binary",
    command: """
      if [ -f \(K3sPaths.binary) ]; then
        printf 'sha256 %s\\n' "$(sha256sum <\(K3sPaths.binary) | cut -c1-64)"
        timeout 10 \(K3sPaths.binary) --version 2>/dev/null |
          sed -n 's/^k3s version \\([^ ]*\\).*/version \\1/p'
      else echo absent; fi
      """,
    parse: parse, summary: { $0.map(\.summary) ?? "absent" })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledBinary? {
    let lines = FactLines(answer.output)
    guard !lines.has("absent") else { return nil }
    guard let sha256 = lines["sha256"] else {
      throw Diagnostic("\(K3sPaths.binary) cannot be read", reason: "it gave no checksum")
    }
    return InstalledBinary(
      sha256: sha256, version: lines["version"].flatMap { K3sVersion($0) })
  }

  private var summary: String {
    "\(version.map(\.description) ?? "unknown version"), sha256 \(short(sha256))"
  }
}

/// A host's clock, in seconds, and the asker's clock when the question was sent, if it was told.
package struct ClockReading: Sendable, Hashable {
  package var host: Int
  package var asker: Int?

  /// How far k3s lets clocks be apart before certificates look not yet valid.
  package static let tolerance = 30

  package static let fact = Fact<ClockReading>(
    "k3s-clock", command: #"printf '%s %s\n' "$(date +%s)" "${\#(FactPrelude.nowVariable):-}""#,
    parse: parse, summary: \.summary)

  /// The reading against the asker's clock, so that hosts asked at different times compare.
  package var offset: Int { host - (asker ?? 0) }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> ClockReading {
    let numbers = words(of: answer.output.split(separator: "\n").first ?? "").map { Int($0) }
    guard let first = numbers.first, let host = first else {
      throw Diagnostic("the host did not report the time", reason: "date +%s printed no number")
    }
    return ClockReading(host: host, asker: numbers.count > 1 ? numbers[1] : nil)
  }

  // The reading itself is never the same twice.
  private var summary: String {
    guard asker != nil else { return "a clock" }
    return abs(offset) <= Self.tolerance ? "in time" : "off by more than \(Self.tolerance) s"
  }
}

/// A port that something other than k3s listens on.
struct TakenPort: Sendable, Hashable {
  var port: Int
  /// The process's name, if it could be told.
  var process: String?

  /// Which of some ports are taken by something that is not k3s.
  static func fact(_ ports: [Int]) -> Fact<[TakenPort]> {
    Fact<[TakenPort]>(
      "k3s-ports", command: command(ports), parse: parse,
      summary: { taken in
        taken.isEmpty
          ? "free" : taken.map { "\($0.port) \($0.process ?? "?")" }.joined(separator: ", ")
      })
  }

  // Read from /proc, because ss is not on every host. A listener counts as k3s's own when its
  // process is in the cgroup of k3s's unit.
  private static func command(_ ports: [Int]) -> String {
    let pairs = ports.map { "\(String($0, radix: 16, uppercase: true).zeroPadded(to: 4))=\($0)" }
    return """
      helix_listeners=$(awk -v ports=\
      '\(pairs.joined(separator: " "))' '
        function listeners(file) {
          while ((getline < file) > 0)
            if ($4 == "0A" && split($2, place, ":") && place[2] in number)
              print $10, number[place[2]]
        }
        BEGIN { n = split(ports, pairs, " ")
          for (i = 1; i <= n; i++) { split(pairs[i], pair, "="); number[pair[1]] = pair[2] }
          listeners("/proc/net/tcp"); listeners("/proc/net/tcp6") }')
      [ -n "$helix_listeners" ] || { echo asked; exit 0; }
      { printf '%s\\n' "$helix_listeners"; ls -l /proc/[0-9]*/fd 2>/dev/null; } | awk '
        NF == 2 && $1 ~ /^[0-9]+$/ { port[$1] = $2; order[++n] = $1; next }
        /^\\/proc\\/[0-9]+\\/fd:$/ { split($0, path, "/"); pid = path[3]; next }
        $NF ~ /^socket:/ { inode = substr($NF, 9, length($NF) - 9)
          if (inode in port && !(inode in owner)) owner[inode] = pid }
        END { for (i = 1; i <= n; i++) print port[order[i]], owner[order[i]] }' |
      sort -u | while read -r helix_port helix_pid; do
        if [ -z "$helix_pid" ]; then
          echo "$helix_port"
        elif ! grep -q -e '/k3s\\.service' -e '/k3s-agent\\.service' "/proc/$helix_pid/cgroup"; then
          printf '%s %s\\n' "$helix_port" "$(cat "/proc/$helix_pid/comm")"
        fi
      done 2>/dev/null
      echo asked
      """
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> [TakenPort] {
    let lines = answer.output.split(separator: "\n")
    guard lines.last == "asked" else {
      throw Diagnostic(
        "the host did not report its used ports", reason: "incomplete answer")
    }
    return lines.compactMap { line in
      let halves = line.split(separator: " ", maxSplits: 1)
      guard let number = halves.first, let port = Int(number) else { return nil }
      return TakenPort(port: port, process: halves.count > 1 ? String(halves[1]) : nil)
    }
  }
}
