# `helix_diagnose_pods NAMESPACE NAME` prints the warning events and container states of an object's pods.
#
# The last line with a known error wins, so events come first: they outlive their cause. Of lines that differ only
# in a pod's name, UID or address, the last one is printed.

. kubectl.sh

# `helix_rows_of NAME` keeps the rows of an object and of those that it generates. The suffixes of generated names
# are numbers, or letters without vowels (apimachinery pkg/util/rand).
helix_rows_of() {
  awk -F '\t' -v name="$1" '
    index($1, name) == 1 && substr($1, length(name) + 1) ~ /^(-[0-9bcdfghjklmnpqrstvwxz]+)?(-[0-9bcdfghjklmnpqrstvwxz]+)?$/'
}

helix_diagnose_pods() {
  helix_row='{.metadata.name}'
  for helix_state in waiting terminated; do
    helix_row=$helix_row'{"\t"}'"{.status.initContainerStatuses[*].state.$helix_state.reason}"
    helix_row="$helix_row {.status.containerStatuses[*].state.$helix_state.reason}"
  done
  {
    helix_kubectl -n "$1" get events --sort-by=.metadata.creationTimestamp \
      -o jsonpath='{range .items[*]}{.involvedObject.name}{"\t"}{.type}{"\t"}{.reason}: {.message}{"\n"}{end}' |
      helix_rows_of "$2" | awk -F '\t' '$2 == "Warning" { print $1 ": " $3 }'
    helix_kubectl -n "$1" get pods -o jsonpath="{range .items[*]}$helix_row"'{"\n"}{end}' |
      helix_rows_of "$2" | awk -F '\t' '
        { gsub(/Completed/, "", $3) }
        $2 ~ /[^ ]/ { sub(/^ +/, "", $2); sub(/ +$/, "", $2); print $1 ": " $2 }
        $3 ~ /[^ ]/ { sub(/^ +/, "", $3); sub(/ +$/, "", $3); print $1 ": container terminated: " $3 }'
  } | awk -v name="$2" '
    {
      text = substr($0, index($0, ": "))
      sub(/[(]combined from similar events[)]: /, "", text)
      gsub(name "-[0-9a-z-]+|[(][0-9a-f-]+[)]|[0-9]+[.][0-9]+[.][0-9]+[.][0-9]+", "", text)
      line[NR] = $0; key[NR] = text; last[text] = NR
    }
    END { for (n = 1; n <= NR; n++) if (last[key[n]] == n) print line[n] }' | tail -n 20
}
