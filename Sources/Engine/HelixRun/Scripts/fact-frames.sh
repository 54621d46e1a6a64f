# Functions that run facts and print each result between two lines that start with the nonce.
# `ObservationScript` appends the calls, and parses the output.

helix_nonce=${helix_nonce?}
helix_compares_files=${helix_compares_files?}

# Uploads can use openssl instead, and a new file needs no checksum. So without this check, a missing
# sha256sum would be detected only after an apply, and would then block every further plan.
if "$helix_compares_files" && ! command -v sha256sum >/dev/null; then
  printf '\n%s has no sha256sum\n' "$helix_nonce"
  exit
fi

helix_begin() { printf '\n%s begin %s\n' "$helix_nonce" "$1"; }
helix_end() { printf '\n%s end %s %s\n' "$helix_nonce" "$1" "$2"; }

# helix_fact NUMBER COMMAND starts exactly one process: on small machines, processes are most of the cost
# of a plan.
helix_fact() {
  helix_begin "$1"
  (eval "$2") </dev/null 2>/dev/null
  helix_end "$1" "$?"
}

# helix_setup SCRIPT sets variables for the facts that follow in the same subshell.
helix_setup() { eval "$1" </dev/null >/dev/null 2>&1; }

# helix_facts PROGRAM runs a program that reads several requests from stdin and frames its own results.
helix_facts() { (eval "$1") 2>/dev/null; }
