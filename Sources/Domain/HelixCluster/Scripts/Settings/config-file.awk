# Parses config files of k3s, and prints the records that host-settings.sh describes.
#
# k3s reads the first YAML document as a list of entries: a repeated key replaces the earlier one, and `key+` appends to
# it (pkg/configfilearg/parser.go, `readConfigFile`). `keys` has the words `SHORT-NAME=KEY`.
#
# Values are printed only in `item` records, so that `SettingRecords` decides on each of them.
#
# State:
#   rest     the text that is not parsed yet
#   col      its indentation, or -1 in the middle of a line
#   margin   the spaces in front of each entry
#   got      the text that was last removed from it
#   text     the last scalar, as the body of a double-quoted YAML string
#   style    the STYLE of that scalar
#   is_text  set if that scalar has the tag `!!str`
#   items    the `item` records of the current entry
#   shape    the SHAPE of that entry
#   bad      set if that entry is invalid
#
# The parameter `level` is the indentation of the enclosing collection, and `flow` is set between brackets or braces.
# Parameters after two spaces are local variables.

# --- Input ---

# Moves `size` bytes from `rest` to `got`, and returns them.
function cut(size) {
  got = substr(rest, 1, size)
  rest = substr(rest, size + 1)
  col = -1
  return got
}

# Returns whether `rest` starts with the pattern.
function sees(regex) { return match(rest, "^" regex) }

# Moves the match at the start of `rest` to `got` and returns it, or returns an empty string, which is false.
function take(regex) { return sees(regex) ? cut(RLENGTH) : "" }

# Removes blanks, comments and line breaks, and sets `col` if a new line starts.
function skip() {
  if (take("([ \t]*(#[^\n]*)?\n)+")) col = length(take("[ \t]+"))
  else take("[ \t]+")
}

# Returns whether only blanks follow on this line, and the next line with text is indented by more than `level`.
function continues(level) {
  return sees("([ \t]*\n)+") && match(substr(rest, RLENGTH + 1), /[^ \t]/) > level + 1
}

# Removes and returns the rest of the line, and the following lines that are indented by more than `level`.
function block(level,  lines) {
  do lines = lines take("[ \t\n]*[^\n]*")
  while (continues(level))
  return lines
}

# --- Text ---

# Replaces every `old` by `new`. Unlike in `gsub`, no character is special.
function replace(t, old, new,  at, done) {
  while ((at = index(t, old))) {
    done = done substr(t, 1, at - 1) new
    t = substr(t, at + length(old))
  }
  return done t
}

# Escapes literal text for a double-quoted YAML string.
function escaped(t) { return replace(replace(t, "\\", "\\x5c"), "\"", "\\\"") }

# Applies YAML's line folding: a single line break becomes a space, and a run of them loses one.
# The steps remove the blanks around breaks, put a space after each run, drop the run's last break, and drop that space
# if a break remains.
function folded(t) {
  gsub(/[ \t]*\n[ \t]*/, "\n", t)
  gsub(/\n+/, "& ", t)
  gsub(/\n /, " ", t)
  gsub(/\n /, "\n", t)
  return t
}

# Encodes a code point for `printf %b`. The result has no tab or line break, which would split the record.
function utf8(code,  limit, bytes) {
  if (code < 32 || code == 92) return sprintf("\\0%03o", code)
  if (code < 128) return sprintf("%c", code)
  for (limit = 64; code >= limit; limit /= 2) {
    bytes = sprintf("%c", 128 + code % 64) bytes
    code = int(code / 64)
  }
  return sprintf("%c", 256 - 2 * limit + code) bytes
}

# Converts the escape sequences of YAML to those of `printf %b`.
function decoded(t,  at, c, digits, code, done) {
  while ((at = index(t, "\\"))) {
    done = done substr(t, 1, at - 1)
    c = substr(t, at + 1, 1)
    t = substr(t, at + 2)
    code = 0
    for (digits = c == "x" ? 2 : c == "u" ? 4 : c == "U" ? 8 : 0; digits--; t = substr(t, 2))
      code = code * 16 + index("123456789abcdef", tolower(substr(t, 1, 1)))
    at = index("abtnvfreN_LP", c)
    done = done (at ? utf8(named[at] + 0) : c ~ /[0xuU]/ ? utf8(code) : c)
  }
  return done t
}

# --- Scalars ---

# Returns the quoted scalar in `got` without its quotes.
function unquoted() { return substr(got, 2, length(got) - 2) }

