import HelixKubernetes
import HelixModel

/// How a server is asked for many objects at once, by one `kubectl get` and one dry run for all.
///
/// kubectl shows nothing where the API refuses one object of many. Objects whose kind or namespace is not
/// there yet are told from kubectl's words, and what is refused for another reason is found by halves.
enum ObjectsQuery {
  /// The object's line for `script`.
  ///
  /// The line also has the rollout's check, and the object whose state the check reads. The manifest follows,
  /// and then the substitute of a `StrategySwitch`, if there is one.
  static func line(_ object: ClusterObject) -> String {
    let manifest = object.manifest
    let rollout = object.rollout.flatMap { rollout in rollout.unfinished.map { (rollout, $0) } }
    let substitute = StrategySwitch(for: manifest).map { JSONText.write(.mapping($0.substitute)) }
    return [
      object.steering.forcesConflicts ? "--force-conflicts" : "-",
      #"kind "\#(manifest.kind)" in version "\#(manifest.apiVersion)""#,
      manifest.namespace.map { #"namespaces "\#($0)""# } ?? "-",
      rollout?.0.subjectKey ?? "-", rollout?.1 ?? "-", rollout?.0.subjectStub ?? "-",
      oneLine(object.json), substitute.map(oneLine) ?? "",
    ].joined(separator: "\t")
  }

  private static func oneLine(_ json: String) -> String {
    json.split(separator: "\n").map { $0.drop { $0 == " " } }.joined()
  }

  /// Answers as `FactRequest.together` says, with what `LiveObject` reads.
  static let script = """
    \(ScriptLibrary.kubectl)
    \(ClusterObject.applyShell)
    helix_tab=$(printf '\\t')
    helix_column() { printf '%s\\n' "$helix_lines" | cut -f "$1"; }
    helix_manifest() { helix_column 8; }
    helix_answer() {
      helix_begin "$1"
      printf '%s\\nwhole\\n' "$2"
      helix_end "$1" 0
    }

    helix_get() {
      helix_manifest | helix_kubectl get --ignore-not-found -o json --show-managed-fields -f - 2>&1
    }

    # Answers for the objects whose lines are in $1. What `get` said of them and others stays known.
    helix_live=
    helix_ready=
    helix_substituted=
    helix_ask() (
      helix_lines=$1
      if { [ -n "$helix_live" ] || { helix_words=$(helix_get) && helix_live="live
    $helix_words"; }; } &&
        helix_words=$(helix_apply --dry-run=server -o json --show-managed-fields 2>&1)
      then
        case $helix_words in
        *"Warning: "*) helix_add_warnings "$(helix_compare)" ;;
        *) helix_compare ;;
        esac
        exit
      fi
      helix_lacks=$(printf '%s\\n' "$helix_words" | sed -n \\
        -e 's/.*no matches for \\(kind "[^"]*" in version "[^"]*"\\).*/\\1/p' \\
        -e 's/.*(NotFound).*\\(namespaces "[^"]*"\\) not found.*/\\1/p' |
        sort -u | sed "s/.*/$helix_tab&$helix_tab/")
      helix_count=$(helix_column 1 | wc -l)
      if [ -n "$helix_lacks" ] && helix_lacking=$(printf '%s\\n' "$1" | grep -F "$helix_lacks"); then
        printf '%s\\n' "$helix_lacking" | cut -f 1,3,4 |
          while IFS=$helix_tab read -r helix_number helix_kind helix_place; do
            case $helix_lacks in
            *"$helix_tab$helix_kind$helix_tab"*)
              helix_answer "$helix_number" "refused
    no matches for $helix_kind" ;;
            *) helix_answer "$helix_number" "refused
    (NotFound): $helix_place not found" ;;
            esac
          done
        helix_others=$(printf '%s\\n' "$1" | grep -vF "$helix_lacks") && helix_ask "$helix_others"
      elif [ "$helix_count" -gt 1 ] &&
        { [ -n "$helix_ready" ] || helix_kubectl get --raw /readyz >/dev/null 2>&1; }
      then
        helix_ready=yes
        helix_ask "$(printf '%s\\n' "$1" | head -n "$((helix_count / 2))")"
        helix_ask "$(printf '%s\\n' "$1" | tail -n "+$((helix_count / 2 + 1))")"
      elif [ "$helix_count" -eq 1 ] && [ -n "$(helix_column 9)" ] &&
        case $helix_words in *trategy.rollingUpdate:*) ;; *) false ;; esac
      then
        helix_substituted=yes
        helix_ask "$(helix_column 1-7,9)"
      else
        [ "$helix_count" -eq 1 ] && [ -n "$helix_live" ] && helix_live=$(helix_get) || helix_live=
        [ -z "$helix_live" ] || helix_live="live
    $(printf '%s\\n' "$helix_live" | sed -n '/^{/,$p')
    "
        for helix_number in $(helix_column 1); do
          helix_answer "$helix_number" "${helix_live}refused
    $helix_words"
        done
      fi
    )

    # Prints the number and the state of each rollout that was left before its end.
    helix_unfinished() {
      helix_stubs=$(helix_column 7 | grep -vxe -) || return 0
      {
        printf '%s\\n' "$helix_stubs" |
          helix_kubectl get --ignore-not-found -f - -o jsonpath=\(shellQuoted(ObjectRollout.states))
        helix_column 1,5,6
      } | awk -F '\\t' '
        NF != 3 || $1 !~ /^[0-9]+$/ { state[substr($0, 1, index($0, "|") - 1)] = $0; next }
        $2 in state { print $1 "\\t" $3 "\\t" state[$2] }' |
        while IFS=$helix_tab read -r helix_number helix_check helix_state; do
        \(ObjectRollout.split("$helix_state"))
        helix_story=$(eval "$helix_check") && printf '%s %s\\n' "$helix_number" "$helix_story"
      done
    }

    helix_compare() {
      {
        helix_unfinished
        printf '%s\\nafter\\n%s\\n' "$helix_live" "$helix_words"
      } | awk -v nonce="$helix_nonce" -v numbers="$(helix_column 1 | tr '\\n' ' ')" \\
        -v substituted="$helix_substituted" '\(comparison)'
    }

    # Prints the answers in $1 with the API's warnings for the objects that change. A warning does not name its
    # object, so those are dry-run again: with "-o name", kubectl prints each name after its warnings.
    helix_add_warnings() {
      helix_changed=$(printf '%s\\n' "$1" | awk -v nonce="$helix_nonce" '
        $1 == nonce && $2 == "begin" { number = $3; getline; if (/^(absent|live)$/) print "^" number "\\t" }')
      [ -z "$helix_changed" ] || helix_lines=$(printf '%s\\n' "$helix_lines" | grep -e "$helix_changed")
      {
        [ -z "$helix_changed" ] || helix_apply_so --force-conflicts --dry-run=server -o name 2>&1
        printf '%s\\n' "$1"
      } | awk -v nonce="$helix_nonce" -v numbers="$(helix_column 1 | tr '\\n' ' ')" '
        BEGIN { split(numbers, number, " "); item = 1 }
        $1 == nonce && !answering { answering = 1; print "" }
        answering { print }
        $1 == nonce && $2 == "begin" && ($3 in warnings) { print "warnings" warnings[$3] }
        !answering && sub(/^Warning: /, "") { warnings[number[item]] = warnings[number[item]] "\\n" $0; next }
        !answering && NF == 1 { item++ }'
    }

    helix_all=$(cat)
    if ! helix_served; then
      helix_lines=$helix_all
      for helix_number in $(helix_column 1); do helix_answer "$helix_number" unserved; done
      exit
    fi
    for helix_force in - --force-conflicts; do
      helix_some=$(printf '%s\\n' "$helix_all" | grep "^[0-9]*$helix_tab$helix_force$helix_tab") ||
        continue
      [ "$helix_force" != - ] || helix_force=
      helix_ask "$helix_some"
    done
    """

  /// Prints each object as the cluster has it and as it would be after an apply, or in a word that nothing
  /// would change; blanks at the beginning of lines are left out, for a big CRD has more of them than text.
  ///
  /// An unchanged object is printed too if kubectl manages fields of it; see `ObjectAdoption.sharedFields`.
  ///
  /// In kubectl's lists an object stands eight blanks to the right, and one that comes alone at none.
  private static let comparison = """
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
        printf "\\n%s begin %s\\n", nonce, number[++answered]
        if (!live) print "absent"
        else if (same) { print "same"; if (live in manual) { print "live"; shown(live) } }
        else { print "live"; shown(live); print "after"; shown(after) }
        if (number[answered] in left) print "unfinished\\n" left[number[answered]]
        printf "whole\\n\\n%s end %s 0\\n", nonce, number[answered]
      }
      BEGIN { count = split(numbers, number, " ") }
      $0 == "live" || $0 == "after" { part = $0; next }
      part == "" { left[$1] = substr($0, length($1) + 2); next }
      part == "after" && count == 1 { $0 = "        " $0 }
      $0 == "        {" { items++; inside = 1; next }
      inside && /^        }/ {
        inside = 0
        if (part == "live") of[uid[items]] = items
        else answer(items)
        next
      }
      !inside { next }
      $0 == "            \\"metadata\\": {" { meta = 1 }
      /^            }/ { meta = 0 }
      meta && /^                "uid":/ { uid[items] = $2 }
      meta && /^                "deletionTimestamp":/ { going[items] }
      meta && /^                        "manager": "kubectl-/ { manual[items] }
      { lines[items, ++size[items]] = $0 }
      END {
        for (; answered < count; answered++)
          printf "\\n%s begin %s\\n\\n%s end %s 1\\n", nonce, number[answered + 1], nonce, number[answered + 1]
      }
    """
}
