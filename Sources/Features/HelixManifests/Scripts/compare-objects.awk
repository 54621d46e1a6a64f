# Prints each object as the cluster has it and as it would be after an apply, or `same` if nothing would change.
#
# An unchanged object is printed too if kubectl manages fields of it; see `ObjectAdoption.sharedFields`.
#
# The input is a line `NUMBER PROGRESS` for each unfinished rollout, then `live` and the JSON of `kubectl get`,
# then `after` and the JSON of the dry run. `numbers` lists the facts in the order of the dry run, `nonce` frames
# their answers, and `substituted` is set if the dry run used a substitute manifest.

# Indentation is omitted, because a large CRD has more of it than text.
function shown(item, line, text) {
  print "{"
  for (line = 1; line <= size[item]; line++) {
    text = lines[item, line]
    sub(/^ +/, "", text)
    print text
  }
  print "}"
}

function answer(after, live, line, same) {
  live = of[uid[after]]
  same = live && !substituted && size[live] == size[after] && !(live in going)
  for (line = 1; same && line <= size[live]; line++)
    same = lines[live, line] == lines[after, line]
  printf "\n%s begin %s\n", nonce, number[++answered]
  if (!live) print "absent"
  else if (same) { print "same"; if (live in manual) { print "live"; shown(live) } }
  else { print "live"; shown(live); print "after"; shown(after) }
  if (number[answered] in left) print "unfinished\n" left[number[answered]]
  printf "whole\n\n%s end %s 0\n", nonce, number[answered]
}

BEGIN { count = split(numbers, number, " ") }
$0 == "live" || $0 == "after" { part = $0; next }
part == "" { left[$1] = substr($0, length($1) + 2); next }

# kubectl indents an object in a list by eight spaces, and a single object by none.
part == "after" && count == 1 { $0 = "        " $0 }
$0 == "        {" { items++; inside = 1; next }
inside && /^        }/ {
  inside = 0
  if (part == "live") of[uid[items]] = items
  else answer(items)
  next
}
!inside { next }
$0 == "            \"metadata\": {" { meta = 1 }
/^            }/ { meta = 0 }
meta && /^                "uid":/ { uid[items] = $2 }
meta && /^                "deletionTimestamp":/ { going[items] }
meta && /^                        "manager": "kubectl-/ { manual[items] }
{ lines[items, ++size[items]] = $0 }

# The facts that the dry run did not return fail.
END {
  for (; answered < count; answered++)
    printf "\n%s begin %s\n\n%s end %s 1\n", nonce, number[answered + 1], nonce, number[answered + 1]
}
