import HelixModel
import HelixPlaybooks
import HelixSpec
import Testing

@Suite("Precedence of become settings")
struct BecomeTests {
  private struct Playbook: SourceReader {
    var text: String

    func text(of path: String) throws(Diagnostic) -> String? { path == "site.yaml" ? text : nil }
    func names(in folder: String) -> [String]? { nil }
  }

  private func mapping(_ values: [String: Value]) -> Mapping {
    let here = SourceLocation(file: "hosts.yaml")
    return Mapping(
      values.map {
        Mapping.Entry(key: $0.key, keyLocation: here, value: YAMLNode($0.value, at: here))
      })
  }

  /// Returns a task's user; `connection` is the merged result of the inventory, `-e` and ansible.cfg.
  private func becomeUser(
    play: String = "", task: String = "", _ connection: Connection = Connection(address: "web-1"),
    inventory: [String: Value] = [:], extra: [String: Value] = [:]
  ) throws -> Become? {
    let host = Host(
      name: "web-1", connection: connection, groups: ["all"], variables: mapping(inventory),
      location: SourceLocation(file: "hosts.yaml"))
    let reader = PlaybookReader(
      inventory: Inventory(hosts: [host], groups: [Group(name: "all", hosts: ["web-1"])]),
      catalogue: .sample,
      sources: Playbook(text: "- { \(play) hosts: all, tasks: [{ \(task) hostname: name=x }] }\n"),
      options: PlaybookOptions(extraVariables: mapping(extra)))
    guard case .tasks(let calls)? = try reader.read(["site.yaml"]).plays.first?.items.first else {
      return nil
    }
    return calls.first?.become
  }

  private let appUserConnection = Connection(
    address: "web-1", become: .user("app"), becomeMethod: BecomeMethod(user: .user("app")))

  @Test("become keywords override ansible.cfg")
  func keywords() throws {
    #expect(try becomeUser(appUserConnection) == .user("app"))
    #expect(try becomeUser(play: "become: false,", appUserConnection) == .never)
    #expect(try becomeUser(play: "become_user: root,", appUserConnection) == .root)
  }

  @Test("inventory variables and -e override become keywords")
  func variables() throws {
    let named: [String: Value] = ["ansible_become_user": .text("app")]
    #expect(
      try becomeUser(task: "become_user: root,", appUserConnection, inventory: named)
        == .user("app"))
    #expect(
      try becomeUser(task: "become: true,", extra: ["ansible_become": .bool(false)]) == .never)
  }

  @Test("task variables override play and inventory variables, but not -e")
  func playbookVariables() throws {
    let play =
      "become: false, vars: { ansible_become: yes, ansible_become_user: '{{ a }}', a: db },"
    let named: [String: Value] = ["ansible_become_user": .text("app")]
    #expect(try becomeUser(play: play, appUserConnection, inventory: named) == .user("db"))
    #expect(try becomeUser(play: play, task: "vars: { ansible_become_user: root },") == .root)
    #expect(try becomeUser(play: play, task: "vars: { ansible_become: no },") == .never)
    #expect(try becomeUser(play: play, appUserConnection, extra: named) == .user("app"))
  }

  @Test("when the SSH user is root, tasks run as root even if become is not set")
  func rootLogin() throws {
    #expect(try becomeUser(Connection(address: "web-1", user: "root")) == .root)
  }
}
