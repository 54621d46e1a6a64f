# Reads or edits one kernel parameter in a sysctl file.
#
# The inputs are in the environment, where awk leaves backslashes alone. `key` is the parameter's path below /proc/sys.
#
# action=read    prints `listed VALUE` from `file` and `running VALUE` from `value`, the parameter's file in /proc/sys
# action=set     copies its input, with `line` as the only line that sets the parameter
# action=remove  copies its input without the lines that set the parameter

# Returns the path of the parameter that a line sets; see sysctl.d(5).
function path(line) {
  sub(/=.*/, "", line); gsub(/[ \t\r]/, "", line); sub(/^-/, "", line)
  if (line ~ /^[^.\/]*\//) return line
  gsub(/\./, "\n", line); gsub(/\//, ".", line); gsub(/\n/, "/", line)
  return line
}

BEGIN {
  pending = ENVIRON["action"] == "set"
  if (ENVIRON["action"] == "read") {
    while ((getline < ENVIRON["file"]) > 0)
      if (/=/ && path($0) == ENVIRON["key"]) { sub(/^[^=]*=/, ""); last = $0; found = 1 }
    if (found) print "listed " last
    # awk also reads the kernel's value, which saves a process for each of many parameters.
    # This comes last, because mawk exits at a parameter that cannot be read.
    value = ENVIRON["value"]
    if ((getline line < value) > 0) print "running " line
    exit
  }
}

/=/ && path($0) == ENVIRON["key"] { if (pending) print ENVIRON["line"]; pending = 0; next }
{ print }
END { if (pending) print ENVIRON["line"] }
