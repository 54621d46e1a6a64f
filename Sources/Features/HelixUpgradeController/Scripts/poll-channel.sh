# Makes the controller poll a new channel at once.
#
# While `LatestResolved` is true, the controller polls only every 15 minutes and keeps its previous version, even
# that of another channel. Without conditions, it does nothing until it has polled.

set -e
. upgrade-plan.sh # from the caller

helix_unasked=$(helix_own get plans.upgrade.cattle.io "$plan" \
  -o jsonpath='{.metadata.annotations.helix\.infra/channel-unasked}')
[ -n "$helix_unasked" ] || exit 0
helix_own patch plans.upgrade.cattle.io "$plan" --subresource=status --type=merge \
  -p '{"status":{"conditions":[]}}' >/dev/null
helix_own annotate plans.upgrade.cattle.io "$plan" helix.infra/channel-unasked- >/dev/null
