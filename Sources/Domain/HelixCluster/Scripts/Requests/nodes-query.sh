# Answers several facts with one `kubectl get nodes`.
#
# Each line of stdin is a fact's number, a tab and a JSONPath template for the list of nodes. An answer is the
# template's lines followed by `answered`, or `silent` if the API does not return the list. `ObservationScript`
# defines `helix_begin` and `helix_end`.

# Whether to hide the secrets in the annotation k3s.io/node-args.
helix_redacts=${helix_redacts?}

. redact.sh
. kubectl.sh

helix_answer() {
  printf '%s\n' "$helix_rows" | awk -v wanted="$helix_part" '$0 == "helix-next" { part++; next } NF && part == wanted'
}

helix_queries=$(cat)
helix_template=$(printf '%s\n' "$helix_queries" | cut -f 2 | sed '$!s/$/helix-next{"\\n"}/' | tr -d '\n')
if helix_served &&
  helix_rows=$(helix_kubectl_within 20 get nodes -o jsonpath="$helix_template")
then helix_outcome=answered; else helix_rows='' helix_outcome=silent; fi
helix_part=0
printf '%s\n' "$helix_queries" | while IFS='	' read -r helix_number helix_template; do
  helix_begin "$helix_number"
  case $helix_redacts:$helix_template in
  true:*node-args*) helix_answer | helix_report nodes ;;
  *) helix_answer ;;
  esac
  echo "$helix_outcome"
  helix_end "$helix_number" 0
  helix_part=$((helix_part + 1))
done
