# Decides which of k3s's settings may leave the host; see docs/design/secrets-and-manifests.md#redaction-of-k3s-settings.
#
# `form` selects the input and the output:
#   settings    records of host-settings.sh, printed as the lines of facts; redact.sh fingerprints the hidden values
#   everything  the same, without hiding anything
#   secrets     records, of which only the credentials are printed
#   log         records, then `token TOKEN`, `registry LINE` and `log LINE`; prints the log without any hidden value
#   unit        the text of a unit
#   registries  the text of registries.yaml
#   nodes       lines with the annotation k3s.io/node-args
#
# `secret`, `mixed` and `public` list the keys whose values are always, sometimes and never secret. `declared` lists the
# keys that have a secret in the inventory, and `KEY=NAME` for each argument that it has in plain text; `=plain` means
# that config.yaml has no secret argument. `inspected` lists the arguments whose values a plan compares.
#
# In a record with a value, `$4` is escaped for `printf %b` and `$5` is printable. Parameters after two spaces are local.
#
# Indentation is sent to the host, so it uses tabs. Comments are removed only if no tab precedes them.

# --- Classification ---

# Returns whether a space-separated list has the name.
function has(list, name) { return index(" " list " ", " " name " ") }

# Returns whether a value or argument is a Boolean, or a number of up to four digits with an optional unit.
function is_quantity(text) { return text ~ /^(-*[a-z][a-z0-9-]*=)?(true|false|[0-9][0-9]?[0-9]?[0-9]?(%|[smh]|[KMG]i)?)$/ }

# Returns whether the text may have `USER:PASSWORD@`. The digest of an image does not count.
# A password in a URL may contain any character, so it ends at the last `@`. Go also accepts a proxy without a scheme.
function has_login(text) {
	gsub(/@sha256:/, "", text)
	return text ~ /:.*@/
}

# Returns whether the text has a login, or assigns anything but a Boolean to a name like that of a password.
function is_credential(text) {
	gsub(/=(true|false)(,|$)/, "", text)
	return has_login(text) || tolower(text) ~ /(password|passwd|secret|token|(access|api|secret).?key)=/
}

# Returns whether the text is `NAME=VALUE` without blanks, quotes or other unusual characters.
function is_simple(text) { return text ~ /^[a-z-]+[+]?=[A-Za-z0-9_.,=<%*\/:-]*$/ }

# Returns whether an argument of Kubernetes or etcd selects a limit, a feature or a location, and accepts no free text.
function is_tuning(name) {
	return name ~ /^(eviction-.*|feature-gates|controllers|cloud-provider|service-account-issuer|listen-metrics-urls)$/ ||
		name ~ /(^|-)(address|bytes|conf|config|dir|file|mode|path|plugins|policy|port|reserved|suites|sysctls|version)$/
}

# Returns the NAME of `--NAME=VALUE` or `NAME+=VALUE`.
function arg_name(text) {
	sub(/^-+/, "", text)
	sub(/[+]?=.*/, "", text)
	return text
}

# Returns PUBLIC (false), POSSIBLE or CERTAIN for a value, by the table in the decision record. The first matching rule
# applies. `is_own` is set for a file that helix-infra wrote.
#
# Version 0.1 put every secret in single quotes, but other values only if they had special characters.
function secrecy(key, text, style, is_own) {
	if (style == "secret" || has(secret, key) || text in aliased) return CERTAIN
	if (has(public, key)) return has_login(text) ? CERTAIN : PUBLIC
	if (is_credential(text)) return CERTAIN
	if (is_own && style == "single" && !has(declared, "=plain"))
		return is_simple(text) && text ~ /^-|[,<*]|:$/ ? POSSIBLE : CERTAIN
	if (is_quantity(text)) return PUBLIC
	return form != "nodes" && has(mixed, key) && is_plain(key, text, is_own) ? PUBLIC : POSSIBLE
}

# Returns whether an argument of a mixed key is known not to be a secret.
#
# If the key has a declared secret, the argument must be declared in plain text. The name of a repeated argument does
# not show which of its values that is, so it is treated as in another tool's file.
function is_plain(key, text, is_own,  name) {
	name = arg_name(text)
	if (has(declared, key)) {
		if (!has(declared, key "=" name)) return 0
		if (uses[key, name] > 1) is_own = 0
	}
	return is_own || is_tuning(name) && is_simple(text)
}

