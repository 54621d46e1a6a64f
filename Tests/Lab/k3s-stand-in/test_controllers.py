"""The Leases, the cloud controller and the network policy controller, with the API and the clock replaced."""

import unittest
import unittest.mock

from standin import cloud, leases, network_policy, settings

OLD, NEW = "v1.29.4+k3s1", "v1.34.3+k3s1"
PAST, FUTURE = "2001-01-01T00:00:00Z", "2201-01-01T00:00:00Z"


class ClockTestCase(unittest.TestCase):
    def setUp(self):
        self.now = 0
        self.enterContext(unittest.mock.patch("time.monotonic", lambda: self.now))
        self.enterContext(unittest.mock.patch("time.sleep", self.sleep))
        self.enterContext(unittest.mock.patch("standin.log.info"))

    def sleep(self, seconds):
        self.now += seconds


class LeaseTest(ClockTestCase):
    def election(self, identity):
        self.spec = {"holderIdentity": "master-2", "renewTime": PAST}
        api = unittest.mock.Mock(json=lambda *_: {"spec": dict(self.spec)})
        return leases.Election(api, "k3s-etcd", identity, 45)

    def test_an_old_lease_of_another_holder_lasts_from_its_first_observation(self):
        election = self.election("master-1")
        for self.now, holds in ((0, False), (45, False), (46, True)):
            self.assertEqual(election.acquire(), holds)

    def test_a_renewed_lease_does_not_expire(self):
        election = self.election("master-1")
        for self.now in (0, 40, 80):
            self.spec["renewTime"] = str(self.now)
            self.assertFalse(election.acquire())

    def test_a_host_with_the_name_of_the_holder_does_not_wait(self):
        self.assertTrue(self.election("master-2").acquire())


class NodeTest(ClockTestCase):
    def start(self, version, address="127.0.0.1", ready=("True", FUTURE), taints=()):
        node = {"spec": {"taints": [{"key": key} for key in taints]}, "status": {
            "addresses": [{"type": "InternalIP", "address": address}],
            "conditions": [{"type": "Ready", "status": ready[0], "lastHeartbeatTime": ready[1]}]}}
        with unittest.mock.patch.object(settings, "VERSION", version):
            network_policy.start(unittest.mock.Mock(json=lambda *_: node), "a", 1_800_000_000)

    def test_only_current_k3s_exits_on_an_address_of_no_interface(self):
        self.start(NEW)
        self.start(OLD, address="192.0.2.77")
        with self.assertRaisesRegex(settings.SettingsError, "failed to find interface with specified node ip"):
            self.start(NEW, address="192.0.2.77")

    def test_only_current_k3s_waits_for_a_new_ready_heartbeat(self):
        for ready in (("False", FUTURE), ("True", PAST)):
            self.start(OLD, ready=ready)
            self.assertRaisesRegex(settings.SettingsError, "failed to wait", self.start, NEW, ready=ready)

    def test_every_version_waits_for_the_cloud_controller(self):
        for version in (OLD, NEW):
            self.assertRaisesRegex(settings.SettingsError, "failed to wait", self.start, version, taints=[cloud.TAINT])

    def test_the_cloud_controller_skips_a_node_whose_kubelet_has_another_address(self):
        for provided, is_updated in (("192.0.2.1", True), ("192.0.2.77", False)):
            notes = {cloud.INTERNAL_IP: "192.0.2.1", cloud.PROVIDED_IP: provided}
            self.assertEqual(bool(cloud.addresses({"metadata": {"name": "a", "annotations": notes}})), is_updated)
