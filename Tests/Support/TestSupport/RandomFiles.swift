/// Generates a playbook of random file tasks that Ansible can run in order.
package struct RandomFiles {
  /// The source files for the playbook, keyed by path relative to the playbook's directory.
  package static let sources = [
    "files/one.conf": "one\n", "files/tree/top": "top\r\n", "files/tree/sub/leaf": "",
    "templates/plain": "a\r\nb\r\n", "templates/sum": "{# c #}\r\n{{ 1 + 1 }}\r\n\r\n",
    "templates/none": "{{ none }}\n",
  ]

  private static let names = ["a", "b.conf", "c d", "é", "-e", "it's", "x$", "f%s", ".g", "h\\i"]
  /// File modes, written as YAML values.
  private static let modes =
    ["0644", "02750", "493"]
    + [
      "0644", "600", "0755", "2770", "1777", "u=rwX,g=rX,o=", "g+w", "a-x", "+x", "o=u",
      "ug+rw,o-r", "u=rw,go=", "go=u-w", "a+X", "-w", "=rwx", "g+s", "",
    ].map { "\"\($0)\"" }
  private static let contents = ["7", "1.5", "[a, 1, true, null]", "{ b: é, a: [] }"]

  private let root: String
  private var random: SeededGenerator
  private let texts: [String]
  private var folders: [String]
  private var files: [String] = []
  /// The paths whose mode has already been set by a task.
  ///
  /// The native engine cannot run tasks that set different modes on the same path.
  private var pathsWithMode: Set<String> = []
  private var tasks: [String] = []
  private var setupCommands: [String]

  package init(seed: UInt64, count: Int, root: String) {
    self.root = root
    random = SeededGenerator(seed: seed)
    texts = awkwardTexts(count, seed: seed, without: ["\u{85}", "\u{2028}", "\u{FEFF}"])
    folders = [root, "\(root)/shared"]
    setupCommands = [
      "umask 022", "mkdir -p \(root)/shared", "cd \(root)", "chgrp 33 shared", "chmod 2775 shared",
    ]
    while tasks.count < count { if let task = randomTask() { tasks.append(task) } }
  }

  /// A script that creates the initial files and directories for the playbook.
  package var setup: String { setupCommands.joined(separator: " &&\n") + "\n" }

  package var playbook: String {
    "- hosts: all\n  gather_facts: false\n  tasks:\n"
      + tasks.map { "    - \($0)\n" }.joined()
  }

  private mutating func randomTask() -> String? {
    switch Int.random(in: 0..<14, using: &random) {
    case 0...1:
      let path = newPath()
      folders.append(path)
      let written = randomChoice([path, "\(path)/", "/\(path)"])
      return "file: { path: \(quoted(written)), state: directory\(attributes(of: path)) }"
    case 2...4:
      let path = newPath()
      files.append(path)
      let content =
        chance(4) ? randomChoice(Self.contents) : quoted(texts[tasks.count % texts.count])
      return
        "copy: { dest: \(quoted(path)), content: \(content)\(randomForceOption())\(attributes(of: path)) }"
    case 5:
      let path = newPath()
      let up = String(
        repeating: "../", count: path.dropFirst(root.count).utf8.count { $0 == 47 } - 1)
      let target = randomChoice(files + folders)
      let written = chance(2) ? target : "\(up).\(target.dropFirst(root.count))"
      return "file: { path: \(quoted(path)), src: \(quoted(written)), state: link }"
    case 6:
      guard let path = files.randomElement(using: &random), pathsWithMode.insert(path).inserted
      else {
        return nil
      }
      return "file: { path: \(quoted(path)), mode: \(randomChoice(Self.modes)) }"
    case 7:
      return "file: { path: \(quoted(chance(2) ? newPath() : existingPath())), state: absent }"
    case 8:
      let path = existingPath()
      return "file: { path: \(quoted(path))\(attributes(of: path)) }"
    case 9:
      let path = "\(newPath())/"
      let mode = randomChoice(["", ", directory_mode: \"0750\"", ", directory_mode: g+w"])
      let source = randomChoice(["one.conf", "tree"])
      return "copy: { src: \(source), dest: \(quoted(path))\(mode)\(attributes(of: path)) }"
    default:
      let path = chance(4) ? newPath() : existingPath()
      let call = randomChoice([
        "copy: { src: one.conf", "copy: { src: one.conf", "template: { src: plain",
        "template: { src: sum", "template: { src: none",
      ])
      return "\(call), dest: \(quoted(path))\(randomForceOption())\(attributes(of: path)) }"
    }
  }

  /// Returns a path that `setup` creates: a file, a directory, or a symlink to either.
  private mutating func existingPath() -> String {
    let name = "old-\(tasks.count)"
    setupCommands.append(
      randomChoice([
        "echo one >\(name) && chmod 6755 \(name)", "echo two >\(name) && chown 5:33 \(name)",
        "mkdir -m 2755 \(name)", "mkdir \(name).d && ln -s \(name).d \(name)",
        "echo one >\(name).f && ln -s \(name).f \(name)",
      ]))
    return "\(root)/\(name)"
  }

  private mutating func randomForceOption() -> String {
    chance(6) ? ", force: \(randomChoice(["false", "\"No \""]))" : ""
  }

  /// Returns an unused path in an existing directory.
  private mutating func newPath() -> String {
    let path = "\(randomChoice(folders))/\(randomChoice(Self.names))"
    return usedPaths.insert(path).inserted ? path : "\(path) \(tasks.count)"
  }

  private var usedPaths: Set<String> = []

  private mutating func attributes(of path: String) -> String {
    let mode = chance(2) ? ", mode: \(randomChoice(Self.modes))" : ""
    if !mode.isEmpty { pathsWithMode.insert(path) }
    let owner = chance(3) ? ", owner: \(randomChoice(["games", "root", "5", "\"005\""]))" : ""
    return mode + owner + (chance(4) ? ", group: \(randomChoice(["\"33\"", "games"]))" : "")
  }

  private mutating func randomChoice(_ values: [String]) -> String {
    values[Int.random(in: values.indices, using: &random)]
  }

  private mutating func chance(_ oneIn: Int) -> Bool {
    Int.random(in: 0..<oneIn, using: &random) == 0
  }

  /// Returns the text as a double-quoted YAML string.
  private func quoted(_ text: String) -> String {
    "\""
      + text.unicodeScalars.map { scalar in
        switch scalar {
        case "\"", "\\": "\\\(scalar)"
        case _ where scalar.value < 32 || scalar.value == 127:
          "\\x" + (scalar.value < 16 ? "0" : "") + String(scalar.value, radix: 16)
        default: String(scalar)
        }
      }.joined() + "\""
  }
}
