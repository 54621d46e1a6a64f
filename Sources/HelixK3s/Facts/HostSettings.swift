import HelixPlan
import HelixSpec

/// The effective values of some k3s settings on a host, whether or not k3s runs.
///
/// In ascending precedence they come from the unit's environment and environment files, config.yaml,
/// config.yaml.d and the unit's flags (k3s pkg/configfilearg/parser.go, pkg/cli/cmds/server.go).
struct HostSettings: Sendable, Hashable {
  struct Setting: Sendable, Hashable {
    /// The items of a list are joined by commas; a secret's value is not reported.
    var value: String
    /// The path of a file, or the name of the unit.
    var origin: String
  }

  private var settings: [K3sNodeRole: [String: Setting]] = [:]

  /// The setting, unless it is absent, false, empty or names the default path.
  subscript(role: K3sNodeRole, key: String) -> Setting? { settings[role]?[key] }

  /// The value of a setting that stays in effect when helix-infra rewrites config.yaml.
  func outsideConfig(_ role: K3sNodeRole, _ key: String) -> String? {
    self[role, key].flatMap { $0.origin.hasSuffix(K3sPaths.config) ? nil : $0.value }
  }
}

extension HostSettings {
  init(_ lines: FactLines) {
    for line in lines.all("setting") {
      let cells = line.split(separator: "\t", maxSplits: 3).map { String($0) }
      guard cells.count == 4, let role = K3sNodeRole(service: cells[0]) else { continue }
      settings[role, default: [:]][cells[1]] = Setting(value: cells[3], origin: cells[2])
    }
  }

  private static let lists = ["node-ip", "cluster-cidr"]
  private static let texts = ["data-dir", "config", "datastore-endpoint", "flannel-iface"]
  private static let switches = ["disable-etcd", "disable-apiserver", "disable-agent", "rootless"]

