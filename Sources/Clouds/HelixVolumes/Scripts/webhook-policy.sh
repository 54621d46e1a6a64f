# Makes the fail-closed webhooks that run in the cluster fail open, or restores their policy. Prints kubectl's output.

# `pause` or `resume`.
operation=${operation?}
# The configurations to resume, as TYPE/NAME separated by spaces. `pause` selects its own.
configurations=${configurations?}
# The name of the empty configuration that records the pause.
marker=${marker?}

set -e
. kubectl.sh
. webhooks.sh
if [ "$operation" = pause ]; then
  services='{.webhooks[?(@.failurePolicy=="Fail")].clientConfig.service.name}'
  all=$(helix_kubectl get mutatingwebhookconfigurations,validatingwebhookconfigurations \
    -o jsonpath="{range .items[*]}{.kind}/{.metadata.name} $services{\"\\n\"}{end}")
  configurations=$(printf '%s\n' "$all" | sed -n 's/ ..*//p')
  [ -n "$configurations" ] || exit 0
  printf '{"apiVersion":"%s","kind":"ValidatingWebhookConfiguration","metadata":{"name":"%s"}}' \
    admissionregistration.k8s.io/v1 "$marker" | helix_kubectl apply --server-side --validate=false -f -
fi
# shellcheck disable=SC2086  # Each configuration is one word.
helix_set_webhooks "$operation" $configurations
