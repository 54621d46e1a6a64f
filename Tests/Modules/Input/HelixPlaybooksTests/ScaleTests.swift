import HelixModel
import HelixPlaybooks
import HelixSpec
import Synchronization
import TestSupport
import Testing

/// Files in memory.
private final class Files: SourceReader {
  let texts: [String: String]
  let readCount = Mutex(0)

  init(texts: [String: String]) { self.texts = texts }

  func text(of path: String) throws(Diagnostic) -> String? {
    readCount.withLock { $0 += 1 }
    return texts[path]
  }

  func names(in folder: String) -> [String]? { nil }
}

@Suite("playbooks for many hosts")
struct ScaleTests {
  /// Generates a playbook that repeats five tasks with constants, variables and a template file.
  private static func playbook(tasks: Int) -> String {
    let body = (0..<tasks / 5).map { number in
      """
          - hostname: { name: constant-\(number) }
          - name: Limit {{ inventory_hostname }}
            sysctl: { name: a.\(number), value: "{{ limit }}", reload: false }
          - file: { path: "{{ base }}/\(number)", state: directory, mode: "0755" }
          - template: { src: unit.j2, dest: /etc/unit-\(number) }
          - copy:
              dest: /etc/copy-\(number)
              content: |
                {{ inventory_hostname }} at {{ ansible_host }} in {{ group_names | join(',') }}
                {{ missing | default('none') }} {{ number | int + 1 }}
            vars: { number: \(number) }
      """
    }.joined(separator: "\n")
    return "- hosts: all\n  vars: { base: \"/srv/{{ inventory_hostname_short }}\" }\n  tasks:\n"
      + body + "\n"
  }

  private static func inventory(hosts count: Int) -> Inventory {
    let place = SourceLocation(file: "hosts.yaml", line: 1, column: 1)
    let variables = Mapping([
      .init(key: "limit", keyLocation: place, value: YAMLNode(.integer(1024), at: place))
    ])
    let names = (0..<count).map { HostName("host-\($0).example.org") }
    let hosts = names.map { name in
      Host(
        name: name, connection: Connection(address: name.rawValue), groups: ["all", "nodes"],
        variables: variables, location: place)
    }
    return Inventory(
      hosts: hosts,
      groups: [Group(name: "all", children: ["nodes"]), Group(name: "nodes", hosts: names)])
  }

  /// Renders a copy task for three hosts, of which the second logs in as root and sets `rack`.
  private func calls(content: String) throws -> [TaskCall] {
    var inventory = Self.inventory(hosts: 3)
    let place = inventory.hosts[1].location
    inventory.hosts[1].connection.user = "root"
    inventory.hosts[1].variables.set(
      .init(key: "rack", keyLocation: place, value: YAMLNode(.text("b"), at: place)))
    let playbook = """
      - hosts: all
        become: false
        vars: { domain: example.org, place: "{{ rack | default('a') }}" }
        tasks: [{ copy: { dest: /etc/peers, content: "\(content)" } }]
      """
    let plays = try PlaybookReader(
      inventory: inventory, catalogue: .sample, sources: Files(texts: ["site.yaml": playbook])
    ).read(["site.yaml"]).plays
    guard case .tasks(let calls)? = plays.first?.items.first else { return [] }
    return calls
  }

  @Test("hosts share the arguments of a task without host variables, but not its user")
  func sharedArguments() throws {
    let calls = try calls(content: "{{ domain }} {{ groups['all'] | join(' ') }}")
    let buffers = calls.map {
      $0.arguments.entries.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
    }
    #expect(Set(buffers).count == 1)
    #expect(Set(calls.map(\.host)).count == 3)
    #expect(calls.map(\.become) == [.never, .root, .never])
  }

  @Test(
    "renders a task for each host if a play variable reads a variable that the first host lacks")
  func hostVariable() throws {
    let contents = try calls(content: "{{ place }}").map { $0.arguments["content"]?.text }
    #expect(contents == ["a", "b", "a"])
  }

  @Test(
    "does not read the playbook again for each task",
    arguments: [
      #"{ dest: /etc/a, content: "{{ inventory_hostname }}" }"#, "dest=/etc/a content=text",
      "'dest=/etc/a content=text'", ">\n        dest=/etc/a\n        content=text",
    ])
  func readsOnce(arguments: String) throws {
    func readCount(tasks: Int) throws -> Int {
      let body = String(repeating: "    - copy: \(arguments)\n", count: tasks)
      let files = Files(texts: ["site.yaml": "- hosts: all\n  tasks:\n\(body)"])
      _ = try PlaybookReader(
        inventory: Self.inventory(hosts: 3), catalogue: .sample, sources: files
      )
      .read(["site.yaml"])
      return files.readCount.withLock { $0 }
    }
    #expect(try readCount(tasks: 10) == readCount(tasks: 1))
  }

  @Test(
    "renders 20 tasks for each of 10,000 hosts", .timeLimit(.minutes(10)),
    .long)
  func manyHosts() throws {
    let reader = PlaybookReader(
      inventory: Self.inventory(hosts: 10_000), catalogue: .sample,
      sources: Files(texts: [
        "site.yaml": Self.playbook(tasks: 20),
        "templates/unit.j2": "Host={{ inventory_hostname }}\nLimit={{ limit * 2 }}\n",
      ]))
    let plays = try reader.read(["site.yaml"]).plays
    var count = 0
    for case .tasks(let tasks) in plays[0].items { count += tasks.count }
    #expect(count == 200_000)
    guard case .tasks(let last) = plays[0].items[19] else { return }
    #expect(
      last[9_999].arguments["content"]?.text
        == "host-9999.example.org at host-9999.example.org in nodes\nnone 4\n")
  }
}
