# Sets up the user's aws CLI for one region, with JSON output and no pager.
AWS_REGION=${AWS_REGION?}
AWS_PAGER='' AWS_DEFAULT_OUTPUT=json AWS_DEFAULT_REGION=$AWS_REGION
export AWS_PAGER AWS_DEFAULT_OUTPUT AWS_REGION AWS_DEFAULT_REGION

# `helix_json TEXT` prints the text as a JSON string, with spaces for control characters.
helix_json() { printf '"%s"' "$(printf '%s' "$1" | tr -s '[:cntrl:]' ' ' | sed 's/[\"]/\\&/g')"; }

# `helix_aws ARGUMENT…` prints the CLI's output or, if the CLI fails, an object with the key `failed`.
helix_aws() {
  { helix_errors=$(aws "$@" 2>&1 >&3); } 3>&1 && return
  helix_status=$?
  printf '{"failed": %s, "profile": %s}\n' "$(helix_json "$helix_errors")" \
    "$(helix_json "${AWS_PROFILE:-default}")"
  return "$helix_status"
}
