# Shell functions for the highest generation of the cluster record that a server has seen.

# `seen` prints the stored generation.
seen() { sed -n '/^[0-9]\{1,18\}$/p' /var/lib/helix-infra/place-generation 2>/dev/null; }

# `remember GENERATION` stores a generation, but never a lower one.
remember() {
  highest=$(seen)
  [ "${highest:--1}" -lt "$1" ] || return 0
  mkdir -p /var/lib/helix-infra && echo "$1" >/var/lib/helix-infra/place-generation.$$ &&
    { sync /var/lib/helix-infra/place-generation.$$ 2>/dev/null || :; } &&
    mv /var/lib/helix-infra/place-generation.$$ /var/lib/helix-infra/place-generation
}
