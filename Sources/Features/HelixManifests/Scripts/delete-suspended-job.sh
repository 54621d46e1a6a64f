# Deletes a Job if it is suspended.

namespace=${namespace?}
name=${name?}

. kubectl.sh

suspended=$(helix_kubectl -n "$namespace" get job "$name" --ignore-not-found -o 'jsonpath={.spec.suspend}') || exit
[ "$suspended" != true ] || helix_kubectl -n "$namespace" delete job "$name" --ignore-not-found
