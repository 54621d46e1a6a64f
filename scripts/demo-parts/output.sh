# shellcheck shell=bash disable=SC2154  # the variables of project.sh
# Runs the demo's commands and edits, and prints them.

part() { echo && say "$@"; }

prompt() { printf '\033[1m$ %s\033[0m\n' "$*"; }

# hide_progress: omits completed steps and uploads. A terminal shows the latest one until the next line.
hide_progress() {
  local line erase=''
  [ ! -t 1 ] || erase=$'\r\033[K'
  while IFS= read -r line; do
    if [[ $line != *'  done after '*' s' && $line != *': uploading k3s' ]]; then
      printf '%s%s\n' "$erase" "$line"
    elif [ -t 1 ]; then
      printf '%s%.79s' "$erase" "$line"
    fi
  done
  printf %s "$erase"
}

# expect STATUS COMMAND…: runs a command in the project, and requires an exit status. The log gets the full output.
expect() {
  local status=0
  "$work/run" "${@:2}" </dev/null 2>&1 | tee -a "$steps_log" | hide_progress || status=$?
  ((status == $1)) || fail "\"${*:2}\" exited with $status instead of $1" "read $steps_log"
}

# show COMMAND…
show() { prompt "$@" && expect 0 "$@"; }

# task NAME [OPTION…]: runs a task of the example. The variable `exits` is the required exit status, by default 0.
task() {
  local words=("$1" ${2:+--} "${@:2}")
  prompt task "${words[@]}"
  expect "${exits:-0}" task --silent --exit-code "${words[@]}"
}

# edit FILE SED-SCRIPT: edits a file of the project, and prints the changed lines.
edit() {
  local before
  before=$(<"$work/$1")
  sed -i "$2" "$work/$1"
  prompt edit "$1"
  ! diff --unchanged-line-format= --old-line-format='-%L' --new-line-format='+%L' - "$work/$1" <<<"$before" ||
    fail "the demo's edit does not match $1" "run the demo in a clone with the unmodified example"
}
