# Answers several facts with one `kubectl get nodes`.
#
# Each line of stdin is a fact's number, a tab and a JSONPath template for the list of nodes. An answer is the
# template's lines followed by `answered`, or `silent` if the API does not return the list. `ObservationScript`
# defines `helix_begin` and `helix_end`.

. kubectl.sh
. raw-text.sh

# `helix_answer ROW…` prints the rows of the template whose position is `helix_part`.
helix_answer() {
  helix_at=0
  for helix_row; do
    if [ "$helix_row" = helix-next ]; then helix_at=$((helix_at + 1))
    elif [ "$helix_at" = "$helix_part" ]; then printf '%s\n' "$helix_row"; fi
  done
}

helix_queries='' helix_template='' helix_next=''
while IFS='	' read -r helix_number helix_row; do
  helix_template=$helix_template$helix_next$helix_row helix_next='helix-next{"\n"}'
  case $helix_row in *node-args*) helix_number=$helix_number:raw ;; esac
  helix_queries="$helix_queries $helix_number"
done
if helix_served &&
  helix_rows=$(helix_kubectl_within 20 get nodes -o jsonpath="$helix_template")
then helix_outcome=answered; else helix_rows='' helix_outcome=silent; fi
set -f
IFS='
'
# shellcheck disable=SC2086  # Splits the lines.
set -- $helix_rows
unset IFS
helix_part=0
for helix_number in $helix_queries; do
  helix_begin "${helix_number%:*}"
  case $helix_number in
  *:raw) helix_answer "$@" | helix_raw nodes ;;
  *) helix_answer "$@" ;;
  esac
  echo "$helix_outcome"
  helix_end "${helix_number%:*}" 0
  helix_part=$((helix_part + 1))
done
