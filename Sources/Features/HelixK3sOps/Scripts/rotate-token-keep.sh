# Adds this server's token and the new token from stdin to the kept tokens: one in each line, the newest last.
# A token is never an argument of a process. Prints only errors.

. data-dir.sh
. token.sh

set -eu
umask 077
new=$(cat)
# Some versions accept a token with which they cannot start (k3s issue 12982).
if [ -z "$new" ] || printf '%s\n' "$new" | grep -qE '^K10|::|^[a-z0-9]{6}\.[a-z0-9]{16}$'; then
  echo 'the secret is not a valid server token; use a plain password, for example from: openssl rand -hex 32' >&2
  exit 1
fi
helix_read_token "$helix_data/server/token"
kept=/var/lib/helix-infra/k3s-tokens
mkdir -p "${kept%/*}"
touch "$kept"
for token in "$helix_rest" "$new"; do
  while IFS= read -r line; do
    [ "$line" = "$token" ] || printf '%s\n' "$line"
  done <"$kept" >"$kept.new"
  printf '%s\n' "$token" >>"$kept.new"
  sync "$kept.new" 2>/dev/null || sync
  mv -f "$kept.new" "$kept"
done
sync "${kept%/*}" 2>/dev/null || sync
