#!/bin/sh
# Entry point of rancher/system-upgrade-controller. The node's supervisor does the controller's work while this process
# exists (k3s-stand-in/standin/upgradeplans.py), and sends SIGUSR1 where the real controller exits with an error.
trap 'exit 0' TERM
trap 'echo "level=fatal msg=\"Error starting: the journal of k3s on this node has the cause\"" >&2; exit 1' USR1
sleep 2147483647 &
wait $!
