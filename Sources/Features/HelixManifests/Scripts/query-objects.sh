# Reads the records and the rollouts with one kubectl call, the objects with a second, and dry-runs them with a third.
# Prints an answer for each fact, as `FactRequest.batchScript` specifies.
#
# kubectl prints no object if the API rejects one of many. Its error names the missing kinds and namespaces;
# objects that are rejected for another reason are found by bisection.
#
# A line of stdin is `NUMBER phases` for `PhaseRecord`, or `NUMBER applied KEY…` for `AppliedObjects`. Every other
# line describes a `LiveObject` in tab-separated columns, with `-` for an absent value:
#   1  the number of the fact
#   2  --force-conflicts
#   3  its kind, as kubectl's errors name it
#   4  its namespace, as kubectl's errors name it
#   5  KIND/NAMESPACE/NAME of the object that has the state of its rollout
#   6  the check of that rollout
#   7  that object as JSON
#   8  the manifest
#   9  the substitute manifest of a `StrategySwitch`; empty if there is none
#  10  `once:KEY` for an object that a `once` phase may have handed over

comparison=$(cat compare-objects.awk)

. kubectl.sh
. server-side-apply.sh
. rollout-state.sh
. rollout-batch.sh
. read-applied-objects.sh

# The observation defines the nonce, `helix_begin` and `helix_end`.
: "${helix_nonce:?}"
helix_tab=$(printf '\t')
helix_column() { printf '%s\n' "$helix_lines" | cut -f "$1"; }
helix_manifest() { helix_column 8; }
helix_answer() {
  helix_begin "$1"
  printf '%s\nwhole\n' "$2"
  helix_end "$1" 0
}

# The message of `helix_kubectl`, whose exit status `helix_apply` hides.
helix_timed_out='kubectl timed out after 60 s'

helix_get() {
  helix_manifest | helix_kubectl get --ignore-not-found -o json --show-managed-fields -f - 2>&1
}

helix_live=
helix_ready=
helix_substituted=

# `helix_ask LINES` answers for these objects. Recursive calls inherit the output of `get` in `helix_live`.
# shellcheck disable=SC2030  # Each call has its own `helix_lines`.
helix_ask() (
  helix_lines=$1
  if [ -n "$helix_live" ] || { helix_words=$(helix_get) && helix_live="live
$helix_words"; }
  then
    helix_pattern="^[0-9]*$helix_tab--force-conflicts$helix_tab"
    if helix_forced=$(printf '%s\n' "$1" | grep "$helix_pattern") &&
      helix_others=$(printf '%s\n' "$1" | grep -v "$helix_pattern")
    then
      helix_ask "$helix_others"
      helix_ask "$helix_forced"
      exit
    fi
    helix_force=${helix_forced:+--force-conflicts}
    # To validate, older versions of kubectl parse the OpenAPI document again for each object (kubernetes/kubectl
    # issue 1682). Server-side apply rejects an unknown field anyway.
    if helix_words=$(helix_apply --dry-run=server --validate=false -o json --show-managed-fields 2>&1); then
      case $helix_words in
      *"Warning: "*) helix_add_warnings "$(helix_compare)" ;;
      *) helix_compare ;;
      esac
      exit
    fi
  fi
  # A timeout is not a rejection, and a bisection would only repeat it.
  case $helix_words in *"$helix_timed_out")
    for helix_number in $(helix_column 1); do
      helix_answer "$helix_number" "refused
$helix_timed_out"
    done
    exit ;;
  esac
  helix_lacks=$(printf '%s\n' "$helix_words" | sed -n \
    -e 's/.*no matches for \(kind "[^"]*" in version "[^"]*"\).*/\1/p' \
    -e 's/.*(NotFound).*\(namespaces "[^"]*"\) not found.*/\1/p' |
    sort -u | sed "s/.*/$helix_tab&$helix_tab/")
  helix_count=$(helix_column 1 | wc -l)
  if [ -n "$helix_lacks" ] && helix_lacking=$(printf '%s\n' "$1" | grep -F "$helix_lacks"); then
    # Answer for the objects whose kind or namespace is missing, and ask again for the others.
    printf '%s\n' "$helix_lacking" | cut -f 1,3,4 |
      while IFS=$helix_tab read -r helix_number helix_kind helix_place; do
        case $helix_lacks in
        *"$helix_tab$helix_kind$helix_tab"*)
          helix_answer "$helix_number" "refused
