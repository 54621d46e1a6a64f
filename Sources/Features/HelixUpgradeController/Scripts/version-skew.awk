# Reads lines `NODE VERSION`, prints why a node cannot be upgraded to the version `to`, and fails if any cannot.

function refuse(reason) { print reason; bad = 1 }

# Returns text that sorts as `K3sVersion` does: a release candidate precedes its release.
function order(version, parts, candidate, build) {
  split(substr(version, 2), parts, "[.+-]")
  candidate = match(version, /-rc[0-9]+/) ? substr(version, RSTART + 3, RLENGTH - 3) : 99999
  build = match(version, /k3s[0-9]+$/) ? substr(version, RSTART + 3) : 0
  return sprintf("v%05d.%05d.%05d.%05d", parts[2], parts[3], candidate, build)
}

BEGIN {
  if (split(substr(to, 2), target, "[.+-]") < 3) {
    refuse("the channel resolves to " to ", which is not a k3s version")
    exit
  }
}
split(substr($2, 2), from, "[.+-]") < 3 { refuse($1 " runs " $2 ", which is not a k3s version"); next }
target[1] != from[1] || target[2] + 0 > from[2] + 1 {
  refuse("the channel resolves to " to ", which would skip a minor version: " $1 " runs " $2)
}
target[1] == from[1] && order(to) < order($2) {
  refuse("the channel resolves to " to ", which would be a downgrade: " $1 " runs " $2)
}
END { exit bad }
