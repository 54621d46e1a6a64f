# Replaces `helix_kubectl` in the steps that change a Secret.
#
# The API or a webhook may quote values that the redaction cannot find, such as previous or very short ones. Therefore
# warnings are dropped, and only known phrases of an error are shown.

. kubectl.sh

helix_kubectl() {
  { helix_errors=$(helix_kubectl_within 60 --request-timeout=20s "$@" 2>&1 >&3); } 3>&1 && return
  helix_status=$?
  echo "kubectl failed; its full error is hidden, because it may contain secret values" >&2
  printf '%s\n' "$helix_errors" | grep -oE \
    -e 'Error from server \([A-Za-z]+\)|namespaces "[a-z0-9-]+" not found|is being terminated|exceeded quota' \
    -e 'admission webhook "[a-z0-9.-]+" denied the request|failed calling webhook "[a-z0-9.-]+"' \
    -e "ValidatingAdmissionPolicy '[a-z0-9.-]+'|field is immutable" \
    -e '(type|data|metadata\.[a-z]+)(\[[A-Za-z0-9./_-]+\])?: (Invalid value|Required value|Too long|Forbidden)' \
    -e 'Unable to connect to the server|(connection|was) refused|deadline exceeded|timed out|Unauthorized' >&2 || :
  echo "to see it, repeat the change with kubectl and --dry-run=server" >&2
  return "$helix_status"
}