no matches for $helix_kind" ;;
        *) helix_answer "$helix_number" "refused
(NotFound): $helix_place not found" ;;
        esac
      done
    helix_others=$(printf '%s\n' "$1" | grep -vF "$helix_lacks") && helix_ask "$helix_others"
  elif [ "$helix_count" -gt 1 ] &&
    { [ -n "$helix_ready" ] || helix_kubectl get --raw /readyz >/dev/null 2>&1; }
  then
    # The API works, so it rejects an object: bisect.
    helix_ready=yes
    helix_ask "$(printf '%s\n' "$1" | head -n "$((helix_count / 2))")"
    helix_ask "$(printf '%s\n' "$1" | tail -n "+$((helix_count / 2 + 1))")"
  elif [ "$helix_count" -eq 1 ] && [ -n "$(helix_column 9)" ] &&
    case $helix_words in *trategy.rollingUpdate:*) ;; *) false ;; esac
  then
    helix_substituted=yes
    helix_ask "$(helix_column 1-7,9)"
  else
    [ "$helix_count" -eq 1 ] && [ -n "$helix_live" ] && helix_live=$(helix_get) || helix_live=
    [ -z "$helix_live" ] || helix_live="live
$(printf '%s\n' "$helix_live" | sed -n '/^{/,$p')
"
    for helix_number in $(helix_column 1); do
      helix_answer "$helix_number" "${helix_live}refused
$helix_words"
    done
  fi
)

# Prints the number and the progress of each unfinished rollout.
helix_unfinished() {
  [ -n "$helix_states" ] || return 0
  helix_join_states "$helix_states" "$(helix_column 1,5,6)" |
    while IFS=$helix_tab read -r helix_number helix_check helix_state; do
      helix_read_state "$helix_state"
      helix_is_unfinished "$helix_check" &&
        printf '%s %s\n' "$helix_number" "$(helix_progress "$helix_check" "${helix_object##*/}")"
    done
}

# shellcheck disable=SC2031  # It runs in the subshell of `helix_ask`.
helix_compare() {
  {
    helix_unfinished
    printf '%s\nafter\n%s\n' "$helix_live" "$helix_words"
  } | awk -v nonce="$helix_nonce" -v numbers="$(helix_column 1 | tr '\n' ' ')" \
    -v substituted="$helix_substituted" "$comparison"
}

# Prints the answers in $1 with the API's warnings for the objects that change. A warning does not name its
# object, so those are dry-run again: with "-o name", kubectl prints each name after its warnings.
# shellcheck disable=SC2031  # It runs in the subshell of `helix_ask`.
helix_add_warnings() {
  helix_changed=$(printf '%s\n' "$1" | awk -v nonce="$helix_nonce" '
    $1 == nonce && $2 == "begin" { number = $3; getline; if (/^(absent|live)$/) print "^" number "\t" }')
  [ -z "$helix_changed" ] || helix_lines=$(printf '%s\n' "$helix_lines" | grep -e "$helix_changed")
  {
    # The usual function prints stderr last, which loses that order. The program below ignores the debug log.
    # shellcheck disable=SC2317  # kubectl.sh calls it.
    helix_without_debug() { "$@"; }
    [ -z "$helix_changed" ] || helix_apply_once --force-conflicts --dry-run=server --validate=false -o name 2>&1
    printf '%s\n' "$1"
  } | awk -v nonce="$helix_nonce" -v numbers="$(helix_column 1 | tr '\n' ' ')" '
    BEGIN { split(numbers, number, " "); item = 1 }
    $1 == nonce && !answering { answering = 1; print "" }
    answering { print }
    $1 == nonce && $2 == "begin" && ($3 in warnings) { print "warnings" warnings[$3] }
    !answering && sub(/^Warning: /, "") { warnings[number[item]] = warnings[number[item]] "\n" $0; next }
    !answering && NF == 1 { item++ }'
}

# `helix_get_states STUBS` prints `record NAME DATA` for each ConfigMap, and then the state of each object.
helix_get_states() {
  helix_record_path='{range .items[?(@.kind=="ConfigMap")]}record {.metadata.name} {.data}{"\n"}{end}'
  printf '%s\n' "$1" | helix_kubectl get --ignore-not-found -f - -o jsonpath="$helix_record_path$helix_state_path"
}

# `helix_record NAME` prints the entries of a record as `KEY VALUE`.
#
# Only the first lines are records; a rollout's message can contain any text. A map in kubectl's jsonpath is compact
# JSON, and neither keys nor values contain quotes or commas.
helix_record() {
  printf '%s\n' "$helix_records" | sed -n -e '/^record /!q' -e "s/^record $1 //p" | tr ',' '\n' |
    sed -n 's/^{*"\([^"]*\)":"\([^"]*\)"}*$/\1 \2/p'
}

helix_all=$(cat)
helix_lines=$(printf '%s\n' "$helix_all" | grep "^[0-9]*$helix_tab-")
helix_record_facts=$(printf '%s\n' "$helix_all" | grep -v "^[0-9]*$helix_tab-")
if ! helix_served; then
  for helix_number in $(printf '%s\n' "$helix_all" | cut -f 1); do
    helix_begin "$helix_number"
    echo unserved
    helix_end "$helix_number" 0
  done
  exit
fi

helix_record_stubs=
if [ -n "$helix_record_facts" ] || case $helix_lines in *"${helix_tab}once:"*) ;; *) false ;; esac; then
  helix_record_stubs=$(
    helix_stub v1 ConfigMap kube-system helix-infra-phases
    helix_stub v1 ConfigMap kube-system helix-infra-manifests)
