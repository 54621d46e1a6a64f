#!/bin/sh
# Answers one AdmissionReview for lab/webhook: denies a pod that has the label forbidden=true.
length=0
while IFS=$(printf ' \r') read -r name value && [ -n "$name" ]; do
  [ "$name" != Content-Length: ] || length=$value
done
review=$(head -c "$length")
uid=${review#*\"uid\":\"}
case $review in *'"forbidden":"true"'*) allowed=false ;; *) allowed=true ;; esac
body='{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview",'
body=$body'"response":{"uid":"'${uid%%\"*}'","allowed":'$allowed'}}'
printf 'HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %s\r\nConnection: close\r\n\r\n%s' \
  "${#body}" "$body"
