import Glibc

/// The local user's account details and SSH environment.
package struct LocalUser: Hashable, Sendable {
  package var name: String
  package var home: String
  /// The socket of the user's ssh-agent.
  package var agentSocket: String?
  /// The path of the system-wide SSH config file; nil to skip the file.
  package var systemConfig: String?
  /// The value of `HOME`, used only to expand paths in Ansible variables.
  private var homeVariable: String?

  package init(name: String, home: String, agentSocket: String?, systemConfig: String? = nil) {
    self.name = name
    self.home = home
    self.agentSocket = agentSocket
    self.systemConfig = systemConfig
  }

  /// The current user according to the passwd database.
  ///
  /// Like ssh (`getpwuid(getuid())` in ssh.c), this ignores `USER`, `LOGNAME` and `HOME`. Without a passwd entry,
  /// the UID is used as the name, whereas ssh would refuse to start.
  package static var current: LocalUser { of(variable(_:)) }

  static func of(_ variable: (String) -> String?) -> LocalUser {
    let entry = UserEntry.of(getuid())
    var user = LocalUser(
      name: entry?.name ?? String(getuid()), home: entry?.home ?? "/",
      agentSocket: variable("SSH_AUTH_SOCK"), systemConfig: "/etc/ssh/ssh_config")
    user.homeVariable = variable("HOME")
    return user
  }

  /// The path of the user's SSH config file.
  var userConfig: String { "\(home)/.ssh/config" }

  /// Returns an environment variable, or nil if it is unset or empty.
  static func variable(_ name: String) -> String? {
    guard let text = getenv(name), text.pointee != 0 else { return nil }
    return String(cString: text)
  }

  /// Expands `~` to `HOME`, like os.path.expanduser in Ansible's ssh.py.
  func expandAsAnsible(_ path: String) -> String {
    var user = self
    user.home = homeVariable ?? home
    return user.expand(path)
  }

  /// Expands `~` and `~user` to home directories, as ssh does.
  func expand(_ path: String) -> String {
    guard path.hasPrefix("~") else { return path }
    let parts = path.dropFirst().split(
      separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    let name = parts.first.map(String.init) ?? ""
    guard let folder = name.isEmpty ? home : UserEntry.named(name)?.home else { return path }
    guard parts.count == 2 else { return folder }
    return "\(folder)/\(parts[1].drop { $0 == "/" })"
  }
}

/// An entry of the passwd database.
struct UserEntry {
  let name: String
  let home: String
  let group: gid_t

  static func of(_ id: uid_t) -> UserEntry? {
    read { entry, buffer, size, found in getpwuid_r(id, entry, buffer, size, found) }
  }

  static func named(_ name: String) -> UserEntry? {
    read { entry, buffer, size, found in getpwnam_r(name, entry, buffer, size, found) }
  }

  private static func read(
    _ lookup: (
      UnsafeMutablePointer<passwd>, UnsafeMutablePointer<CChar>, Int,
      UnsafeMutablePointer<UnsafeMutablePointer<passwd>?>
    ) -> Int32
  ) -> UserEntry? {
    var entry = passwd()
    var found: UnsafeMutablePointer<passwd>?
    var buffer = [CChar](repeating: 0, count: 16 * 1024)
    guard lookup(&entry, &buffer, buffer.count, &found) == 0, found != nil else { return nil }
    return UserEntry(
      name: String(cString: entry.pw_name), home: String(cString: entry.pw_dir),
      group: entry.pw_gid)
  }
}
