. admin-request.sh
. data-dir.sh
. upgrade-jobs.sh

# `helix_api_readiness LISTS-UPGRADES` succeeds if the local API is ready, and otherwise prints `api-not-ready` and
# `api-failing CHECK`. With `true`, it also prints the output of `helix_upgrades`.
#
# The first request only recognizes the usual state: a ready API without upgrade jobs. After any other result, kubectl
# decides.
# shellcheck disable=SC2154  # local-server.sh sets helix_url.
helix_api_readiness() {
  helix_jobs=
  helix_find_server
  ! "$1" || helix_jobs="$helix_url/apis/batch/v1/jobs?labelSelector=upgrade.cattle.io/node&pretty=false"
  if helix_ready=$(helix_admin_request "$helix_url/readyz" ${helix_jobs:+"$helix_jobs"}); then
    case $1:$helix_ready in false:ok | 'true:ok{"kind":"JobList"'*'"items":[]}') return 0 ;; esac
  fi
  helix_ready=
  if { "$1" && ! helix_upgrades; } ||
    ! helix_ready=$(helix_kubectl_within 10 get --raw /readyz 2>&1)
  then
    echo api-not-ready
    printf '%s\n' "$helix_ready" | tr ' ' '\n' | sed -n 's/.*\[-\]/api-failing /p' | head -n 20
    return 1
  fi
}
