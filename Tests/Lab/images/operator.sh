#!/bin/sh
# Entry point of lab/operator: watches the StatefulSet `db`, and restores its one replica.
# Like an informer, it resumes its watch at the last resource version, and starts over only after an error event.
WATCH='/apis/apps/v1/namespaces/ledger/statefulsets?watch=true&timeoutSeconds=300&fieldSelector=metadata.name=db'

: >/tmp/version
while :; do
  kubectl get --raw "$WATCH&resourceVersion=$(cat /tmp/version)" | while read -r event; do
    case $event in
      '{"type":"ERROR"'*) : >/tmp/version && continue ;;
      *'"spec":{"replicas":1,'*) ;;
      *) until kubectl scale statefulset db --replicas 1; do sleep 5; done ;;
    esac
    version=${event#*\"resourceVersion\":\"}
    echo "${version%%\"*}" >/tmp/version
  done
  sleep 5
done
