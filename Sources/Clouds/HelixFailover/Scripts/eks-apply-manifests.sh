# Applies a file or a directory to an EKS cluster. Prints kubectl's output.

path=${path?}
# This program and its inventory, which decrypt a SOPS file.
program=${program?}
inventory=${inventory?}
# The merge patches for writable backup locations, and for LoadBalancer Services.
location_patch=${location_patch?}
balancer_patch=${balancer_patch?}

. kubectl.sh # from the caller

patch_locally() { helix_kubectl patch --local --type merge "$@"; }

# `select_objects GREP_ARGUMENT…` prints the objects of the matching rows.
select_objects() { printf '%s\n' "$rows" | grep -E "$@" | cut -f 2-; }

# `patch_objects PATTERN PATCH` prints the objects of the matching rows with the patch.
patch_objects() {
  selected=$(select_objects "$1")
  [ -z "$selected" ] || printf '%s\n' "$selected" | patch_locally -p "$2" -f - -o json
}

# `apply_patched KUBECTL_ARGUMENT…` applies the objects that the arguments name. They are patched first, because
# Velero may delete expired backups as soon as it has a writable location.
apply_patched() {
  rows=$(patch_locally -p '{}' "$@" -o 'jsonpath={.kind} {.spec.accessMode}{.spec.type}{"\t"}{@}{"\n"}') || return
  locations='^BackupStorageLocation (ReadWrite|null|<nil>)?[[:cntrl:]]'
  balancers='^Service LoadBalancer[[:cntrl:]]'
  objects=$(select_objects -v "$locations|$balancers" &&
    patch_objects "$locations" "$location_patch" && patch_objects "$balancers" "$balancer_patch") || return
  # Version 0.1 used the default field manager; another one could not remove the keys that they applied.
  printf '%s\n' "$objects" | helix_kubectl apply --server-side --force-conflicts -f -
}

is_encrypted() {
  case ${1##*/} in *.sops.*) [ "$1" != "$path" ] || return 0 ;; esac
  # The block of SOPS is at the top level; a ConfigMap may contain an encrypted file.
  block='^sops:'
  if awk 'NF { exit $1 !~ /^[{]/ }' "$1"; then block='"sops": *\{'; fi
  grep -Eq "$block" "$1" && grep -Eq 'mac"?: *"?ENC\[AES256_GCM,' "$1"
}

apply_encrypted() {
  text=$("$program" secrets decrypt --inventory "$inventory" -- "$1") || exit
  printf '%s\n' "$text" | apply_patched -f - 2>/dev/null && return
  printf '%s\n' "kubectl failed to apply $1; its error is hidden, because it may contain secret values" \
    "helix-cause: hidden-kubectl-error $1" >&2
  return 1
}

files=$path
if [ -d "$path" ]; then
  files=$(find -H "$path" ! -type d \( -name '*.yaml' -o -name '*.yml' -o -name '*.json' \) | LC_ALL=C sort)
fi
IFS='
'
set -f
has_encrypted=
for file in $files; do
  if is_encrypted "$file"; then has_encrypted=yes; fi
done
# One call is faster, so a directory is applied file by file only if necessary.
[ -n "$has_encrypted" ] || files=$path

apply() {
  status=0
  for file in $files; do
    if [ -n "$has_encrypted" ] && is_encrypted "$file"; then
      apply_encrypted "$file" || status=1
    else
      apply_patched --recursive -f "$file" || status=1
    fi
  done
  return "$status"
}
# An object fails until its namespace exists and its CRD is established.
for pause in 2 5 15; do
  apply && exit
  sleep "$pause"
done
apply
