# Checks many deletions with one kubectl call, as `BatchableWork.checks` specifies.
#
# Each line of stdin has a number, a tab, and an object's value in the record of applied objects.

. batch-ownership.sh

helix_ownerships "$(cat)" |
  awk '$1 == "ours" { print $2, "pending" } $1 == "gone" || $1 == "others" { print $2, "ready" }'
