"""etcd membership: joining as a learner, promotion, and the members' state on Nodes (k3s pkg/etcd)."""

import os
import socket
import time
import urllib.parse

from standin import components, etcd, leases, log, paths, timing
from standin import settings as config
from standin.apierror import ApiError
from standin.httpclient import HTTPError, WireError

ROLE = "node-role.kubernetes.io/etcd"
NAME, ADDRESS = "etcd.k3s.cattle.io/node-name", "etcd.k3s.cattle.io/node-address"
FINALIZER = "wrangler.cattle.io/managed-etcd-controller"
VOTER = ("True", "MemberNotLearner", "Node is a voting member of the etcd cluster")
LEARNER = ("False", "MemberIsLearner", "Node has not been promoted to voting member of the etcd cluster")
NO_MEMBER = ("False", "NotAMember", "Node is not a member of the etcd cluster")
UNHEALTHY = ("False", "Unhealthy", "failed to check etcd member status: context deadline exceeded")


def host_of(member):
    """Return the address in a member's peer URL."""
    return urllib.parse.urlsplit(member["peerURLs"][0]).hostname


def join(cluster, settings, layout):
    """Become a learner of the cluster, and return etcd's flags for the first start (etcd.go, join)."""
    name, address = etcd.member_name(settings, layout), config.node_address(settings)
    while True:
        members = components.retry("Waiting to retrieve etcd cluster member list",
                                   lambda: cluster.get("/db/info", "server")["members"], timing.JOIN_RETRY)
        # A member that has never started has no name yet.
        names = {host_of(one): one.get("name") or (name if host_of(one) == address else "") for one in members}
        if any(other != name and other.rpartition("-")[0] == config.node_name(settings) for other in names.values()):
            paths.remove(os.path.join(layout.etcd, "name"))
            log.fatal("etcd cluster join failed: duplicate node name found, please use a unique name for this node")
        peers = [f"{names[host_of(one)]}={one['peerURLs'][0]}" for one in members]
        if names.get(address) == name:
            break
        log.info(f"Adding member {name}={etcd.peer_url(settings)} to etcd cluster [{' '.join(peers)}]")
        voters = [url for one in members if not one.get("isLearner") and host_of(one) != address
                  for url in one.get("clientURLs", [])]
        try:
            etcd.control(layout, voters, "member", "add", name, "--learner", f"--peer-urls={etcd.peer_url(settings)}")
            peers.append(f"{name}={etcd.peer_url(settings)}")
            break
        except WireError as problem:
            if "too many learner members" not in str(problem) and "unhealthy cluster" not in str(problem):
                log.fatal(f"etcd cluster join failed: {problem}")
            log.info(f"Waiting for other members to finish joining etcd cluster: {problem}")
        time.sleep(timing.JOIN_RETRY)
    return {"initial-cluster": ",".join(peers), "initial-cluster-state": "existing"}


class Manager:
    """The work of etcd's leader (etcd.go, manageLearners), and of the Lease's holder (member_controller.go)."""

    def __init__(self, runtime):
        self.runtime, self.etcd = runtime, runtime.etcd
        self.is_leader, self.errors = False, []
        self.learners = {}  # member ID -> when it was first seen
        self.peers = {}  # peer URL -> client
        self.election = None

    def compete(self, was_reset: bool) -> None:
        """Compete for the Lease k3s-etcd. On older versions, etcd's leader waits for it only after a restore."""
        self.election = leases.Election(self.runtime.api, "k3s-etcd", socket.gethostname(), timing.CONTROLLER_LEASE)
        self.election.start(lambda: self.is_leader and not was_reset and not config.is_current())

    @property
    def holds_lease(self) -> bool:
        """Whether this server handles deleted Nodes."""
        return bool(self.election and self.election.is_leader)

    def run(self):
        """Work until k3s exits."""
        while True:
            time.sleep(timing.MEMBER_PERIOD)
            try:
                self.is_leader = self._leads()
                if self.is_leader or self.holds_lease:
                    self._manage()
            except (HTTPError, WireError) as problem:
                log.error(f"Failed to manage etcd members: {problem}")
            except ApiError:
                continue  # the API server is still starting

    def _leads(self):
        try:
            status = self.etcd.call("maintenance/status")
        except (HTTPError, WireError):
            return False
        self.errors = status.get("errors", [])  # every member's status lists the alarms of all members
        return status.get("leader") == status["header"]["member_id"]

    def _manage(self):
        members = self.etcd.members()
        for member in members:
            if self.is_leader and member.get("isLearner"):
                self._promote(member)
        for node in self.runtime.api.json("GET", f"/api/v1/nodes?resourceVersion=0&labelSelector={ROLE}")["items"]:
            notes = node["metadata"].get("annotations", {})
            member = next((one for one in members if one.get("name", "") == notes.get(NAME)), None)
            if "deletionTimestamp" not in node["metadata"]:
                if self.is_leader:
                    self._report(node, member)
            elif self.holds_lease and NAME in notes and ADDRESS in notes:
                self._release(node, member if member and host_of(member) == notes[ADDRESS] else None)

    def _promote(self, member):
        first_seen = self.learners.setdefault(member["ID"], time.monotonic())
        try:
            self.etcd.call("cluster/member/promote", {"ID": member["ID"]})
            member.pop("isLearner")
            log.info(f"Promoted learner {member.get('name', '')}")
        except HTTPError:  # etcd refuses until the learner has caught up
            if time.monotonic() - first_seen > timing.LEARNER_STALL:
                self.etcd.call("cluster/member/remove", {"ID": member["ID"]})
                log.warning(f"Removed learner {member.get('name', '')} from etcd cluster")

    def _release(self, node, member):
        """Remove the finalizer of a deleted Node, and its member. etcd refuses if that would lose the quorum."""
        path = f"/api/v1/nodes/{node['metadata']['name']}"
        if member:
            log.info(f"Removing name={member['name']} id={member['ID']} address={host_of(member)} from etcd")
            self.etcd.call("cluster/member/remove", {"ID": member["ID"]})
            if host_of(member) == self.runtime.address:
                return  # the next holder finds no member
        others = [one for one in node["metadata"]["finalizers"] if one != FINALIZER]
        self.runtime.api.patch(path, {"metadata": {"finalizers": others}})

    def _report(self, node, member):
        """Set the condition EtcdIsVoter."""
        if not member:
            state = NO_MEMBER
        elif not self._answers(member):
            state = UNHEALTHY
        elif self.errors:  # getETCDStatus
            state = (*UNHEALTHY[:2], "etcd member has status errors: " + ",".join(self.errors))
        else:
            state = LEARNER if member.get("isLearner") else VOTER
        condition = dict(zip(("type", "status", "reason", "message"), ("EtcdIsVoter", *state), strict=True))
        if not any(condition.items() <= one.items() for one in node["status"].get("conditions", [])):
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            self.runtime.api.json(
                "PATCH", f"/api/v1/nodes/{node['metadata']['name']}/status",
                {"status": {"conditions": [condition | {"lastHeartbeatTime": now, "lastTransitionTime": now}]}},
                {"Content-Type": "application/strategic-merge-patch+json"})

    def _answers(self, member):
        """Return whether a member answers on its peer port. k3s asks over gRPC, which Python does not have."""
        url = member["peerURLs"][0]
        if url not in self.peers:
            self.peers[url] = etcd.peer_client(self.runtime.layout, url)
        try:
            return bool(self.peers[url].get("/version"))
        except (HTTPError, WireError):
            return False
