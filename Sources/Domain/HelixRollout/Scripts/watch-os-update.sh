# Records the baseline of a canary before its OS update, or verifies the canary afterwards. Nothing is rolled back.

node=${node?}
unit=${unit?}
# The seconds for which the canary must stay healthy; 0 to record the baseline.
watch=${watch?}

. data-dir.sh
. kubectl.sh
. verify-change.sh # from the caller

baseline=/var/lib/helix-infra/os-update.baseline
if [ "$watch" = 0 ]; then
  helix_forget_baseline "$baseline"
  helix_before_change "$node" "$baseline"
elif helix_verify_change "$node" "$unit" "$baseline" "$watch"; then
  helix_forget_baseline "$baseline"
else
  printf '%s\n' "$helix_failure"
  exit 1
fi
