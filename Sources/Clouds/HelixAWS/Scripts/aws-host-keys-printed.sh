# Succeeds if every new machine of a target has printed its SSH host keys on its console. Prints only errors.

. aws-target.sh # from the caller
new=$(helix_machines_without_key aws) || exit
for id in $new; do
  # Only Nitro instances support --latest. Any other error occurs again in the second request.
  case $(aws ec2 get-console-output --instance-id "$id" --latest 2>/dev/null ||
    aws ec2 get-console-output --instance-id "$id") in
  *'END SSH HOST KEY KEYS'*) ;;
  *) exit 1 ;;
  esac
done
