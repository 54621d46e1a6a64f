# Parses config files of k3s, and prints the records that host-settings.sh describes.
#
# k3s reads the first YAML document as a list of entries: a repeated key replaces the earlier one, and `key+` appends to
# it (pkg/configfilearg/parser.go, `readConfigFile`). `keys` has the words `SHORT-NAME=KEY`.
#
# `s` is the text that is not parsed yet, and `column` its indentation, or -1 in the middle of a line. A scalar is kept
# in `text` as the body of a double-quoted YAML string.
function cut(found) {
  if (found) { got = substr(s, 1, RLENGTH); s = substr(s, RLENGTH + 1); column = -1 }
  return found
}
function skip() {
  if (cut(match(s, /^([ \t]*(#[^\n]*)?\n)+/))) column = cut(match(s, /^[ \t]+/)) ? length(got) : 0
  else cut(match(s, /^[ \t]+/))
}
function replaced(t, old, new,  at, done) {
  while ((at = index(t, old))) { done = done substr(t, 1, at - 1) new; t = substr(t, at + length(old)) }
  return done t
}
function escaped(t) { return replaced(replaced(t, "\\", "\\x5c"), "\"", "\\\"") }
function folded(t,  done) {
  gsub(/[ \t]*\n[ \t]*/, "\n", t)
  while (match(t, /\n+/)) {
    done = done substr(t, 1, RSTART - 1) (RLENGTH > 1 ? substr(t, RSTART, RLENGTH - 1) : " ")
    t = substr(t, RSTART + RLENGTH)
  }
  return done t
}
function utf8(code,  limit, bytes) {
  if (code < 32 || code == 92) return sprintf("\\0%03o", code)
  if (code < 128) return sprintf("%c", code)
  for (limit = 64; code >= limit; limit /= 2) { bytes = sprintf("%c", 128 + code % 64) bytes; code = int(code / 64) }
  return sprintf("%c", 256 - 2 * limit + code) bytes
}
# Converts the escape sequences of YAML to those of `printf %b`.
function decoded(t,  at, c, digits, code, done) {
  while ((at = index(t, "\\"))) {
    done = done substr(t, 1, at - 1); c = substr(t, at + 1, 1); t = substr(t, at + 2); code = 0
    for (digits = c == "x" ? 2 : c == "u" ? 4 : c == "U" ? 8 : 0; digits-- > 0; t = substr(t, 2))
      code = code * 16 + index("123456789abcdef", tolower(substr(t, 1, 1)))
    done = done ((at = index("abtnvfreN_LP", c)) ? utf8(named[at] + 0) : c ~ /[0xuU]/ ? utf8(code) : c)
  }
  return done t
}
# Removes and returns the rest of the line, and the following lines that are indented by more than `indent`.
function block(indent,  lines) {
  do { cut(match(s, /^[ \t\n]*[^\n]*/)); lines = lines got } while (continues(indent))
  return lines
}
# Whether only blanks follow on this line, and the next line with text is indented by more than `indent`.
function continues(indent) {
  return match(s, /^([ \t]*\n)+/) && match(substr(s, RLENGTH + 1), /[^ \t]/) > indent + 1
}
function scalar(indent, flow) {
  if (cut(match(s, /^"([^"\\]|\\.)*"/))) {
    style = "double"; text = replaced(replaced(substr(got, 2, length(got) - 2), "\\\\", "\\x5c"), "\\/", "/")
    gsub(/\\\n[ \t]*/, "", text); text = folded(text)
  } else if (cut(match(s, /^\047([^\047]|\047\047)*\047/))) {
    style = "single"; text = folded(escaped(replaced(substr(got, 2, length(got) - 2), "\047\047", "\047")))
  } else if (cut(match(s, /^[|>][^\n]*/))) {
    style = got; text = continues(indent) ? escaped(block(indent)) : ""
    sub(/^[ \t\n]*\n/, "", text); match(text, /^ */); text = replaced(text, "\n" substr(text, 1, RLENGTH), "\n")
    # k3s trims every value (`ToString`).
    gsub(/^ +|[ \t]+$/, "", text)
    if (style ~ /^>/) text = folded(text)
    style = "double"
  } else {
    style = "plain"; text = ""
    if (s ~ /^["\047@`%]/) bad = 1
    do {
      if (cut(match(s, /^[ \t\n]+/))) text = text got
      RLENGTH = (flow ? match(s, /[][{},\n]|:[ \t\n]|[ \t]#/) : match(s, /\n|:[ \t\n]|[ \t]#/)) - 1
      cut(1); text = text got
    } while (continues(flow ? -1 : indent) && s !~ /^[ \t\n]*#/ && !(flow && s ~ /^[ \t\n]*[]},]/))
    sub(/[ \t]+$/, "", text); text = folded(escaped(text))
  }
  text = replaced(replaced(text, "\n", "\\n"), "\t", "\\t")
}
function add(form) { items = items "item\t\t" style "\t" decoded(text) "\t" form "\n" }
function add_nested() { style = "nested"; text = ""; add("{}") }
function skip_nested(indent) { do { block(indent); skip() } while (s != "" && column > indent); add_nested() }
function skip_flow(  depth) {
  do {
    if (cut(match(s, /^[[{]/))) depth++
    else if (cut(match(s, /^[]}]/))) depth--
    else if (!cut(match(s, /^[,:]/))) scalar(0, 1)
    if (depth) skip()
  } while (depth && s != "")
}
function add_scalar(indent, flow, is_text,  before) {
  before = s; scalar(indent, flow)
  if (s ~ /^[ \t]*:[ \t\n]/) {
    if (!flow) return skip_nested(indent)
    cut(match(s, /^[ \t]*:/)); skip(); skip_flow()
    return add_nested()
  }
  # Earlier versions of helix-infra did not escape the quotes in a secret. Such a value differs from every secret.
  if (before ~ /^\047[^\n]*\047\n/ && !flow && (bad || s !~ /^([ \t]+#|[ \t]*\n)/)) {
    s = before; bad = 0; text = ""; style = "secret"; block(indent)
  }
  if (s ~ /^ # secret\n/) style = "secret"
  add(style == "plain" && !is_text && text !~ /\\/ ? text : "\"" text "\"")
}
# Parses the value of a key, or with `inner` an item of its list.
function value(indent, flow, inner,  start, anchor, is_text, at) {
  start = length(items)
  for (skip(); cut(match(s, /^[&!][^ \t\n]*/)); skip()) if (got ~ /^&/) anchor = substr(got, 2); else is_text = got == "!!str"
  if (!flow && !inner && column >= indent && s ~ /^-[ \t\n]/) {
    shape = "list"
    for (at = column; column == at && s ~ /^-[ \t\n]/; skip()) { cut(match(s, /^-/)); value(at, 0, 1) }
  } else if (s == "" || (flow ? s ~ /^[]},]/ : column >= 0 && column <= indent)) shape = "list"
  else if (!inner && cut(match(s, /^\[/))) {
    shape = "list"
    for (skip(); !bad && !cut(match(s, /^\]/)); skip()) {
      value(indent, 1, 1); skip()
      if (!cut(match(s, /^,/)) && s !~ /^\]/) bad = 1
    }
  } else if (s ~ /^[[{]/) { skip_flow(); add_nested() }
  else if (s ~ /^-[ \t\n]/) skip_nested(indent)
  else if (cut(match(s, /^[*][A-Za-z0-9_-]+/))) {
    at = substr(got, 2)
    if (at in anchored) { items = items anchored[at]; if (!inner) shape = anchored_shape[at] } else add_nested()
  } else add_scalar(indent, flow, is_text)
  if (anchor != "") { anchored[anchor] = substr(items, start + 1); anchored_shape[anchor] = inner ? "scalar" : shape }
}
function entry(indent, flow,  key, appends) {
  scalar(length(s), flow); key = text; items = ""; shape = "scalar"
  if (cut(match(s, /^[ \t]*:/))) value(indent, flow); else bad = 1
  appends = sub(/[+]$/, "", key)
  # Any other key is no flag, and may be part of a secret.
  if (bad || key !~ /^[A-Za-z][A-Za-z0-9_.-]*$/) return
  if (!(key in entries)) { order[++count] = key; suffix[key] = "+"; entries[key] = "" }
  if (!appends) suffix[key] = entries[key] = ""
  shapes[key] = entries[key] == "" ? shape : "list"; entries[key] = entries[key] items
}
function parse(path, lines,  i, key, flow, indent, rest) {
  split("", entries); count = 0; skip()
  while (cut(match(s, /^%[^\n]*/))) skip()
  if (cut(match(s, /^---/))) skip()
  if (s ~ /^(null|~)[ \t\n]*$/) s = ""
  indent = column; flow = cut(match(s, /^[{]/))
  print "file\t\t" path
  for (skip(); s != "" && s !~ /^(---|\.\.\.)[ \t\n]/ && !(flow && s ~ /^[}]/); skip()) {
    rest = s; bad = !flow && column != indent
    if (!bad) entry(indent, flow)
    if (flow) { skip(); if (!cut(match(s, /^,/)) && s !~ /^[}]/) bad = 1 }
    # The other entries still count, so that a typing mistake does not hide the data directory.
    if (bad) { s = rest; block(indent); print "invalid\t\t" (lines + 1 - gsub(/\n/, "", rest)) }
  }
  if (!flow && !indent && s == "") print "appendable"
  for (i = 1; i <= count; i++) {
    key = order[i]
    printf "key\t%s\t%s\t%s\n%s", (key in long ? long[key] : key), shapes[key], key suffix[key], entries[key]
  }
}
BEGIN {
  split("7 8 9 10 11 12 13 27 133 160 8232 8233", named, " ")
  for (n = split(keys, pair, /[ =]/); n > 1; n -= 2) long[pair[n - 1]] = pair[n]
  for (n = 1; n < ARGC; n++) {
    s = "\n"; total = 0
    while ((status = (getline line < ARGV[n])) > 0) {
      if (!total++) sub(/^\357\273\277/, "", line)
      sub(/\r$/, "", line); s = s line "\n"
    }
    if (status < 0) exit 1
    parse(ARGV[n], total)
  }
}
