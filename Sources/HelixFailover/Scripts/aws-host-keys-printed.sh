# Succeeds if every new machine of a target has printed its SSH host keys on its console. Prints nothing.

. aws-target.sh
for id in $(helix_machines_without_key aws); do
  case $(aws ec2 get-console-output --instance-id "$id" --latest 2>/dev/null ||
    aws ec2 get-console-output --instance-id "$id" 2>/dev/null) in
  *'END SSH HOST KEY KEYS'*) ;;
  *) exit 1 ;;
  esac
done
