# Prints the Swift declarations of the given files; Script.swift in HelixModel describes their format.
# usage: awk -v imports='MODULE…' -f embed.awk FILE…
#
# Each input becomes a parameter, and each include a Swift reference. The compiler thus rejects a missing input, and a
# library that is missing or that belongs to a module on which this one does not depend.

BEGIN {
  count = split(imports, module)
  for (n = 1; n <= count; n++) print "import " module[n]
}

FNR == 1 {
  if (NR > 1) declare()
  file = FILENAME
  source = text = lines = parameters = ""
}

{ source = source $0 "\n" }

file !~ /[.](sh|awk)$/ || /^$/ || /^ *#( |$)/ { next }

/^[A-Za-z0-9_]+=[$][{][A-Za-z0-9_]+[?][}]$/ {
  name = substr($0, 1, index($0, "=") - 1)
  label = name
  sub(/^helix_/, "", label)
  add("Script(variable: \"" name "\", " parameter(camel_case(tolower(label)), "any ScriptInput") ")")
  next
}

/^[A-Za-z0-9_]+=[$][(]cat [a-z0-9-]+[.]awk[)]$/ {
  program = swift_name(substr($2, 1, length($2) - 1))
  add("Script(variable: \"" substr($0, 1, index($0, "=") - 1) "\", renderScript(." program "))")
  next
}

$0 == "set -- \"$@\"" { add("Script(arguments: " parameter("arguments", "[String] = []") ")"); next }

$1 == "." && $2 ~ /^[A-Za-z0-9_.-]+[.]sh$/ { include($2); next }

{ text = text $0 "\n" }

END {
  declare()
  # The compiler warns about an access level that no declaration needs.
  print (has_libraries ? "package " : "") "import HelixModel"
  exit has_errors
}

function include(library) {
  if ($0 == ". " library) add("Script(ScriptLibrary." swift_name(library) ")")
  else if ($0 == ". " library " # from the caller") add("Script(" parameter(swift_name(library), "ScriptLibrary") ")")
  else {
    print file ":" FNR ": error: an include must be an unindented line of its own" >"/dev/stderr"
    has_errors = 1
  }
}

# Declares a parameter and returns its name, which differs from the label because that may be a keyword.
function parameter(label, type) {
  parameters = append(parameters, label " line" FNR ": " type)
  return "line" FNR
}

# Adds the pending text, and then the expression if there is one, to the lines of the script.
function add(expression) {
  if (text != "") lines = append(lines, "Script(" literal(text) ")")
  text = ""
  if (expression != "") lines = append(lines, expression)
}

# Swift drops the last line break of the text.
function literal(text) { return "####\"\"\"\n" text "\"\"\"####" }

# A script is a function of its parameters. Without any it is a constant, and a shell file is also a complete library.
function declare(   name, value) {
  name = "`" swift_name(file) "`"
  if (parameters == "" && lines == "" && file !~ /[.]awk$/) declare_source(name)
  if (file !~ /[.](sh|awk)$/) return
  add("")
  value = "Script(lines: [" lines "])"
  if (parameters != "") {
    print "extension Script { static func " name "(" parameters ") -> Script { " value " } }"
    return
  }
  print "extension Script { static let " name ": Script = " value " }"
  if (file !~ /[.]sh$/) return
  has_libraries = 1
  print "extension ScriptLibrary { package static let " name " = ScriptLibrary(Script." name ") }"
}

# A file without inputs and includes is also available as it is. In a script, `@name@` is then a parameter.
function declare_source(name,   rest, key, labels, values, seen) {
  for (rest = source; file ~ /[.]sh$/ && match(rest, /@[a-z_]+@/); rest = substr(rest, RSTART + RLENGTH)) {
    key = substr(rest, RSTART + 1, RLENGTH - 2)
    if (seen[key]++) continue
    labels = append(labels, camel_case(key) " " key "_: String")
    values = append(values, "\"" key "\": " key "_")
  }
  if (labels == "") print "extension ScriptSource { static let " name " = ScriptSource(" literal(source "\n") ") }"
  else {
    print "extension ScriptSource { static func " name "(" labels ") -> ScriptSource {"
    print "ScriptSource(" literal(source "\n") ", inputs: [" values "]) } }"
  }
}

# etcd-api.sh is `etcdAPI`, and crash-loop.awk is `crashLoopAwk`.
function swift_name(path) {
  sub(/.*\//, "", path)
  sub(/[.]sh$/, "", path)
  return camel_case(path)
}

function camel_case(text,   count, word, n, name) {
  count = split(text, word, /[._-]/)
  name = word[1]
  for (n = 2; n <= count; n++) {
    if (word[n] ~ /^(api|ca|cli|dns|ecs|eks|ip|os|ssh|url)$/) name = name toupper(word[n])
    else name = name toupper(substr(word[n], 1, 1)) substr(word[n], 2)
  }
  return name
}

function append(list, item) { return list == "" ? item : list ", " item }