# --- Logs ---

# Remembers text that `scrub` removes, unless it is so short that it would match ordinary words.
function remember(text) { if (length(text) >= 6) found[text] }

# Remembers a credential, and the parts of it that a program may print on their own: the password of a k3s token, the
# value of an argument, a VPN's join key, the password of a login, and the text between YAML's punctuation or characters
# that a log escapes.
function remember_secret(text,  part, n) {
	gsub(/\\0134/, "\\", text)
	remember(text)
	sub(/^K10[0-9a-f]*::([^:]*:)?/, "", text)
	sub(/^-*[a-z-]+[+]?=/, "", text)
	remember(text)
	if (match(text, /joinKey=[^,]*/)) remember(substr(text, RSTART + 8, RLENGTH - 8))
	if (match(text, /:[^\/].*@/)) remember(substr(text, RSTART + 1, RLENGTH - 2))
	for (n = split(text, part, /[ \t]*["\047\\#}]|[,:] /); n; n--) remember(part[n])
}

# Returns the longest remembered text in the line, or an empty string.
function longest(line,  text, best) {
	for (text in found) if (length(text) > length(best) && index(line, text)) best = text
	return best
}

# Returns the line without remembered text, the passwords of k3s tokens, and logins.
#
# The longest text goes first, so that no part of a secret remains when it contains another one. Until the end, a line
# break marks each removal, because no secret can match it.
function scrub(line,  text, at) {
	while ((text = longest(line)) != "") {
		at = index(line, text)
		line = substr(line, 1, at - 1) "\n" substr(line, at + length(text))
	}
	gsub(/::(server|node):[^ "\\]+/, "::\n", line)
	gsub(/[^ "\/:]+:[^ "\/]+@/, "\n@", line)
	gsub(/\n/, "<redacted>", line)
	return line
}

# --- Records ---

# Prints a line in the forms that report settings.
function report(line) { if (form == "settings" || form == "everything") print line }

# Handles the value of the current record, whose secrecy is `level`. One that is not public is printed for `everything`,
# remembered for `log`, printed for `secrets` if it is CERTAIN, and passed to redact.sh to fingerprint for `settings`.
function show(prefix, level,  name) {
	if (!level || form == "everything") report(prefix $5)
	else if (form == "log") remember_secret($4)
	else if (form == "secrets" && level == CERTAIN) print "credential\t-\t" $4
	else if (form == "settings") {
		name = arg_name($4)
		if (name !~ / / && has(inspected, name)) print "named\t" name
		print (level == CERTAIN ? "secret" : "hidden") "\t" prefix "\t" $4
	}
}

# Starts a config file, whose lines get the prefix `lead`.
function show_file() {
	path = $3
	is_main = $3 ~ /\/k3s\/config\.yaml$/
	lead = is_main ? "|" : ":|"
	sub(/.*\//, "", $3)
	if (!is_main) report("drop-in " $3)
}

# Starts an entry, whose items belong to `key` and get the prefix `prefix`.
function show_key() {
	key = $2
	prefix = lead ($3 == "list" ? "  - " : $4 ": ")
	if ($3 == "list") report(lead $4 ":")
}

# Shows an item. A nested value or a null has no text to hide.
function show_item() {
	show(prefix, $3 == "nested" || $5 ~ /^(~|null|Null|NULL)$/ ? PUBLIC : secrecy(key, $4, $3, is_main && has_token_file))
}

# Shows a variable that is a setting. Any other is never printed, and is removed from logs unless it is a path.
function show_env() {
	if ($2 != "" && $4 != "") show("export " $3, secrecy($2, $4))
	else if ($4 !~ /^\//) remember_secret($4)
}

# Shows `--name=VALUE` as one argument, `--name VALUE` as two, and `--name` as it is.
function show_flag(  has_value) {
	if ($3 ~ /=$/) return show("argument " $3, secrecy($2, $4))
	has_value = sub(/ $/, "", $3)
	report("argument " $3)
	if (has_value) show("argument ", secrecy($2, $4))
}

# Shows a word outside the flags of k3s. A wrapper may take anything, so only options, paths and quantities are public.
function show_word() {
	show("argument ", $4 ~ /^(-+[a-z-]+|(-+[a-z-]+=)?\/[a-z]+\/[A-Za-z0-9_.+\/-]*)?$/ || is_quantity($4) ? PUBLIC : POSSIBLE)
}

# Handles the current record. A record of an unknown type is dropped.
function show_record() {
	if ($1 == "file") show_file()
	if ($1 == "invalid") report(lead "helix-unreadable\ninvalid " path ":" $3)
	if ($1 == "appendable" && is_main) report($1)
	if ($1 == "key") show_key()
	if ($1 == "item") show_item()
	if ($1 == "variable") show_env()
	if ($1 == "flag") show_flag()
	if ($1 == "role") report("argument " $5)
	if ($1 == "word") show_word()
	if ($1 == "token") remember_secret($2)
	if ($1 == "log") print scrub(substr($0, 5))
}

# --- Units ---

# Joins continued lines, and prints only section names, helix-infra's marker and directives with one or two plain words.
# Of any other directive it prints the name; the flags of k3s are in the records.
function show_unit() {
	$0 = held $0
	held = sub(/\\[ \t]*$/, " ") ? $0 : ""
	if (held != "") return
	gsub(/[ \t]+/, " ")
	gsub(/^ | $/, "")
	if (index($0, "# " generated) != 1 && (/^SetCredential/ || !/^(\[[A-Za-z]+\]|[A-Za-z]+=[^ =@]*( [a-z_]+)?)?$/))
		$0 = (match($0, /^[A-Za-z]+=/) ? substr($0, 1, RLENGTH) : "# ") "‹redacted›"
	print "|" $0
}

# --- registries.yaml ---

# Removes and returns the first `size` bytes of `rest`, the part of the line that is not parsed yet.
function cut(size,  head) {
	head = substr(rest, 1, size)
	rest = substr(rest, size + 1)
	return head
}

# Returns the text without the quotes around it.
function unquoted(text) {
	gsub(/^["\047]|["\047]$/, "", text)
	return text
}

# Returns `rest` as the value of a key, without its login and comment. It is shown only if the key holds an address or a
# path, and the value has no query, mapping, other `#` or unclosed quote. In helix-infra's file, double quotes mark a
# secret. A port that is not a number may be a password whose `@` is on the next line or in the comment.
# The text in front of `://` is kept only if no login can start in it.
function registry_value(key,  text) {
	text = rest
	sub(/[ \t]+# .*/, "", text)
	if (key !~ /^(endpoint|insecure_skip_verify|override_path|(ca|cert|key)_file)$/ || has(declared, key) ||
		is_ours && text ~ /^"/ || text ~ /[?]|:[ \t]|#[^@]/ || gsub(/["\047]/, "&", text) % 2) return "‹redacted›"
	if (text ~ /\/\/[^[\/@]*:[0-9]*[^]0-9\/"\047, @][^@]*$/) return "‹redacted›"
	if (has_login(text) && (text !~ /^[^:@]*:\/\// || !sub(/:\/\/.*@/, "://…@", text))) sub(/.*@/, "…@", text)
	return text
}

# Returns the entry in `rest` with a redacted value. A key without a value becomes the `parent` of the next lines.
function registry_entry(key) {
	sub(/[ \t]*:[ \t]*$/, "", key)
	if (rest !~ /^(#|$)/) return key ": " registry_value(unquoted(key))
	parent = unquoted(key)
	max_indent = 0
	return key ":"
}

# Returns the line in `rest` without secrets, or an empty string for a comment or a line that continues a value.
# A line that is neither an item nor an entry, or that follows the key of a password, becomes `…`.
# The value stays in `rest`.
function registry_line(  lead, indent, is_password) {
	sub(/[ \t\r]+$/, "", rest)
	if (index(rest, "# " generated) == 1) is_ours = 1
	indent = match(rest, /[^ \t]/)
	match(rest, /^[ \t]*(- +)?/)
	lead = cut(RLENGTH)
	if (rest ~ /^(#|$)/ || max_indent && indent > max_indent) return ""
	max_indent = indent
	if (lead ~ /-/) return lead registry_value(parent)
	is_password = parent ~ /^(password|identity_?token)$/
	parent = ""
	if (is_password || !match(rest, /^("[^"@]*"|\047[^\047@]*\047|[^ \t"\047@{]+)[ \t]*:([ \t]+|$)/)) return "…"
	return lead registry_entry(cut(RLENGTH))
}

# --- Nodes ---

# Returns a number for each distinct JSON string, and its value for `printf %b`. Go escapes the characters of HTML.
function numbered(word) {
	if (!(word in numbers)) numbers[word] = ++distinct
	word = numbers[word] "\t" word
	gsub(/\\\\/, "\\0134", word)
	gsub(/\\"/, "\"", word)
	gsub(/\\u003c/, "<", word)
	gsub(/\\u003e/, ">", word)
	gsub(/\\u0026/, "\\0046", word)
	return word
}

# Appends asterisks to `done` in place of a value, or passes both to redact.sh, which appends the value's fingerprint.
# Arguments get fingerprints only until helix-infra has migrated their node, after which nothing compares them.
function hide(word) {
	if (is_compared && has(mixed, flag)) {
		print "part\t" numbered(word) "\t" done
		done = ""
	} else done = done "********"
}

# Appends a word to `done`, unless it is a value that is not public. `flag` is the name of the last flag, if any.
# `expects_value` is set if that flag may have a secret; the next word is then its value even if it looks like a flag.
function add_word(word,  is_flag) {
	is_flag = !expects_value && word ~ /^--?[a-z][a-z0-9-]*$/
	if (is_flag || !expects_value && word ~ /^-[a-z-]+=/) flag = arg_name(word)
	expects_value = is_flag && has(secret " " mixed, flag)
	done = done "\""
	if (!is_flag && word !~ /^(server|agent)$/ && secrecy(flag, word)) hide(word)
	else done = done word
	done = done "\""
}

# Prints the line in `rest` with the secrets in its JSON list of arguments hidden.
#
# k3s hides only some secret flags there (pkg/nodeconfig/nodeconfig.go, `isSecret`). It splits every word that starts
# with a dash at its `=`, also the value of a flag. Such a value is joined and parsed again.
function show_node(  word) {
	flag = expects_value = ""
	done = cut(match(rest, /(^|\t)\["/) ? RSTART - 1 : length(rest))
	is_compared = rest !~ /\/rancher\/k3s\/token"/
	while (match(rest, /"([^"\\]|\\.)*"/)) {
		done = done cut(RSTART - 1)
		word = substr(cut(RLENGTH), 2, RLENGTH - 2)
		if (expects_value && word ~ /^-[^=]*$/ && match(rest, /^, *"[^-"]/)) rest = "\"" word "=" substr(rest, RLENGTH)
		else add_word(word)
	}
	print done rest
}

# --- Input ---

# Stores a record for the end of the input, because later records affect its secrecy: `uses` counts the arguments of
# each name, `aliased` has the values of secret keys, which a YAML alias may repeat under any key, and helix-infra writes
# `token-file` into every config.yaml, after most other entries.
function store() {
	if ($1 == "key") key = $2
	if ($1 == "item") uses[key, arg_name($4)]++
	if ($1 == "item" && has(secret, key) && length($4) >= 6) aliased[$4]
	if ($1 == "item" && key == "token-file" && $4 ~ /\/rancher\/k3s\/token$/) has_token_file = 1
	records[++count] = $0
}

BEGIN {
	FS = "\t"
	PUBLIC = 0
	POSSIBLE = 1
	CERTAIN = 2
}

# Any value in registries.yaml that is not shown in full is also removed from logs.
{
	rest = $0
	if (form == "unit") show_unit()
	else if (form == "nodes") show_node()
	else if (form == "registries" || sub(/^registry\t/, "", rest)) {
		line = registry_line()
		if (!index(line, rest)) remember_secret(unquoted(rest))
		if (line && form != "log") print "line " line
	} else store()
}

END {
	for (i = 1; i <= count; i++) {
		$0 = records[i]
		show_record()
	}
}
