# Reads lines `NODE VERSION`, prints why a node cannot be upgraded to the version `to`, and fails if any cannot.

function refuse(reason) { print reason; bad = 1 }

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
target[1] == from[1] && (target[2] + 0 < from[2] + 0 || (target[2] == from[2] && target[3] + 0 < from[3] + 0)) {
  refuse("the channel resolves to " to ", which would be a downgrade: " $1 " runs " $2)
}
END { exit bad }
