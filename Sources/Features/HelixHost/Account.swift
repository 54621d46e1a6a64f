import HelixModel
import HelixPlan

/// The user that a command runs as on a host.
struct Account: Sendable {
  let user: FileState.Principal
  /// The primary group, followed by the supplementary groups.
  let groups: [FileState.Principal]
  let umask: Int
  /// Whether sudo or doas started the command.
  let isEscalated: Bool

  var isRoot: Bool { user.number == "0" }

  /// Whether the user is in the group with this name or numeric ID.
  func isMember(of group: String) -> Bool { groups.contains { $0.matches(group) } }

  static let fact = Fact<Account>(
    "account",
    command:
      Script(
        ": inline\n"
          + #"printf 'id '; id; printf 'umask '; umask; echo "invoker ${SUDO_USER-}${DOAS_USER-}""#),
    parse: parse,
    summary: {
      "uid \($0.user.number), groups \($0.groups.map(\.number).joined(separator: " ")),"
        + " umask \(String($0.umask, radix: 8))"
    })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> Account {
    let lines = FactLines(answer.output)
    // POSIX specifies `uid=1(a) gid=2(b) groups=2(b),3(c)`. A name may be missing, or contain spaces.
    let lists = (lines["id"] ?? "").split(separator: "=").dropFirst().prefix(3)
    let principals = lists.flatMap { $0.split(separator: ",") }.compactMap(principal)
    guard principals.count >= 2, let umask = lines["umask"].flatMap({ Int($0, radix: 8) }) else {
      throw Diagnostic("cannot identify the user", reason: "id printed no user and group")
    }
    return Account(
      user: principals[0], groups: Array(principals.dropFirst()), umask: umask,
      isEscalated: lines["invoker"] != nil)
  }

  private static func principal(_ text: Substring) -> FileState.Principal? {
    let number = text.prefix(while: \.isNumber)
    guard !number.isEmpty else { return nil }
    let rest = text.dropFirst(number.count)
    let name = rest.hasPrefix("(") ? rest.dropFirst().prefix { $0 != ")" } : number
    return FileState.Principal(name: String(name), number: String(number))
  }
}
