# Reads the records of a unit and its config files, and prints `KEY ORIGIN VALUE`, separated by tabs, for each selected
# setting that is in effect. Flags take precedence over the files, and the files over the environment.
#
# `unit` is the name of the unit, and `selected` has the words `KEY=TYPE`. A value of the type `secret` is not printed.
function set(key, text, from, appends) {
  if (!(key in type)) return
  value[key] = (appends && type[key] == "list" && value[key] != "" ? value[key] "," : "") text
  origin[key] = from
}
BEGIN { FS = "\t"; for (i = split(selected, pair, /[ =]/); i > 1; i -= 2) type[pair[i - 1]] = pair[i] }
$1 == "variable" { set($2, $5, $6 == "" ? unit : $6) }
$1 == "flag" { flag[++flags] = $2; argument[flags] = $5 }
$1 == "file" { file = $3 }
$1 == "key" { current = $2 == "config" ? "" : $2; if ($4 !~ /[+]$/) set(current, "", file) }
$1 == "item" && $5 !~ /^(~|null|Null|NULL)$/ { set(current, $4, file, 1) }
END {
  for (i = 1; i <= flags; i++) set(flag[i], argument[i], unit, 1)
  for (key in origin) {
    text = value[key]; gsub(/^[ "\047]+|[ "\047]+$/, "", text)
    if (type[key] == "list") gsub(/ /, "", text)
    if (text == "" || type[key] == "flag" && tolower(text) ~ /^(false|f|0|no|n|off)$/) continue
    printf "%s\t%s\t%s\n", key, origin[key], (type[key] == "secret" ? "hidden" : text)
  }
}
