import HelixKubernetes
import HelixModel

/// Answers all facts about the cluster's nodes with one `kubectl get nodes`.
package enum NodeQuery {
  /// The `together` program of facts whose command is a JSONPath template for the list of nodes.
  ///
  /// An answer is the template's lines followed by `answered`, or `silent` if the API does not return the list.
  static let program = #"""
    \#(ScriptLibrary.kubectl)
    helix_queries=$(cat)
    helix_template=$(printf '%s\n' "$helix_queries" | cut -f 2 | sed '$!s/$/helix-next{"\\n"}/' | tr -d '\n')
    if helix_served &&
      helix_rows=$(timeout 20 \#(Kubectl.command) get nodes -o jsonpath="$helix_template")
    then helix_outcome=answered; else helix_rows= helix_outcome=silent; fi
    helix_part=0
    for helix_number in $(printf '%s\n' "$helix_queries" | cut -f 1); do
      helix_begin "$helix_number"
      printf '%s\n' "$helix_rows" |
        awk -v wanted="$helix_part" '$0 == "helix-next" { part++; next } NF && part == wanted'
      echo "$helix_outcome"
      helix_end "$helix_number" 0
      helix_part=$((helix_part + 1))
    done
    """#
}
