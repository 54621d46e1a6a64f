# Functions for one UpgradePlan of system-upgrade-controller.

# The name of the UpgradePlan.
plan=${plan?}
# Its target: a version as an image tag, or the URL of a channel. The other one is empty.
pinned_tag=${pinned_tag?}
channel=${channel?}
# Whether the controller cordons and uncordons its nodes.
uncordons=${uncordons?}

. kubectl.sh

# `helix_own ARGUMENT…` runs kubectl in the controller's namespace.
helix_own() { helix_kubectl -n system-upgrade "$@"; }

# `helix_lists LIST NAME` succeeds if a space-separated list contains the name.
helix_lists() { case " $1 " in *" $2 "*) ;; *) false ;; esac; }

# `helix_read_channel PLAN` sets `helix_tag` to the version that an UpgradePlan has resolved the channel to. It is
# empty while the UpgradePlan follows another channel or a version, and while its status is of an earlier target.
helix_read_channel() {
  helix_resolved='.status.conditions[?(@.type=="LatestResolved")]'
  helix_row='{.spec.channel}|{.metadata.annotations.helix\.infra/channel-unasked}'
  helix_row=$(helix_own get plans.upgrade.cattle.io "$1" --ignore-not-found \
    -o jsonpath="$helix_row|{$helix_resolved.status}|{$helix_resolved.reason}|{.status.latestVersion}")
  helix_tag=
  case $helix_row in "$channel||True|Channel|"*) helix_tag=${helix_row##*|} ;; esac
}

# Sets `helix_tag` to the target version as an image tag; empty until the controller has polled the channel.
helix_read_tag() {
  if [ -n "$pinned_tag" ]; then helix_tag=$pinned_tag; else helix_read_channel server-plan; fi
}

# `helix_is_target VERSION` succeeds if a kubelet's version is `helix_tag`.
helix_is_target() { [ "$(printf %s "$1" | tr + -)" = "$helix_tag" ]; }

# Prints the label value of a node that is done with `helix_tag`: a hash of it and of the service account.
helix_done_mark() { printf '%s%s' "$helix_tag" system-upgrade | sha224sum | cut -c1-56; }

# Changes the UpgradePlan, so that the controller processes it again.
helix_requeue() {
  helix_own annotate plans.upgrade.cattle.io "$plan" --overwrite \
    "helix.infra/retried=$(date -u +%Y-%m-%dT%H:%M:%SZ)" >/dev/null
}
