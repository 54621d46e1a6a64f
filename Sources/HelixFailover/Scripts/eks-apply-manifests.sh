# Applies a file or a directory to an EKS cluster. Prints kubectl's output.

path=${path?}
# This program and its inventory, which decrypt a SOPS file.
program=${program?}
inventory=${inventory?}

. kubectl.sh
apply() {
  case ${path##*/} in
  *.sops.*)
    text=$("$program" secrets decrypt --inventory "$inventory" -- "$path") || exit
    printf '%s\n' "$text" | helix_kubectl apply --server-side --force-conflicts -f -
    ;;
  *) helix_kubectl apply --server-side --force-conflicts --recursive -f "$path" ;;
  esac
}
# An object fails until its namespace exists and its CRD is established.
for pause in 2 5 15; do
  apply && exit
  sleep "$pause"
done
apply
