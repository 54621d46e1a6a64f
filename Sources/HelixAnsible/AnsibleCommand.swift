import HelixModel
import HelixPlan
package import HelixSpec

/// What `ansible-playbook` gets of the user's own command line.
package struct AnsibleOptions: Sendable, Hashable {
  /// Hosts files.
  package var inventory: [String]
  package var playbooks: [String]
  package var limit: String?
  package var tags: [String]
  package var skipTags: [String]
  package var extraVariables: [String]
  /// Ansible gets an empty role for each of them.
  package var builtInRoles: [RoleSpec]

  package init(
    inventory: [String], playbooks: [String], limit: String?, tags: [String], skipTags: [String],
    extraVariables: [String], builtInRoles: [RoleSpec]
  ) {
    self.inventory = inventory
    self.playbooks = playbooks
    self.limit = limit
    self.tags = tags
    self.skipTags = skipTags
    self.extraVariables = extraVariables
    self.builtInRoles = builtInRoles
  }
}

/// One process of `ansible-playbook` for consecutive plays, as shell scripts.
struct AnsibleCommand: Sendable {
  let plays: [AnsiblePlay]
  let options: AnsibleOptions
  /// The servers of the cluster, of which a play must not stop several at once.
  let servers: [HostName]

  /// The first thing that is not native, and where it is.
  var reason: String {
    guard let why = plays.first?.reason else { return "" }
    return why.summary + (why.location.map { ", \($0.file):\($0.line):\($0.column)" } ?? "")
  }

  private static let collection = "ansible_collections/helix/infra"

  /// Writes a plugin.
  private static func file(_ name: String, _ content: [UInt8]) -> String {
    """
    cat >"$collection/plugins/\(name)" <<'HELIX_END'
    \(String(decoding: content, as: UTF8.self))
    HELIX_END
    """
  }

  /// Lays out `$dir` for Ansible: what reports to us, and our roles, which have no tasks there.
  ///
  /// Ansible finds collections on Python's path, too (COLLECTIONS_SCAN_SYS_PATH), so that those of the user
  /// stay where they are.
  private var preparation: String {
    let roles = options.builtInRoles.map { $0.name.split(separator: ".").last ?? "" }
    let places = plays.map { play in
      "\(playbooks.firstIndex(of: play.source.playbook) ?? 0):\(play.source.number)"
        + (play.source.andLater ? "+" : "")
    }
    return """
      collection=$dir/\(Self.collection)
      for role in \(roles.joined(separator: " ")); do mkdir -p "$collection/roles/$role/tasks"; done
      mkdir -p "$collection/plugins/action" "$collection/plugins/callback" "$collection/plugins/plugin_utils"
      \(Self.file("action/pause.py", PackageResources.pause_py))
      \(Self.file("callback/report.py", PackageResources.report_py))
      \(Self.file("plugin_utils/secrets.py", PackageResources.secrets_py))
      \(Self.file("plugin_utils/templates.py", PackageResources.templates_py))
      # Ansible works with UTF-8 alone.
      export LC_ALL=C.UTF-8 PYTHONPATH="$dir${PYTHONPATH:+:$PYTHONPATH}" PYTHONDONTWRITEBYTECODE=1
      export ANSIBLE_STDOUT_CALLBACK=helix.infra.report ANSIBLE_NOCOLOR=1 ANSIBLE_FORCE_COLOR=0
      export HELIX_PLAYS=\(shellQuoted(places.joined(separator: " ")))
      export HELIX_SERVERS=\(shellQuoted(servers.map(\.rawValue).joined(separator: " ")))
      """
  }

  /// Without playbooks that have nothing for it, Ansible begins sooner.
  var playbooks: [Int] { Set(plays.map(\.source.playbook)).sorted() }

