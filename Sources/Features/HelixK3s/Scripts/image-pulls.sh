# The part of restart-k3s.sh that checks that new pods can get their images. Running pods survive a wrong pause image,
# mirror or proxy, so the workloads do not show it. It uses the inputs and libraries of that script.
#
# A BASELINE has the line `pause IMAGE`, and `pulled IMAGE` for each pull that succeeded before the change.
# shellcheck disable=SC2154

. atomic-write.sh
. data-dir.sh
. kubectl.sh

# Prints the pause image of the embedded containerd. The key is `sandbox` since containerd 2 (k3s pkg/agent/templates).
pause_image() {
  awk -F "[\"']" '/^[ \t]*sandbox(_image)? *=/ { print $2; exit }' "$helix_data/agent/etc/containerd/config.toml" \
    2>/dev/null || :
}

# `image_request SECONDS COMMAND IMAGE` runs crictl, whose own timeout does not cover a pull (cri-tools
# cmd/crictl/image.go).
image_request() { helix_without_debug timeout "$1" "$binary" crictl --timeout "$1s" "$2" "$3" </dev/null 2>&1 9>&-; }

# Prints one image of the node's running pods for each registry. A pull by digest downloads no layer and moves no tag.
sample_images() {
  helix_kubectl_within 15 --kubeconfig "$helix_data/agent/kubelet.kubeconfig" get pods --all-namespaces \
    --field-selector "spec.nodeName=$node,status.phase=Running" \
    -o 'jsonpath={.items[*].status.containerStatuses[*].imageID}' 2>/dev/null |
    tr ' ' '\n' | awk -F / '/^[^\/]+\/[^\/].*@sha256:/ && !seen[$1]++'
}

# `save_images BASELINE` keeps the baseline of an earlier change that was never verified.
#
# Only a watched canary pulls, because registries limit requests. The pulls run in parallel, because each may time out
# on an air-gapped node. A rotation has none, because the embedded registry mirror depends on the rotated credentials.
save_images() (
  image=$(pause_image)
  [ -n "$image" ] && [ ! -e "$1" ] || exit 0
  helix_write_atomically "$1" "$(
    echo "pause $image"
    [ "$watch" = 0 ] || [ -n "$rotation" ] || for sample in "$image" $(sample_images); do
      { ! image_request 15 pull "$sample" >/dev/null || echo "pulled $sample"; } &
    done
    wait
  )"
)

# `can_pull IMAGE` makes three attempts, and sets `pull_error` if all fail.
can_pull() {
  for attempt in 1 2 3; do
    [ "$attempt" = 1 ] || sleep 10
    if pull_error=$(image_request 30 pull "$1"); then return 0; fi
  done
  # `BackgroundScript.quotePrefix` keeps it from being diagnosed as an error of k3s.
  pull_error="> $(printf '%s\n' "${pull_error:-the pull timed out}" | tail -n 1)"
  return 1
}

is_obtainable() { image_request 30 inspecti "$1" >/dev/null || can_pull "$1"; }

# `verify_images BASELINE` fails and prints the evidence if the node can no longer get an image.
verify_images() (
  [ -s "$1" ] || exit 0
  old_image=$(sed -n 's/^pause //p' "$1") new_image=$(pause_image)
  if [ "${new_image:-$old_image}" != "$old_image" ] && ! is_obtainable "$new_image" &&
    (is_obtainable "$old_image")
  then
    printf '%s\n' "$node cannot pull the pause image $new_image, so no new pod can start" "$pull_error"
    exit 1
  fi
  [ "$watch" != 0 ] || exit 0
  while read -r kind image; do
    [ "$kind" = pulled ] || continue
    [ "$image" != "$old_image" ] || [ "$image" = "$new_image" ] || continue
    ! can_pull "$image" || continue
    # A rate limit shows that the registry is reachable. It also applies to present images (containerd/nerdctl#3601).
    case $pull_error in *'429 Too Many Requests'*) continue ;; esac
    printf '%s\n' "$node can no longer pull $image" "$pull_error" \
      'if that is intended, apply the change with rollout.watch set to 0s'
    exit 1
  done <"$1"
)
