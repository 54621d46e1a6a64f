# Reads registries.yaml and prints `line TEXT` for each line that is not a comment, without its secrets.
#
# A value is printed only after a key that never holds a secret. A line in an unexpected form may be the rest of a
# password, so it is hidden, as are user names and passwords in URLs.
function bare(text) { gsub(/["\047 ]/, "", text); return text }
/^[ \t]*(#|$)/ { next }
{
  line = $0; sub(/[^ \t-].*$/, "", line); rest = substr($0, length(line) + 1)
  if (line ~ /-/ && !(match(rest, /:([ \t]|$)/))) {
    if (open) { gsub(/\/\/[^\/@]*@/, "//…@", rest); print "line " line rest }
    else print "line " line "…"
    next
  }
  if (!match(rest, /:([ \t]|$)/)) { print "line …"; open = 0; next }
  key = substr(rest, 1, RSTART - 1); value = substr(rest, RSTART + 1)
  sub(/^[ \t]+/, "", value)
  open = bare(key) == "endpoint" && value == ""
  if (value == "") print "line " line key ":"
  else if (bare(key) ~ /^(endpoint|insecure_skip_verify|override_path|(ca|cert|key)_file)$/) {
    gsub(/\/\/[^\/@]*@/, "//…@", value); print "line " line key ": " value
  } else print "line " line key ": ‹redacted›"
}