# Sets `text` to the double-quoted scalar in `got`. Afterwards every backslash starts an escape sequence.
function double_quoted() {
  text = replace(replace(unquoted(), "\\\\", "\\x5c"), "\\/", "/")
  gsub(/\\\n[ \t]*/, "", text)
  text = folded(text)
}

# Sets `text` to the lines after a `|` or `>` header, without their indentation. k3s trims every value (`ToString`).
function block_scalar(level, folds) {
  if (continues(level)) text = escaped(block(level))
  sub(/^[ \t\n]*\n/, "", text)
  match(text, /^ */)
  text = replace(text, "\n" substr(text, 1, RLENGTH), "\n")
  gsub(/^ +|[ \t]+$/, "", text)
  if (folds) text = folded(text)
}

# Sets `text` to an unquoted scalar, which ends before `: `, a comment or, with `flow`, a bracket, brace or comma.
# It is invalid if it starts with a reserved character or with a quote that is never closed.
function plain(level, flow) {
  style = "plain"
  if (sees("[\"\047@`%]")) bad = 1
  do {
    text = text take("[ \t\n]+")
    text = text cut(match(rest, (flow ? "[][{},]|" : "") "\n|:[ \t\n]|[ \t]#") - 1)
  } while (continues(flow ? -1 : level) && !sees("[ \t\n]*" (flow ? "[]},#]" : "#")))
  sub(/[ \t]+$/, "", text)
  text = folded(escaped(text))
}

# Parses a scalar of any style into `text` and `style`. `text` has no tab or line break, which would split the record.
function scalar(level, flow) {
  text = ""
  style = "double"
  if (take("\"([^\"\\\\]|\\\\.)*\"")) double_quoted()
  else if (take("\047([^\047]|\047\047)*\047")) {
    style = "single"
    text = folded(escaped(replace(unquoted(), "\047\047", "\047")))
  } else if (take("[|>][^\n]*")) block_scalar(level, got ~ /^>/)
  else plain(level, flow)
  text = replace(replace(text, "\n", "\\n"), "\t", "\\t")
}

# --- Values ---

# Adds an item for a value that k3s cannot use as a flag. The item has none of the value's text.
function add_nested() { items = items "item\t\tnested\t\t{}\n" }

# Replaces a nested block collection by one such item.
function skip_block(level) {
  do {
    block(level)
    skip()
  } while (rest && col > level)
  add_nested()
}

# Replaces a nested flow collection, or a scalar in one, by one such item.
function skip_flow(  depth) {
  do {
    if (take("[[{]")) depth++
    else if (take("[]}]")) depth--
    else if (!take("[,:]")) scalar(0, 1)
    if (depth) skip()
  } while (depth && rest)
  add_nested()
}

# Adds the item of a scalar, with the style `secret` if `# secret` follows. A scalar before `: ` starts a nested mapping.
#
# A quoted scalar is invalid if one of its lines is an entry: two stray quotes have enclosed it, and it may be a secret.
# Version 0.1 did not escape the quotes in a secret. Such a value becomes an empty secret, which
# differs from every declared one.
function add_scalar(level, flow,  saved) {
  saved = rest
  scalar(level, flow)
  if (got ~ "^[\"\047].*\n" margin "[a-z0-9+-]+:[ \n]") bad = 1
  if (sees("[ \t]*:[ \t\n]")) {
    if (!flow) return skip_block(level)
    take("[ \t]*:")
    skip()
    return skip_flow()
  }
  if (saved ~ /^\047[^\n]*\047\n/ && !flow && (bad || !sees("([ \t]+#|[ \t]*\n)"))) {
    rest = saved
    block(level)
    bad = text = ""
    style = "secret"
  }
  if (sees(" # secret\n")) style = "secret"
  items = items "item\t\t" style "\t" decoded(text) "\t"
  items = items (style == "plain" && !is_text && text !~ /\\/ ? text : "\"" text "\"") "\n"
}

# Adds the items of an anchor. The alias of an unknown anchor counts as nested.
function add_alias(name, inner) {
  if (!(name in anchors)) return add_nested()
  items = items anchors[name]
  if (!inner) shape = anchor_shape[name]
}

# Removes the anchor and the tag in front of a value. Returns the anchor's name, and sets `is_text` for the tag `!!str`.
function props(  anchor) {
  is_text = 0
  for (skip(); take("[&!][^ \t\n]*"); skip())
    if (got ~ /^&/) anchor = substr(got, 2)
    else is_text = got == "!!str"
  return anchor
}

# Adds the items whose dashes are in the column `level`.
function block_list(level) {
  shape = "list"
  for (; col == level && sees(DASH); skip()) {
    cut(1)
    value(level, 0, 1)
  }
}

