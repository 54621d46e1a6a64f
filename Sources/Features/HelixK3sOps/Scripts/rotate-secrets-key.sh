# Runs one stage of the rotation of the encryption key, and waits until k3s has completed it.
# Prints the output of k3s, and the cause of a failure.

# The subcommand of `k3s secrets-encrypt`.
subcommand=${subcommand?}
# The stage that k3s reports afterwards.
result=${result?}

. data-dir.sh
. kubectl.sh
. supervisor-url.sh

stage() {
  /usr/local/bin/k3s secrets-encrypt status -o json ${helix_data_flag:+"$helix_data_flag"} |
    sed -n 's/.*"stage": *"\([a-z_]*\)".*/\1/p'
}
tries=0 begun=$(date -u +%Y-%m-%dT%H:%M:%SZ)
until now=$(stage); [ "$now" = "$result" ]; do
  case $now in
  # Only an event reports that the re-encryption has failed.
  reencrypt_request | reencrypt_active)
    failed=$(helix_kubectl get events -A --field-selector reason=SecretsUpdateError \
      -o jsonpath='{range .items[*]}{.lastTimestamp} {.message}{"\n"}{end}' 2>/dev/null |
      awk -v begun="$begun" '$1 > begun') || :
    [ -z "$failed" ] || { echo "$failed" >&2; exit 1; } ;;
  *)
    if [ "$tries" -ge 5 ]; then
      # The cause of a failure is only in the journal.
      journalctl -u k3s -n 200 -o cat | grep 'secret-encrypt error' | tail -n 1 >&2
      exit 1
    fi
    tries=$((tries + 1))
    # The client times out after 10 s, although k3s may continue.
    if /usr/local/bin/k3s secrets-encrypt "$subcommand" ${helix_data_flag:+"$helix_data_flag"} &&
      [ "$(stage)" = "$result" ]
    then break; fi ;;
  esac
  sleep 2
done
