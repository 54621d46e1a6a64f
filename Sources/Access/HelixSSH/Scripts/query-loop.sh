# Runs queries sequentially over one channel. After each query it prints the query's mark:
# with the exit status on standard output, and alone on standard error.
#
# The first query may be in the arguments: mark, script, bytes of script to read, bytes of input.
# Each further query is a line with mark, lines of script, bytes of script and bytes of input,
# followed by the script and the input.
#
# A shell's `read` takes one byte at a time. `head -c` of busybox takes whatever is available, so it
# must be the last reader of a query.

# A query may contain secrets, which must stay out of the environment.
set +a

helix_answer() {
  if [ "$helix_input" -gt 0 ]; then
    head -c "$helix_input" | {
      (eval "$helix_text"); helix_status=$?
      # Discards the input that the query did not read.
      while read -r helix_line; do :; done
      exit $helix_status
    }
  else
    (eval "$helix_text") </dev/null
  fi
  printf '\n%s %s\n' "$helix_mark" "$?"
  printf '\n%s\n' "$helix_mark" >&2
}

if [ "$#" -gt 0 ]; then
  helix_mark=$1 helix_text=$2 helix_script=$3 helix_input=$4
  shift 4
  if [ "$helix_script" -gt 0 ]; then
    IFS= read -r helix_line
    [ "$helix_line" = "$helix_mark" ] || {
      echo 'a start-up file of the login shell reads standard input' >&2
      exit 97
    }
    helix_text=$(head -c "$helix_script")
  fi
  helix_answer
fi

while read -r helix_mark helix_lines helix_script helix_input; do
  if [ "$helix_lines" -gt 0 ]; then
    helix_text=
    while [ "$helix_lines" -gt 0 ] && IFS= read -r helix_line; do
      helix_text="$helix_text$helix_line
"
      helix_lines=$((helix_lines - 1))
    done
  else
    helix_text=$(head -c "$helix_script")
  fi
  helix_answer
done
