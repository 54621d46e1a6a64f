# Prints JSON values: the target's stage tag or null, its machines, and the console output of each new machine.
# A denied console is {"id": ID, "denied": ERROR} and no failure, because most commands need no console.

. aws-target.sh # from the caller
helix_aws autoscaling describe-tags --query 'Tags[0].Value' \
  --filters "Name=auto-scaling-group,Values=$server_group" Name=key,Values=helix-infra || exit
# One call lists all states: a machine that changed its state between two calls would be in neither.
helix_machines helix_aws pending,running,stopping,stopped --query 'Reservations[].Instances[].{state: State.Name,
  id: InstanceId, started: LaunchTime, name: PublicDnsName, address: PublicIpAddress, tags: Tags,
  zone: Placement.AvailabilityZone}' || exit

# Only Nitro instances support --latest, and EC2 keeps no console output for long (GetConsoleOutput). That is why the
# host key is stored in a tag.
new=$(helix_machines_without_key helix_aws) || { printf '%s\n' "$new"; exit 1; }
for id in $new; do
  for latest in --latest ''; do
    console=$(helix_aws ec2 get-console-output --instance-id "$id" $latest \
      --query '{id: InstanceId, console: Output}') || {
      helix_is_denial "$console" || continue
      printf '{"id": %s, "denied": %s}\n' "$(helix_json "$id")" "$console"
      break
    }
    printf '%s\n' "$console"
    case $console in *'END SSH HOST KEY KEYS'*) break ;; esac
  done
done