fi
helix_stubs=$helix_record_stubs$(helix_column 7 | grep -vxe -)
helix_states=
helix_records=
helix_has_records=true
if [ -z "$helix_stubs" ] || helix_states=$(helix_get_states "$helix_stubs"); then
  helix_records=$helix_states
elif [ -n "$helix_record_stubs" ]; then
  # A workload's API version may be wrong. A record counts as absent only after a successful call.
  helix_records=$(helix_get_states "$helix_record_stubs") || helix_has_records=false
fi
helix_phases=$(helix_record helix-infra-phases)

# Handed-over objects are reported as `same` without being read. Each would differ in its field managers and be
# printed twice, and large CRDs would exceed the output limit.
case $helix_phases in *left.*)
  helix_all=$(printf '%s\n' "$helix_phases" "$helix_lines" | awk -F '\t' '
    NF == 1 && sub(/^left\.[^ ]* /, "") { left["once:" $0] }
    NF > 1 { print (($10 in left) ? "left " $1 : $0) }')
  for helix_number in $(printf '%s\n' "$helix_all" | sed -n 's/^left //p'); do helix_answer "$helix_number" same; done
  helix_lines=$(printf '%s\n' "$helix_all" | grep -v '^left ') ;;
esac

[ -z "$helix_record_facts" ] || printf '%s\n' "$helix_record_facts" |
  while read -r helix_number helix_name helix_keys; do
    helix_begin "$helix_number"
    "$helix_has_records" && case $helix_name in
    phases) printf '%s\n' "$helix_phases" | sed -n 's/^\(ready\|left\|released\|done\)\.[^ ]* /\1 /p' ;;
    applied) helix_print_applied "$(helix_record helix-infra-manifests)" "$helix_keys" ;;
    *) false ;;
    esac </dev/null && echo whole
    helix_end "$helix_number" 0
  done
[ -z "$helix_lines" ] || helix_ask "$helix_lines"
