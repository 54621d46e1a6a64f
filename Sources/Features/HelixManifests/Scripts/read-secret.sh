# Prints a Secret without its values: `type`, `value KEY FINGERPRINT`, `identity FINGERPRINT`,
# `label KEY VALUE`, `managers JSON`, `immutable`, `copied`, `annotation KEY FINGERPRINT` and `whole`; or `absent`, or
# `unserved`.

namespace=${namespace?}
name=${name?}
# The keys of the annotations to read.
set -- "$@"

. kubectl.sh

# One call returns all parts, each followed by a line with the observation's nonce.
helix_separator='{"\n"}'${helix_nonce:?}'{"\n"}'
helix_paths=
for helix_path in '{.type}' '{.data}' '{.metadata.labels}' '{.metadata.managedFields}' '{.immutable}' \
  '{.metadata.annotations.kubectl\.kubernetes\.io/last-applied-configuration}'
do
  helix_paths=$helix_paths$helix_path$helix_separator
done
for helix_key; do
  helix_paths="$helix_paths{.metadata.annotations.$(printf '%s\n' "$helix_key" | sed 's/\./\\./g')}$helix_separator"
done

# `helix_part NUMBER` prints a part, byte by byte.
helix_part() {
  printf '%s\n' "$helix_all" | awk -v nonce="$helix_nonce" -v wanted="$1" '
    BEGIN { part = 1 }
    $0 == nonce { part++; next }
    part == wanted { printf "%s%s", between, $0; between = "\n" }'
}

# `helix_entries NUMBER` prints a map as lines `KEY VALUE`; `read` needs the newline after the last one.
#
# A map in kubectl's jsonpath is compact JSON, and base64 contains neither quotes nor commas.
helix_entries() {
  { helix_part "$1"; echo; } | tr ',' '\n' | sed -n 's/^{*"\([^"]*\)":"\([^"]*\)"}*$/\1 \2/p'
}

if ! helix_served; then
  echo unserved
elif helix_all=$(helix_kubectl -n "$namespace" get secret "$name" --ignore-not-found --show-managed-fields \
  -o jsonpath="$helix_paths") && [ -z "$helix_all" ]
then
  echo absent
elif [ -n "$helix_all" ]; then
  printf 'type %s\n' "$(helix_part 1)"
  helix_entries 2 | while read -r helix_key helix_value; do
    printf 'value %s %s\n' "$helix_key" "$(printf '%s' "$helix_value" | base64 -d | helix_fingerprint)"
    case $helix_key in *.agekey)
      printf '%s' "$helix_value" | base64 -d | tr -d '\r' | awk '/^AGE-SECRET-KEY-/ { print $1 }' |
        while read -r helix_line; do
          printf 'identity %s\n' "$(printf '%s' "$helix_line" | helix_fingerprint)"
        done ;;
    esac
  done
  helix_entries 3 | sed 's/^/label /'
  # Managed fields contain keys, but no values.
  printf 'managers %s\n' "$(helix_part 4)"
  [ "$(helix_part 5)" != true ] || echo immutable
  [ -z "$(helix_part 6)" ] || echo copied
  helix_number=7
  for helix_key; do
    printf 'annotation %s %s\n' "$helix_key" "$(helix_part "$helix_number" | helix_fingerprint)"
    helix_number=$((helix_number + 1))
  done
  echo whole
fi
