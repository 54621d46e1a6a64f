# Prints `absent`, or the mode of the token file, its CA hash and the fingerprint of its password.
: inline

# A no-break space.
helix_blank=${helix_blank?}

. token-fingerprint.sh

if [ ! -f /etc/rancher/k3s/token ]; then echo absent
elif helix_text=$(cat /etc/rancher/k3s/token); then
  stat -c 'mode %a %U' /etc/rancher/k3s/token
  # k3s trims the file; a pasted token may also end in a no-break space.
  while :; do
    case $helix_text in
    [[:space:]]*) helix_text=${helix_text#?} ;;
    *[[:space:]]) helix_text=${helix_text%?} ;;
    "$helix_blank"*) helix_text=${helix_text#"$helix_blank"} ;;
    *"$helix_blank") helix_text=${helix_text%"$helix_blank"} ;;
    *) break ;;
    esac
  done
  helix_parse_token "$helix_text"
  [ "$helix_user" != node ] || echo agent-token
  helix_print_token
fi
