"""The supervisor's intervals, in seconds. A comment gives k3s's value where it differs.

etcd and Kubernetes run with the timeouts, leases and grace periods that they have in k3s.
"""

READY_POLL = 0.3             # between checks of a component that is starting
RETRY = 2.0                  # after a failed request to a server; k3s: 2 to 5
DEPLOY_RETRY = 3.0           # after a manifest could not be applied; k3s: 15
AGENT_RUNTIME_POLL = 1.0     # between attempts to reach containerd (pkg/agent/cri/cri.go, WaitForService)
SERVER_RUNTIME_POLL = 0.1    # k3s: 1, but while the API server starts, not afterwards (pkg/agent/run.go, startCRI)
JOIN_RETRY = 1.0
LOG_REPEAT = 5.0             # between identical messages of a wait
MEMBER_PERIOD = 3.0          # the etcd leader promotes learners and reports votes; k3s: 15
LEARNER_STALL = 300.0
SERVER_LIST_PERIOD = 10.0    # an agent refreshes its list of servers; k3s watches the Endpoints
LEASE_RETRY = 2.0            # between attempts to acquire or renew a Lease
CONTROLLER_LEASE = 45        # rancher/wrangler pkg/leader/leader.go
CLOUD_LEASE = 15
ADDRESS_PERIOD = 60.0        # the cloud controller updates the addresses of Nodes
NODE_POLL = 2.0              # the network policy controller checks its Node
CONNECT_TIMEOUT = 2.0        # the agent's load balancer tries the next server
