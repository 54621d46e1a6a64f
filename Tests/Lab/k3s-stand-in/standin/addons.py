"""Starts the lab's helm-controller and system-upgrade-controller on a server; see CONTROLLERS.md."""

from standin import helmcharts, upgradeplans


def start(connect, settings, node_name, is_leader):
    """Create the CRDs that k3s creates at startup, and start the controllers' threads.

    `connect(headers)` returns a new admin client of this server's API.
    """
    if not settings["disable-helm-controller"]:  # k3s pkg/server/context.go and server.go
        helmcharts.start(connect, settings, node_name, is_leader)
    upgradeplans.start(connect, node_name)
