#!/bin/sh
# Entry point of rancher/klipper-helm, with the decisions of k3s-io/klipper-helm's `entry`.
# usage: klipper-helm install [FLAG…] | delete      helm-controller sets the environment.
set -eu
trap '' INT TERM # an interrupted helm leaves the release pending

report() { echo "$*" | tee -a /dev/termination-log; }
release() { helm "$@" "$NAME" --namespace "$TARGET_NAMESPACE"; }

if [ "$HELM_VERSION" = v2 ]; then
  report 'Helm v2 is not supported'
  exit 64
fi

status=$(helm list --all --filter "^$NAME\$" --namespace "$TARGET_NAMESPACE" --output json |
  sed -n 's/.*"status":"\([^"]*\)".*/\1/p')

if [ "$1" = delete ]; then
  [ -z "$status" ] || release uninstall --wait || true # a failed uninstall still releases the finalizer
  exit
fi

if [ -f "/chart/$NAME.tgz.base64" ]; then
  CHART=/tmp/$NAME.tgz
  base64 -d "/chart/$NAME.tgz.base64" >"$CHART"
fi
[ -z "$REPO" ] || helm repo add "$NAME" "$REPO"

shift
set -- "$@" "$NAME" "$CHART" ${TIMEOUT:+--timeout "$TIMEOUT"}
for file in /config/*.yaml; do
  [ ! -f "$file" ] || set -- "$@" --values "$file"
done

case $status in
  deployed | pending-upgrade)
    [ "$status" = deployed ] || release rollback # the real image resets the status with a plugin
    report 'Upgrading helm chart'
    exec helm upgrade "$@"
    ;;
  failed | unknown | pending-*)
    if [ "$FAILURE_POLICY" != reinstall ]; then
      report "Release status is 'failed' and failure policy is '$FAILURE_POLICY', not 'reinstall'; waiting for operator intervention"
      exit 1
    fi
    report 'Uninstalling failed helm chart'
    release uninstall --wait
    ;;
esac
report 'Installing helm chart'
exec helm install "$@"
