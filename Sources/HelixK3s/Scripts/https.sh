. request.sh

# `helix_https URL` prints the body of an HTTPS answer, whatever its certificate; it ends with 127 where no
# program can ask.
helix_https() { helix_request 4 "$1"; }
