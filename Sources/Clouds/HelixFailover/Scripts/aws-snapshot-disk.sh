# Starts a snapshot of an EBS volume. Prints the aws CLI's output.

volume=${volume?}
# The snapshot's tag specifications, in JSON.
tags=${tags?}

. aws-cli.sh # from the caller
# EC2 needs 15 seconds between two snapshots of a volume (repost.aws/knowledge-center/ebs-snapshot-stuck), and an
# interrupted run may just have started one.
for pause in 0 15 30; do
  sleep "$pause"
  if answer=$(aws ec2 create-snapshot --volume-id "$volume" --tag-specifications "$tags" 2>&1); then
    printf '%s\n' "$answer"
    exit 0
  fi
  case $answer in *SnapshotCreationPerVolumeRateExceeded*) ;; *) break ;; esac
done
printf '%s\n' "$answer" >&2
exit 1
