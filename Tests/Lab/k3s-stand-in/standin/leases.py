"""Leader election with a Lease in kube-system (client-go tools/leaderelection). Snapshots contain the Leases."""

import contextlib
import time
from collections.abc import Callable

from standin import components, httpclient, log, timing
from standin.httpclient import HTTPError, WireError

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"


class Election:
    """One candidate. It takes over when the holder's record has not changed for `duration` seconds of its own clock."""

    def __init__(self, api: httpclient.Client, name: str, identity: str, duration: int) -> None:
        self.api, self.name, self.identity, self.duration = api, name, identity, duration
        self.is_leader = False
        self.observed, self.observed_at = None, 0.0

    def start(self, skips_wait: Callable[[], bool] = lambda: False) -> "Election":
        """Compete until k3s exits. While `skips_wait()` is true, the candidate takes the Lease from any holder."""
        components.in_background(self._run, skips_wait)
        return self

    def _run(self, skips_wait: Callable[[], bool]) -> None:
        log.info(f"attempting to acquire leader lease kube-system/{self.name}...")
        while True:
            with contextlib.suppress(HTTPError, WireError):
                was_leader, self.is_leader = self.is_leader, self.acquire(skips_wait())
                if self.is_leader and not was_leader:
                    log.info(f"successfully acquired lease kube-system/{self.name}")
            time.sleep(timing.LEASE_RETRY)

    def acquire(self, skips_wait: bool = False) -> bool:
        """Take or renew the Lease, and return whether this candidate holds it (tryAcquireOrRenew)."""
        spec = {"holderIdentity": self.identity, "leaseDurationSeconds": self.duration,
                "renewTime": time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())}
        try:
            lease = self.api.json("GET", f"{LEASES}/{self.name}")
        except HTTPError as problem:
            if problem.status != 404:
                raise
            self.api.json("POST", LEASES, {"metadata": {"name": self.name}, "spec": spec})
            return True
        if lease["spec"] != self.observed:
            self.observed, self.observed_at = lease["spec"], time.monotonic()
        is_expired = time.monotonic() - self.observed_at > self.duration
        if lease["spec"].get("holderIdentity") != self.identity and not is_expired and not skips_wait:
            return False
        self.api.json("PUT", f"{LEASES}/{self.name}", lease | {"spec": spec})
        return True
