# Prints the environment and the command line of a unit as the records that host-settings.sh describes.
#
# The first input is the output of `systemctl show`, which has merged the drop-ins and resolved the specifiers. The
# others, for which `in_file` is set, are the environment files; they override `Environment=` (systemd.exec(5)).
#
# `keys` has the words `SHORT-NAME=KEY` and `VARIABLE=KEY`, and `opaque` the keys whose values may start with a dash.
function unescaped(text, special,  done, c) {
  while (match(text, /\\./)) {
    c = substr(text, RSTART + 1, 1)
    done = done substr(text, 1, RSTART - 1) (c == "\n" ? "" : c ~ special ? c : "\\" c); text = substr(text, RSTART + 2)
  }
  return done text
}
# Replaces `${NAME}` by the value of the variable and `$$` by `$` (systemd.service(5), "Command lines").
function expanded(text,  done, found) {
  while (match(text, /[$]([$]|[{][A-Za-z0-9_]+[}])/)) {
    found = substr(text, RSTART, RLENGTH); done = done substr(text, 1, RSTART - 1); text = substr(text, RSTART + RLENGTH)
    done = done (found == "$$" ? "$" : environment[substr(found, 3, length(found) - 3)])
  }
  return done text
}
# A word that is only `$NAME` becomes the words of the variable, without their quotes.
function add_words_of(text,  one) {
  while (match(text, /("[^"]*"|\047[^\047]*\047|[^ \t\n"\047])+/)) {
    one = substr(text, RSTART, RLENGTH); text = substr(text, RSTART + RLENGTH)
    gsub(/["\047]/, "", one); word[++count] = one
  }
}
# Sets a variable of an environment file, unless its value continues on the next line. A value is any number of quoted
# strings followed by text in which quotes are literal (systemd src/basic/env-file.c, `parse_env_file_internal`).
function assign(text,  name, value, quoted) {
  name = substr(text, 1, index(text, "=") - 1); gsub(/[ \t]/, "", name); sub(/^[^=]*=[ \t]*/, "", text)
  while (match(text, /^("(\\.|[^"\\])*"|\047[^\047]*\047)/)) {
    quoted = substr(text, 1, RLENGTH - 1); text = substr(text, RLENGTH + 1); sub(/^[ \t]+/, "", text)
    value = value (quoted ~ /^"/ ? unescaped(substr(quoted, 2), in_quotes) : substr(quoted, 2))
  }
  if (text ~ /^["\047]/ || text ~ /^(\\.|[^\\])*\\$/) return 0
  sub(/[ \t]+$/, "", text); environment[name] = value unescaped(text, "."); origin[name] = FILENAME
  return 1
}
function record(kind, key, detail, value, source,  line) {
  line = value; gsub(/[\t\n]/, " ", line)
  gsub(/\\/, "&0134", value); gsub(/\t/, "\\t", value); gsub(/\n/, "\\n", value)
  print kind "\t" key "\t" detail "\t" value "\t" line "\t" source
}
# systemctl does not quote, so the words that follow a value are parts of it.
function flag(  key, at, prefix, value) {
  key = prefix = word[i]; sub(/=.*/, "", key); sub(/^--?/, "", key)
  if (key in long) key = long[key]
  if ((at = index(prefix, "="))) { value = substr(prefix, at + 1); prefix = substr(prefix, 1, at) }
  else if (i < count && (index(" " opaque " ", " " key " ") || word[i + 1] !~ /^(-|true$|false$)/)) {
    prefix = prefix " "; value = word[++i]
  } else return record("flag", key, prefix, "true")
  while (i < count && word[i + 1] !~ /^-/) value = value " " word[++i]
  record("flag", key, prefix, value)
}

BEGIN {
  in_quotes = "[\"\\\\$`]"
  for (i = split(keys, pairs, /[ =]/); i > 1; i -= 2) long[pairs[i - 1]] = pairs[i]
}
!in_file {
  if (sub(/^ExecStart=.*argv\[\]=/, "")) { sub(/ ; ignore_errors=.*/, ""); command = $0 }
  else if (sub(/^Environment=/, ""))
    while (match($0, /"(\\.|[^"\\])*"|[^ "]+/)) {
      pair = substr($0, RSTART, RLENGTH); $0 = substr($0, RSTART + RLENGTH)
      if (pair ~ /^"/) pair = unescaped(substr(pair, 2, length(pair) - 2), in_quotes)
      name = substr(pair, 1, index(pair, "=") - 1); environment[name] = substr(pair, length(name) + 2); origin[name] = ""
    }
  next
}
FNR == 1 { held = "" }
{ sub(/\r$/, ""); held = held $0; held = held ~ /^[ \t]*[A-Za-z_][A-Za-z0-9_]*[ \t]*=/ && !assign(held) ? held "\n" : "" }
END {
  for (name in origin) record("variable", (name ~ /^[A-Z]/ && (name in long) ? long[name] : ""), name "=", environment[name], origin[name])
  total = split(command, written, / /)
  for (i = 1; i <= total; i++)
    if (written[i] ~ /^[$][A-Za-z_][A-Za-z0-9_]*$/) add_words_of(environment[substr(written[i], 2)])
    else word[++count] = expanded(written[i])
  for (i = 1; i <= count; i++)
    if (role != "" && word[i] ~ /^-/) flag()
    else if (role == "" && word[i] ~ /^(server|agent)$/) record("role", "", "", role = word[i])
    else record("word", "", "", word[i])
}
