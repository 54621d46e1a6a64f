# Shell functions that make the fail-closed webhooks that run in the cluster fail open.
#
# The API server calls no webhook for webhook configurations (k8s.io/apiserver, `IsExemptAdmissionConfigurationResource`).

. kubectl.sh

# `helix_set_webhooks pause|resume TYPE/NAME…` saves and relaxes the policies of the configurations, or restores them.
helix_set_webhooks() (
  action=$1
  shift
  fields='{.metadata.resourceVersion} {.metadata.annotations.helix\.infra/paused}{"\n"}'
  fields=$fields'{range .webhooks[*]}{.name} {.failurePolicy} {.timeoutSeconds} {.clientConfig.service.name}{"\n"}{end}'

  # `print_patch` reads the fields of one configuration, and prints its strategic merge patch.
  print_patch() {
    read -r version saved
    originals='' relaxed=''
    while read -r name policy seconds service; do
      start="{\"name\":\"$name\","
      case $saved in
      *"$start"*) rest=${saved#*"$start"} && originals="$originals,$start${rest%%\}*}}" ;;
      *)
        [ "$action $policy ${service:+service}" = 'pause Fail service' ] || continue
        originals="$originals,$start\"failurePolicy\":\"Fail\",\"timeoutSeconds\":$seconds}"
        ;;
      esac
      # A call to a pod of the former site hangs, and two default timeouts would exceed that of kubectl.
      relaxed="$relaxed,$start\"failurePolicy\":\"Ignore\",\"timeoutSeconds\":3}"
    done
    annotation=null webhooks=$originals
    if [ "$action" = pause ]; then
      annotation=\"$(printf '{"webhooks":[%s]}' "${originals#,}" | sed 's/"/\\"/g')\" webhooks=$relaxed
    fi
    printf '{"metadata":{"resourceVersion":"%s","annotations":{"helix.infra/paused":%s}},"webhooks":[%s]}' \
      "$version" "$annotation" "${webhooks#,}"
  }

  # `update TYPE/NAME` fails if the configuration changes between the read and the patch.
  update() {
    current=$(helix_kubectl get "$1" --ignore-not-found -o jsonpath="$fields") || return
    [ -z "$current" ] || helix_kubectl patch "$1" -p "$(printf '%s\n' "$current" | print_patch)"
  }

  for configuration; do
    tries=1
    until update "$configuration"; do
      [ "$tries" -lt 5 ] || exit 1
      tries=$((tries + 1))
      sleep 1
    done
  done
  # The API servers learn of the change through a watch.
  sleep 1
)

# `helix_despite_webhooks COMMAND…` runs an idempotent command, and pauses each unreachable webhook that fails it.
#
# For example, Rancher's webhook checks every deletion of a Secret (rancher/webhook
# pkg/resources/core/v1/secret/validator.go). The pause ends with the command, because no later step is certain to run.
# Call it from a background script, which survives the loss of the connection.
# shellcheck disable=SC2030,SC2086  # The command runs in this subshell. Each configuration is one word.
helix_despite_webhooks() (
  paused='' names=''
  trap '[ -z "$paused" ] || helix_set_webhooks resume $paused >/dev/null || exit 1' EXIT
  trap 'exit 1' HUP INT PIPE TERM
  row='{.kind}/{.metadata.name} {.webhooks[?(@.clientConfig.service)].name} {"\n"}'
  until output=$("$@" 2>&1); do
    printf '%s\n' "$output" >&2
    name=$(printf '%s\n' "$output" | sed -n 's/.*failed calling webhook "\([^"]*\)".*/\1/p' | tail -n 1)
    [ -n "$name" ] || exit 1
    case "$names " in *" $name "*) exit 1 ;; esac
    found=$(helix_kubectl get mutatingwebhookconfigurations,validatingwebhookconfigurations \
      -o jsonpath="{range .items[*]}$row{end}" | grep -F " $name " | cut -d ' ' -f 1)
    [ -n "$found" ] || exit 1
    paused="$paused $found" names="$names $name"
    helix_set_webhooks pause $found || exit
  done
  [ -z "$output" ] || printf '%s\n' "$output"
)

# Succeeds within the command of `helix_despite_webhooks` if a webhook is paused for it.
# shellcheck disable=SC2031
helix_has_paused_webhooks() { [ -n "$paused" ]; }