# Removes the comma after a member of a flow collection. Only the last member may lack it.
function comma(closing) {
  skip()
  if (!take(",") && !sees(closing)) bad = 1
}

# Adds the items up to the closing bracket, or up to the first error.
function flow_list(level) {
  shape = "list"
  for (skip(); !bad && !take("]"); skip()) {
    value(level, 1, 1)
    comma("]")
  }
}

# Parses the value of a key, or with `inner` an item of its list, and remembers it under its anchor.
# An absent value is an empty list.
function value(level, flow, inner,  start, anchor) {
  start = length(items)
  anchor = props()
  if (!flow && !inner && col >= level && sees(DASH)) block_list(col)
  else if (!rest || (flow ? sees("[]},]") : col >= 0 && col <= level)) shape = "list"
  else if (!inner && take("[[]")) flow_list(level)
  else if (sees("[[{]")) skip_flow()
  else if (sees(DASH)) skip_block(level)
  else if (take("[*][A-Za-z0-9_-]+")) add_alias(substr(got, 2), inner)
  else add_scalar(level, flow)
  if (anchor == "") return
  anchors[anchor] = substr(items, start + 1)
  anchor_shape[anchor] = inner ? "scalar" : shape
}

# --- Files ---

# Stores `items` under a key, in the order of first use. The key keeps its `+` only if every use has one.
# A key that is not the name of a flag is dropped, because it may be part of a secret.
function store(key,  appends) {
  appends = sub(/[+]$/, "", key)
  if (key !~ /^[A-Za-z][A-Za-z0-9_.-]*$/) return
  if (!(key in entries)) {
    order[++count] = key
    suffix[key] = "+"
  }
  if (!appends) suffix[key] = entries[key] = ""
  shapes[key] = entries[key] == "" ? shape : "list"
  entries[key] = entries[key] items
}

# Parses `KEY: VALUE`, and stores it only if it is valid.
# Text after the value makes it invalid, because an unclosed quote may have enclosed the entries up to the next quote.
function entry(level, flow,  key) {
  scalar(length(rest), flow)
  key = text
  items = ""
  shape = "scalar"
  if (take("[ \t]*:")) value(level, flow)
  else bad = 1
  skip()
  if (!flow && col < 0) bad = 1
  if (!bad) store(key)
}

# Parses the entries of the first document. An invalid one is reported by its line number, never by its text.
# The other entries still count, so that a typing mistake does not hide the data directory.
function mapping(level,  flow, saved) {
  margin = sprintf("%" level "s", "")
  flow = take("[{]")
  for (skip(); rest && !sees("(---|[.][.][.])[ \t\n]") && !(flow && sees("[}]")); skip()) {
    saved = rest
    bad = !flow && col != level
    if (!bad) entry(level, flow)
    if (flow) comma("[}]")
    if (!bad) continue
    rest = saved
    block(level)
    print "invalid\t\t" (total + 1 - gsub(/\n/, "", saved))
  }
  if (!flow && !level && !rest) print "appendable"
}

# Removes the directives and the marker in front of the first document, and a document that is only a null.
function skip_header() {
  do skip()
  while (take("%[^\n]*"))
  if (take("---")) skip()
  if (sees("(null|~)[ \t\n]*$")) rest = ""
}

# Prints the stored entries under the long names of their keys, and forgets them.
function flush(  i, key) {
  for (i = 1; i <= count; i++) {
    key = order[i]
    printf "key\t%s\t%s\t%s\n%s", (key in long ? long[key] : key), shapes[key], key suffix[key], entries[key]
  }
  count = split("", entries)
}

# Reads a file into `rest`, without a byte order mark and carriage returns, and sets `total` to its number of lines.
# Exits if the file is unreadable.
function load(path,  status, line) {
  rest = "\n"
  total = 0
  while ((status = (getline line < path)) > 0) {
    if (!total++) sub(/^\357\273\277/, "", line)
    sub(/\r$/, "", line)
    rest = rest line "\n"
  }
  if (status < 0) exit 1
}

# `DASH` starts an item of a block list. `named` has the code points of the escape sequences that `decoded` lists.
BEGIN {
  DASH = "-[ \t\n]"
  split("7 8 9 10 11 12 13 27 133 160 8232 8233", named, " ")
  for (n = split(keys, pair, /[ =]/); n > 1; n -= 2) long[pair[n - 1]] = pair[n]
  for (n = 1; n < ARGC; n++) {
    load(ARGV[n])
    print "file\t\t" ARGV[n]
    skip_header()
    mapping(col)
    flush()
  }
}