  /// Defines `helix_settings SERVICE`, which prints a line `setting SERVICE KEY ORIGIN VALUE` for each.
  ///
  /// `systemctl show` has merged the unit with its drop-ins and resolved the paths of environment files.
  static let script = #"""
    helix_settings() (
      service=$1
      shown=$(systemctl show -p ExecStart -p Environment -p EnvironmentFiles "$service.service" 2>/dev/null)
      set -- kind=unit - kind=environment
      for file in $(printf '%s\n' "$shown" | sed -n 's/^EnvironmentFiles*=\(.*\) (ignore_errors=.*/\1/p'); do
        [ ! -f "$file" ] || set -- "$@" "$file"
      done
      set -- "$@" kind=config
      for file in \#(K3sPaths.config) \#(K3sPaths.configFolder)/*; do
        case $file in *.[Yy][Aa][Mm][Ll] | *.[Yy][Mm][Ll]) [ ! -f "$file" ] || set -- "$@" "$file" ;; esac
      done
      printf '%s\n' "$shown" | LC_ALL=C awk -v unit="$service.service" '\#(program)' "$@" |
        while IFS=$(printf '\t') read -r key origin value; do
          case $key in
          data-dir) usual=\#(K3sPaths.data) ;;
          config) usual=\#(K3sPaths.config) ;;
          *) usual= ;;
          esac
          [ "${value%/}" = "$usual" ] || [ "$value" -ef "$usual" ] ||
            printf 'setting %s\t%s\t%s\t%s\n' "$service" "$key" "$origin" "$value"
        done
    )
    """#

  private static let program = #"""
    function declare(names, sort,  count, name, i) {
      count = split(names, name, " ")
      for (i = 1; i <= count; i++) type[name[i]] = sort
    }
    function bare(text) {
      gsub(/["\047\r]/, "", text); sub(/^[ \t]+/, "", text); sub(/[ \t]+$/, "", text)
      return text
    }
    function set(key, text, from, appends) {
      if (!(key in type)) return
      value[key] = (appends && type[key] == "list" && value[key] != "" ? value[key] "," : "") text
      origin[key] = from
    }
    function variable(pair, from,  at, name) {
      if (!(at = index(pair, "="))) return
      name = bare(substr(pair, 1, at - 1)); environment[name] = bare(substr(pair, at + 1))
      if (name ~ /^K3S_/ && name in alias) set(alias[name], environment[name], from)
    }
    # A key without a value takes the lines that follow it.
    function entry(text,  key, appends) {
      if (!match(text, /^[ \t]*["\047]?[a-z0-9-]+[+]?["\047]?[ \t]*:([ \t"]|$)/)) {
        sub(/^[ \t]*- /, "", text)
        if (pending != "" && bare(text) != "") set(pending, bare(text), FILENAME, 1)
        return
      }
      key = bare(substr(text, 1, index(text, ":") - 1)); text = bare(substr(text, index(text, ":") + 1))
      appends = sub(/[+]$/, "", key)
      if (key in alias) key = alias[key]
      if (text ~ /^([>|][-+]?|~|null)$/) text = ""
      pending = text == "" ? key : ""
      if (key != "config") set(key, text, FILENAME, appends)
    }
    function flags(  count, word, i, name, text, at, started) {
      count = split(command, word, " ")
      for (i = 1; i <= count; i++) {
        name = word[i]
        text = text " " (sub(/^[$][{]?/, "", name) && sub(/[}]?$/, "", name) ? environment[name] : word[i])
      }
      count = split(bare(text), word, " ")
      for (i = 1; i <= count; i++) {
        name = word[i]
        if (!started) { started = name == "server" || name == "agent"; continue }
        if (!sub(/^--?/, "", name)) continue
        if ((at = index(name, "="))) { text = substr(name, at + 1); name = substr(name, 1, at - 1) }
        if (name in alias) name = alias[name]
        if (!at && name ~ /-arg$/) i++
        if (name in type) set(name, at ? text : type[name] == "switch" ? "true" : word[++i], unit, 1)
      }
    }
    BEGIN {
      declare("\#(lists.joined(separator: " "))", "list")
      declare("\#(texts.joined(separator: " "))", "text")
      declare("\#(switches.joined(separator: " "))", "switch")
      alias["d"] = alias["K3S_DATA_DIR"] = "data-dir"; alias["c"] = alias["K3S_CONFIG_FILE"] = "config"
      alias["i"] = "node-ip"; alias["K3S_DATASTORE_ENDPOINT"] = "datastore-endpoint"
    }
    kind == "unit" && sub(/^ExecStart=.*argv\[\]=/, "") { sub(/ ; ignore_errors=.*/, ""); command = $0 }
    kind == "unit" && sub(/^Environment=/, "") {
      while (match($0, /"[^"]*"|[^ "]+/)) {
        pair = substr($0, RSTART, RLENGTH); $0 = substr($0, RSTART + RLENGTH); variable(pair, unit)
      }
    }
    kind == "environment" && !/^[ \t]*[#;]/ { variable($0, FILENAME) }
    kind == "config" {
      if (FNR == 1) { sub(/^\357\273\277/, ""); flow = 0; pending = "" }
      sub(/\r$/, ""); sub(/^#.*/, ""); sub(/[ \t]#.*/, "")
      if (/^[ \t]*[{]/) flow = 1
      if (flow) { count = split($0, part, /[{},]/); for (i = 1; i <= count; i++) entry(part[i]) }
      else entry($0)
    }
    END {
      flags()
      for (key in origin) {
        text = value[key]
        if (type[key] == "list") gsub(/[][ ]/, "", text)
        if (text == "" || type[key] == "switch" && tolower(text) ~ /^(false|f|0|no|n|off)$/) continue
        printf "%s\t%s\t%s\n", key, origin[key], key == "datastore-endpoint" ? "hidden" : text
      }
    }
    """#
}
