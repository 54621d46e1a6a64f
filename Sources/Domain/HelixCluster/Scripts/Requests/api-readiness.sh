. local-server.sh
. upgrade-jobs.sh

# `helix_api_readiness LISTS-UPGRADES` prints `api-not-ready` and `api-failing CHECK` unless the local API is ready.
# With `true`, it also prints the output of `helix_upgrades`. It requires data-dir.sh.
#
# curl needs a tenth of kubectl's CPU time, but only recognizes the usual state: a ready API without upgrade jobs. After
# any other result, including a missing curl, kubectl decides. Both use the same address and certificates (k3s
# pkg/server/server.go, `writeKubeConfig`).
# shellcheck disable=SC2154  # The libraries set helix_data and helix_url.
helix_api_readiness() {
  helix_tls=$helix_data/server/tls helix_jobs=
  helix_find_server
  ! "$1" || helix_jobs="$helix_url/apis/batch/v1/jobs?labelSelector=upgrade.cattle.io/node&pretty=false"
  if [ -s "$helix_tls/client-admin.key" ] &&
    helix_ready=$(curl -q -fgs --fail-early --noproxy '*' -m 3 --cacert "$helix_tls/server-ca.crt" \
      --cert "$helix_tls/client-admin.crt" --key "$helix_tls/client-admin.key" \
      "$helix_url/readyz" ${helix_jobs:+"$helix_jobs"})
  then
    case $1:$helix_ready in false:ok | 'true:ok{"kind":"JobList"'*'"items":[]}') return ;; esac
  fi
  helix_ready=
  if { "$1" && ! helix_upgrades; } ||
    ! helix_ready=$(NO_PROXY='*' timeout 10 /usr/local/bin/k3s kubectl get --raw /readyz 2>&1)
  then
    echo api-not-ready
    printf '%s\n' "$helix_ready" | tr ' ' '\n' | sed -n 's/.*\[-\]/api-failing /p' | head -n 20
  fi
}
