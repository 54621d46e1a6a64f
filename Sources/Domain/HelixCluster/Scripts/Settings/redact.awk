# Decides which of k3s's settings may leave the host; see docs/decisions/0024-redaction-boundary.md.
#
# `form` selects the input and the output:
#   settings    records of host-settings.sh, printed as the lines of facts; redact.sh fingerprints the hidden values
#   everything  the same, without hiding anything
#   secrets     records, of which only the credentials are printed
#   log         records, followed by `token TOKEN`, `registry LINE` and `log LINE`; prints the log without those credentials
#   unit        the text of a unit
#   registries  the text of registries.yaml
#   nodes       lines with the annotation k3s.io/node-args
#
# `secret`, `mixed` and `public` list the keys whose values are always, sometimes and never secret. `declared` lists the
# keys that have a secret in the inventory, and `KEY=NAME` for each argument that it has in plain text; `=plain` means
# that config.yaml has no secret argument. `inspected` lists the arguments whose values a plan compares.
function is_in(list, name) { return index(" " list " ", " " name " ") }
function is_quantity(text) { return text ~ /^(-*[a-z][a-z0-9-]*=)?(true|false|[0-9][0-9]?[0-9]?[0-9]?(%|[smh]|[KMG]i)?)$/ }
# A password in a URL may contain any character, so it ends at the last `@`. Go also accepts a proxy without a scheme.
function has_login(text) { gsub(/@sha256:/, "", text); return text ~ /:.*@/ }
function is_credential(text) {
  gsub(/=(true|false)(,|$)/, "", text)
  return has_login(text) || tolower(text) ~ /(password|passwd|secret|token|(access|api|secret).?key)=/
}
function is_simple(text) { return text ~ /^[a-z-]+[+]?=[A-Za-z0-9_.,=<%*\/:-]*$/ }
# The arguments of Kubernetes and etcd that select a limit or a feature, and accept no free text.
function is_tuning(name) {
  return name ~ /^(eviction-.*|feature-gates|controllers|cloud-provider)$/ ||
    name ~ /(^|-)(bytes|mode|plugins|policy|port|reserved|suites|sysctls|version)$/
}
function is_location(name) {
  return name ~ /^(service-account-issuer|listen-metrics-urls)$/ || name ~ /(^|-)(address|conf|config|dir|file|path)$/
}
function argument_name(text) { sub(/^-+/, "", text); sub(/[+]?=.*/, "", text); return text }
# Returns PUBLIC, POSSIBLE or CERTAIN. `is_own` is set for a file that helix-infra wrote.
function secrecy(key, text, style, is_own,  name) {
  if (style == "secret" || is_in(secret, key)) return CERTAIN
  if (is_in(public, key)) return has_login(text) ? CERTAIN : PUBLIC
  if (is_credential(text)) return CERTAIN
  name = argument_name(text)
  # Earlier versions put every secret in single quotes, but other values only if they had special characters.
  if (is_own && style == "single" && !is_in(declared, "=plain")) return is_simple(text) && text ~ /^-|[,<*]|:$/ ? POSSIBLE : CERTAIN
  if (is_quantity(text)) return PUBLIC
  # The name of a repeated argument does not show which of its values is declared in plain text.
  if (is_in(declared, key) && uses[key, name] > 1) is_own = 0
  if (form == "nodes" || !is_in(mixed, key) || is_in(declared, key) && !is_in(declared, key "=" name)) return POSSIBLE
  return is_own || (is_tuning(name) || is_location(name)) && is_simple(text) ? PUBLIC : POSSIBLE
}
function keep(text) {
  if (length(text) >= 6) found[text]
}
# Remembers a credential, and the parts of it that a program may print on their own.
function keep_parts(text,  part, n) {
  gsub(/\\0134/, "\\", text); keep(text); sub(/^K10[0-9a-f]*::([^:]*:)?/, "", text); sub(/^-*[a-z-]+[+]?=/, "", text); keep(text)
  if (match(text, /joinKey=[^,]*/)) keep(substr(text, RSTART + 8, RLENGTH - 8))
  for (n = split(text, part, /["\\]/); n; n--) keep(part[n])
}
function show(prefix, level,  name) {
  name = argument_name($4)
  if (form == "settings" && level && name !~ / / && is_in(inspected, name)) print "named\t" name
  if (level == CERTAIN || level == POSSIBLE && form == "log") keep_parts($4)
  if (form == "secrets" && level == CERTAIN) print "credential\t-\t" $4
  else if (form == "settings" && level) print (level == CERTAIN ? "secret" : "hidden") "\t" prefix "\t" $4
  else say(prefix $5)
}
function say(line) { if (form == "settings" || form == "everything") print line }
function show_record() {
  if ($1 == "file") {
    is_main = $3 ~ /\/k3s\/config\.yaml$/; lead = is_main ? "|" : ":|"; name = $3; sub(/.*\//, "", name)
    if (!is_main) say("drop-in " name)
    path = $3
  } else if ($1 == "invalid") { say(lead "helix-unreadable"); say("invalid " path ":" $3) }
  else if ($1 == "appendable") { if (is_main) say($1) }
  else if ($1 == "key") {
    key = $2; prefix = lead ($3 == "list" ? "  - " : $4 ": ")
    if ($3 == "list") say(lead $4 ":")
  } else if ($1 == "item") show(prefix, $3 == "nested" || $5 ~ /^(~|null|Null|NULL)$/ ? PUBLIC : secrecy(key, $4, $3, is_main && has_token_file))
  else if ($1 == "variable") {
    if ($2 != "" && $4 != "") show("export " $3, secrecy($2, $4))
    else if ($4 !~ /^\//) keep_parts($4)
  } else if ($1 == "flag") {
    if ($3 !~ /=$/) { name = $3; sub(/ $/, "", name); say("argument " name) }
    if ($3 ~ /[= ]$/) show("argument " ($3 ~ /=$/ ? $3 : ""), secrecy($2, $4))
  } else if ($1 == "role" || $1 == "word") {
    # A wrapper may take anything as an argument.
    show("argument ", $1 == "role" || $4 ~ /^(-+[a-z-]+|(-+[a-z-]+=)?\/[a-z]+\/[A-Za-z0-9_.+\/-]*)?$/ || is_quantity($4) ? PUBLIC : POSSIBLE)
  } else if ($1 == "token") keep_parts($2)
  else if ($1 == "log") print scrubbed(substr($0, 5))
}
# The longest first, so that no part of a secret remains when it contains another one.
function scrubbed(line,  text, longest, at) {
  do {
    longest = ""
    for (text in found) if (length(text) > length(longest) && index(line, text)) longest = text
    if (longest != "") { at = index(line, longest); line = substr(line, 1, at - 1) "\n" substr(line, at + length(longest)) }
  } while (longest != "")
  gsub(/::(server|node):[^ "\\]+/, "::\n", line); gsub(/[^ "\/:]+:[^ "\/]+@/, "\n@", line); gsub(/\n/, "<redacted>", line)
  return line
}
# Only a directive with one or two plain words is printed; the flags of k3s are in the records.
function show_unit_line() {
  $0 = held $0; held = ""
  if (sub(/\\[ \t]*$/, " ")) { held = $0; return }
  gsub(/[ \t]+/, " "); gsub(/^ | $/, "")
  if (index($0, "# " generated) != 1 && ($0 ~ /^SetCredential/ || $0 !~ /^(\[[A-Za-z]+\]|[A-Za-z]+=[^ =@]*( [a-z_]+)?)?$/))
    $0 = (match($0, /^[A-Za-z]+=/) ? substr($0, 1, RLENGTH) : "# ") "‹redacted›"
  print "|" $0
}
# A value is printed only after a key that holds an address or a path. helix-infra puts secrets in double quotes.
function registry_value(key, text) {
  if (key !~ /^(endpoint|insecure_skip_verify|override_path|(ca|cert|key)_file)$/ || is_in(declared, key) ||
    is_generated && text ~ /^"/) { keep_parts(unquoted(text)); return "‹redacted›" }
  if (has_login(text) && !sub(/:\/\/.*@/, "://…@", text)) sub(/.*@/, "…@", text)
  sub(/[ \t]+#.*/, "", text)
  return text
}
function unquoted(text) { gsub(/^["\047]|["\047]$/, "", text); return text }
# Lines that continue a value are omitted.
function registry_line(line,  lead, rest, indent) {
  sub(/[ \t\r]+$/, "", line)
  if (index(line, "# " generated) == 1) is_generated = 1
  if (line ~ /^[ \t]*(#|$)/) return ""
  indent = match(line, /[^ \t]/)
  if (value_indent && indent > value_indent) return ""
  match(line, /^[ \t]*(- +)?/); lead = substr(line, 1, RLENGTH); rest = substr(line, RLENGTH + 1); value_indent = indent
  if (lead ~ /-/) return lead registry_value(list_key, rest)
  if (!match(rest, /^("[^"@]*"|\047[^\047@]*\047|[^ \t"\047@{]+)[ \t]*:([ \t]+|$)/) || list_key ~ /^(password|identity_?token)$/) {
    list_key = ""; return "…"
  }
  key = substr(rest, 1, RLENGTH); rest = substr(rest, RLENGTH + 1); sub(/[ \t]*:[ \t]*$/, "", key); list_key = ""
  if (rest !~ /^(#|$)/) return lead key ": " registry_value(unquoted(key), rest)
  list_key = unquoted(key); value_indent = 0
  return lead key ":"
}
# k3s hides only some secret flags there (pkg/nodeconfig/nodeconfig.go, `isSecret`). It splits every word that starts
# with a dash at its `=`, also the value of a flag.
#
# Arguments get fingerprints only until helix-infra has migrated their node, after which nothing compares them.
function show_node(rest,  done, word, key, is_due, is_compared) {
  if (!match(rest, /(^|\t)\["/)) { print rest; return }
  done = substr(rest, 1, RSTART - 1); rest = substr(rest, RSTART); is_compared = rest !~ /\/rancher\/k3s\/token"/
  while (match(rest, /"([^"\\]|\\.)*"/)) {
    done = done substr(rest, 1, RSTART); word = substr(rest, RSTART + 1, RLENGTH - 2); rest = substr(rest, RSTART + RLENGTH)
    if (is_due && word ~ /^-[^=]*$/ && match(rest, /^, *"[^-"]/)) { rest = "\"" word "=" substr(rest, RLENGTH); sub(/"$/, "", done); continue }
    if (word ~ /^--?[a-z][a-z0-9-]*$/ && !is_due) { key = word; sub(/^-+/, "", key); is_due = is_in(secret " " mixed, key) }
    else {
      is_due = 0
      if (key != "" && word !~ /^(server|agent)$/ && secrecy(key, word)) {
        if (is_compared && is_in(mixed, key)) { print "part\t" numbered(word) "\t" done; done = word = "" }
        else word = "********"
      }
    }
    done = done word "\""
  }
  print done rest
}
# Returns a number for each distinct JSON string, and its value for `printf %b`. Go escapes the characters of HTML.
function numbered(word) {
  if (!(word in numbers)) numbers[word] = ++distinct
  word = numbers[word] "\t" word
  gsub(/\\\\/, "\\0134", word); gsub(/\\"/, "\"", word)
  gsub(/\\u003c/, "<", word); gsub(/\\u003e/, ">", word); gsub(/\\u0026/, "\\0046", word)
  return word
}

BEGIN { FS = "\t"; PUBLIC = 0; POSSIBLE = 1; CERTAIN = 2 }
form == "unit" { show_unit_line(); next }
form == "nodes" { show_node($0); next }
form == "registries" { line = registry_line($0); if (line != "") print "line " line; next }
$1 == "registry" { registry_line(substr($0, 10)); next }
# helix-infra writes this entry into every config.yaml, after most others.
$1 == "item" && previous == "token-file" && $4 ~ /\/rancher\/k3s\/token$/ { has_token_file = 1 }
$1 == "key" { counted = $2 }
$1 == "item" { uses[counted, argument_name($4)]++ }
{ previous = $2; records[NR] = $0 }
END { for (number = 1; number <= NR; number++) if (number in records) { $0 = records[number]; show_record() } }
