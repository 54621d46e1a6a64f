# Functions that run facts and print each result between two lines that start with the nonce.
# `FactSchedule` writes the calls, and `ObservationScript` parses the output.

helix_nonce=${helix_nonce?}

helix_begin() { printf '\n%s begin %s\n' "$helix_nonce" "$1"; }
helix_end() { printf '\n%s end %s %s\n' "$helix_nonce" "$1" "$2"; }

# helix_fact_started NUMBER reports the progress, so that a timeout can name the slow fact. It uses stderr, because
# `head` buffers stdout.
helix_fact_started() {
  read -r helix_fact_time 2>/dev/null </proc/uptime || helix_fact_time=0
  echo "helix-fact $1 ${helix_fact_time% *}" >&2
}

# On small machines, processes are most of the cost of a plan, so a script can ask to run without one. `command` keeps
# the shell running after a syntax error.
helix_run_forked() { (eval "$1"); }
helix_run_inline() { command eval "$1"; }

# helix_fact NUMBER forked|inline COMMAND
helix_fact() {
  helix_fact_started "$1"
  helix_begin "$1"
  "helix_run_$2" "$3" </dev/null 2>/dev/null
  helix_end "$1" "$?"
}

# helix_setup NUMBER SCRIPT sets variables for the facts that follow in the same subshell.
helix_setup() {
  helix_fact_started "$1"
  eval "$2" </dev/null >/dev/null 2>&1
}

# helix_facts NUMBER forked|inline PROGRAM runs a program that reads several requests from stdin and frames its own
# results.
helix_facts() {
  helix_fact_started "$1"
  "helix_run_$2" "$3" 2>/dev/null
}
