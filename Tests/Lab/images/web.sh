#!/bin/sh
# Entry point of lab/web: answers HTTP on port 8080 with "POD TAG [GREETING]", and exits at once on SIGTERM.
trap 'exit 0' TERM
echo "$(hostname) $IMAGE_TAG${GREETING:+ $GREETING}" >/tmp/index.html
httpd -f -p 8080 -h /tmp &
wait $!
