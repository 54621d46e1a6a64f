# Functions for one Kubernetes object.

# Its API version, kind, name and namespace, as one line of JSON.
helix_object_stub=${helix_object_stub?}

. kubectl.sh

# `helix_on_object ARGUMENT…` runs kubectl on the object.
helix_on_object() { printf '%s\n' "$helix_object_stub" | helix_kubectl "$@" -f -; }

# Succeeds if the object exists, and exits if the API cannot be read.
helix_object_exists() {
  helix_found=$(helix_on_object get --ignore-not-found -o name) || exit 1
  [ -n "$helix_found" ]
}
