# Reads lines `NODE VERSION`, prints why a node cannot be upgraded to the version `to`, and fails if any cannot.

function refuse(reason) { print reason; bad = 1 }

BEGIN {
  if (split(substr(to, 2), target, "[.+-]") < 3) {
    refuse("the channel leads to " to ", which is no release")
    exit
  }
}
split(substr($2, 2), from, "[.+-]") < 3 { refuse($1 " runs " $2 ", which is no release"); next }
target[1] != from[1] || target[2] + 0 > from[2] + 1 {
  refuse("the channel leads to " to ", past a minor release of " $1 ", which runs " $2)
}
target[1] == from[1] && (target[2] + 0 < from[2] + 0 || (target[2] == from[2] && target[3] + 0 < from[3] + 0)) {
  refuse("the channel leads to " to ", older than what " $1 " runs: " $2)
}
END { exit bad }
