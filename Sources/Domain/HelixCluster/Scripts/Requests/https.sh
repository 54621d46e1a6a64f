. request.sh

# `helix_https URL` prints the body of an HTTPS response without verifying the certificate. It exits with 127 if the
# host has no program to send the request.
helix_https() { helix_request 4 "$1"; }
