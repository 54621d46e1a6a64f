# Sets up the user's aws CLI for one region, with JSON output and no pager.
AWS_REGION=${AWS_REGION?}
AWS_PAGER='' AWS_DEFAULT_OUTPUT=json AWS_DEFAULT_REGION=$AWS_REGION
export AWS_PAGER AWS_DEFAULT_OUTPUT AWS_REGION AWS_DEFAULT_REGION

# `helix_json TEXT` prints the text as a JSON string, with spaces for control characters.
helix_json() { printf '"%s"' "$(printf '%s' "$1" | tr -s '[:cntrl:]' ' ' | sed 's/[\"]/\\&/g')"; }

# `helix_is_denial TEXT` succeeds if the text reports a missing IAM permission; `AWSCommand` uses the same patterns.
helix_is_denial() { case $1 in *AccessDenied* | *'not authorized'* | *UnauthorizedOperation*) ;; *) false ;; esac; }

# `helix_report TEXT` prints an error on stderr, followed by the cause if it is a denial.
helix_report() {
  [ -z "$1" ] || printf '%s\n' "$1" >&2
  ! helix_is_denial "$1" || echo 'helix-cause: aws-denied' >&2
}

# `aws ARGUMENT…` runs the CLI, and passes its errors to `helix_report`.
aws() {
  helix_status=0
  { helix_errors=$(command aws "$@" 2>&1 >&3); } 3>&1 || helix_status=$?
  helix_report "$helix_errors"
  return "$helix_status"
}

# `helix_aws ARGUMENT…` prints the CLI's output or, if the CLI fails, an object with the key `failed`.
helix_aws() {
  { helix_errors=$(command aws "$@" 2>&1 >&3); } 3>&1 && return
  helix_status=$?
  printf '{"failed": %s, "profile": %s}\n' "$(helix_json "$helix_errors")" \
    "$(helix_json "${AWS_PROFILE:-default}")"
  return "$helix_status"
}
