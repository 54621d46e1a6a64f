# Succeeds if every volume has a completed snapshot, or if further waiting cannot help. The caller checks the result.

# The filter that selects the snapshots.
filter=${filter?}
# The volume IDs, separated by spaces.
volumes=${volumes?}

. aws-cli.sh # from the caller
listed=$(aws ec2 describe-snapshots --owner-ids self --filters "$filter" --output text \
  --query "Snapshots[].join(':', [VolumeId, State])" 2>&1) || {
  printf '%s\n' "$listed"
  # Snapshots can take longer than temporary credentials last.
  case $listed in *[Ee]xpired*) exit 0 ;; esac
  helix_is_denial "$listed"
  exit
}
case $listed in *:error*) exit 0 ;; esac
for volume in $volumes; do
  case $listed in *"$volume:completed"*) ;; *) echo "the snapshot of $volume is pending"; exit 1 ;; esac
done