  private func line(_ mode: [String], without hosts: [HostName] = []) -> String {
    // "all" is without the localhost that no inventory has. A comma makes colons parts of names.
    let limit = options.limit ?? "all,localhost"
    let separator = limit.contains(":") && !limit.contains(",") ? ":" : ","
    let remaining =
      hosts.isEmpty
      ? options.limit : ([limit] + hosts.map { "!\($0)" }).joined(separator: separator)
    let named = [
      ("--inventory", options.inventory), ("--limit", remaining.map { [$0] } ?? []),
      ("--tags", options.tags), ("--skip-tags", options.skipTags),
      ("--extra-vars", options.extraVariables),
    ]
    let words =
      mode + named.flatMap { name, values in values.flatMap { [name, $0] } }
      + playbooks.map { options.playbooks[$0] }
    return (["ansible-playbook"] + words).map(shellQuoted).joined(separator: " ")
  }
}

// MARK: - Without changes

extension AnsibleCommand {
  /// What the plays would do, by Ansible's check mode.
  var check: Fact<AnsibleCheck> {
    let places = plays.map { "\($0.location)" }.joined(separator: " ")
    return Fact<AnsibleCheck>(
      "ansible:\(places)",
      command: """
        dir=$(mktemp -d) || exit
        trap 'rm -rf "$dir"' EXIT
        \(preparation)
        # Nobody is told of a run that is none.
        export ANSIBLE_CALLBACKS_ENABLED=helix.infra.report
        unset HELIX_PID
        echo "folder $PWD"
        \(line(["--check", "--diff"])) 2>&1
        """,
      parse: { (answer) throws(Diagnostic) in try AnsibleCheck(answer, of: self) },
      summary: { $0.summary })
  }

  /// Prints nothing when Ansible understands the plays.
  var syntaxCheck: String {
    """
    dir=$(mktemp -d)
    trap 'rm -rf "$dir"' EXIT
    \(preparation)
    unset ANSIBLE_STDOUT_CALLBACK HELIX_PID
    echo "folder $PWD"
    \(line(["--syntax-check"])) 2>&1 || exit "$?"
    """
  }
}

// MARK: - With changes

extension AnsibleCommand {
  private static let folder = """
    dir=${TMPDIR:-/tmp}/helix-infra-ansible-$HELIX_PID
    """

  /// Tells what Ansible says, until it waits at a gate or has ended; the last step sees its end.
  private static func following(isLast: Bool) -> String {
    """
    exec 4<"$dir/events"
    while IFS= read -r line <&4; do
      case $line in
      "helix-gate "*) \(isLast ? Self.unexpected : "printf %s \"${line#* }\" >\"$dir/waiting\" && exit 0") ;;
      "helix-failed "*) printf '%s\\n' "${line#* }" | tr -s '\\036\\037' '\\n\\n' >&2 ;;
      "helix-exit "*) rm -rf "$dir" && exit "${line#* }" ;;
      *) printf '%s\\n' "$line" ;;
      esac
    done
    exit 1
    """
  }

  private static let unexpected = """
    echo 'Ansible wants to go on with a server that the plan does not have: plan again' >&2; exit 1
    """

  /// Begins the run, and goes along until it wants to stop a server.
  ///
  /// It holds both ends of the pipe, so that it never writes to nobody between two steps.
  func begin(without hosts: [HostName], isLast: Bool) -> String {
    """
    \(Self.folder)
    rm -rf "$dir"
    mkdir -m 700 "$dir"
    \(preparation)
    export HELIX_GATES="$dir"
    mkfifo "$dir/events"
    {
      status=0
      \(line([], without: hosts)) || status=$?
      echo "helix-exit $status"
      [ -e "/proc/$HELIX_PID" ] || rm -rf "$dir"
    } 3<>"$dir/events" >&3 2>&1 </dev/null &
    \(Self.following(isLast: isLast))
    """
  }

  /// Lets the run stop a server, and goes along until it wants to stop the next.
  static func open(_ gate: String, isLast: Bool) -> String {
    """
    \(folder)
    # It may have ended, or passed over the host.
    [ "$(cat "$dir/waiting" 2>/dev/null)" = \(shellQuoted(gate)) ] || {
      [ ! -e "$dir/waiting" ] || \(isLast ? "{ \(unexpected); }" : "exit 0")
      exit 0
    }
    : >"$dir"/\(shellQuoted(gate))
    \(following(isLast: isLast))
    """
  }
}
