# Prints the `version` with which k3s last completed a start, if the journal still has it.
#
# k3s v1.29.4 to v1.36 log both messages in pkg/cli/server/server.go, or in pkg/cli/agent/agent.go and pkg/agent/run.go.

unit=${unit?}

timeout 10 journalctl -u "$unit" -r -o cat --no-pager 2>/dev/null | awk '
  / msg="k3s (agent )?is up and running/ { is_up = 1 }
  is_up && sub(/^[^ ]* level=info msg="Starting k3s (agent )?/, "") && /^v[0-9]/ { print "version", $1; exit }'
