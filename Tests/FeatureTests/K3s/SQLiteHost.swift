import HelixModel
import HelixPlan
import TestSupport

/// A server with a real SQLite database in WAL mode, whose rows exist only in state.db-wal.
///
/// Each start of k3s adds a row with its name, and each stop adds `stop`. The file `running` is the unit's state.
struct SQLiteHost {
  static let server = "var/lib/rancher/k3s/server"
  static let binary = "usr/local/bin/k3s"
  let shell: ShellHost

  /// A program that adds a row to the database in a directory, or prints all rows.
  ///
  /// It exits without closing, which would checkpoint the log.
  private static let sql = """
    import os, sqlite3, sys
    db = sqlite3.connect(sys.argv[1] + "/state.db", isolation_level=None)
    db.executescript("PRAGMA journal_mode=WAL; PRAGMA synchronous=OFF; CREATE TABLE IF NOT EXISTS kine (name TEXT)")
    if sys.argv[2:]:
        db.execute("INSERT INTO kine VALUES (?)", sys.argv[2:])
    else:
        assert db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        print(*(row[0] for row in db.execute("SELECT name FROM kine") if row[0][0] != "/"), end="", flush=True)
    os._exit(0)
    """

  init() throws {
    shell = try ShellHost()
    try shell.write(Self.sql, to: "sql.py")
    try shell.program(
      "sql", #"exec python3 -S "$ROOT/sql.py" "${DB:-$ROOT/\#(Self.server)/db}" "$@""#)
    try shell.program(
      "systemctl",
      """
      case "$*" in
      *NRestarts*) echo NRestarts=0 ;;
      *LoadState*k3s.service) echo LoadState=loaded ;;
      \(StartedKubelet.systemctl)
      is-active*) [ -e "$ROOT/running" ] ;;
      stop*) [ ! -e "$ROOT/running" ] || { sql stop; rm "$ROOT/running"; } ;;
      *' restart '*) systemctl stop; systemctl --no-block start k3s.service ;;
      *' start '*) [ -e "$ROOT/running" ] || ! "$ROOT/\(Self.binary)" server || : >"$ROOT/running" ;;
      esac
      """)
    try shell.program(
      "journalctl", "echo 'kubelet exited: failed to parse kubelet flag: unknown flag: --bad'")
    try shell.program("sleep", "true")
    try install("old", as: "k3s")
    for (path, text) in [
      "token": "K10ca::server:k3s-token-value\n", "db/etcd/name": "master-1",
      "cred/passwd": "first",
      "tls/server-ca.crt": "first",
    ] {
      try shell.write(text, to: "\(Self.server)/\(path)")
    }
    try run(
      """
      sql "/bootstrap/$(printf k3s-token-value | sha256sum | cut -c1-12)"
      systemctl --no-block start k3s.service
      """)
  }

  /// Writes a k3s that adds its name to the database at each start, and then runs `check`.
  func install(_ name: String, as file: String, check: String = "true") throws {
    try shell.program(
      file,
      """
      case "$*" in
      server) sql \(name); \(check) ;;
      'crictl '*' ps '*) printf '%s\\n' '{' '  "containers": []' '}' ;;
      *'get pods '*go-template*) ;;
      --version) echo 'k3s version v1.30.8+k3s1' ;;
      \(StartedKubelet.k3s)
      *) echo ready=True voter= version=v1.30.8+k3s1 ;;
      esac
      """)
  }

  /// Runs a script, in which the paths of k3s are moved below the root as in any other.
  @discardableResult
  func run(_ script: String) throws -> String {
    let ran = try shell.apply([.run(script: script)])
    guard ran.status == 0 else { throw Diagnostic(ran.all) }
    return ran.output
  }

  var isRunning: Bool { (try? shell.read("running")) != nil }

  /// The rows of the database, separated by spaces.
  var rows: String { get throws { try run("sql") } }

  /// The names of all files in the snapshot directory, sorted.
  var snapshots: [String] {
    get throws {
      try run("ls -A \"/\(Self.server)/db/snapshots\"").split(separator: "\n").map(String.init)
    }
  }

  /// Returns the rows in the first snapshot whose name starts with a prefix.
  func rows(inSnapshot prefix: String) throws -> String {
    try run(
      """
      unpacked=$(mktemp -d "$ROOT/unpacked.XXXXXX") && cd "$unpacked" || exit
      set -- "/\(Self.server)/db/snapshots/\(prefix)"*
      tar -xf "$1"
      DB=db sql
      """)
  }
}
