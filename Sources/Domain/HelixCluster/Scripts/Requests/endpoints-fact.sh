# Requests the CA of a cluster from several addresses at once, and prints `ADDRESS RESULT` for each. The result is the
# CA's hash, `nothing`, or `unknown` if the host has no program to send the request.
#
# A load balancer without a backend accepts the connection and closes it; that is `nothing`, too.

# The addresses, each with its port.
set -- "$@"

. ca-hash.sh
. https.sh

# cat exits after the last request; dash's `wait` hangs if it inherited a blocked SIGCHLD.
for helix_target in "$@"; do
  (
    helix_bundle=$(helix_https "https://$helix_target/cacerts"; printf %s $?)
    case $helix_bundle in
    127) helix_found=unknown ;;
    *) helix_found=$(printf %s "${helix_bundle%0}" | helix_ca_hash) || helix_found=nothing ;;
    esac
    printf '%s %s\n' "$helix_target" "$helix_found"
  ) &
done | cat
