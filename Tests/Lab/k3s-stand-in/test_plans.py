"""The rules of the lab's system-upgrade-controller and helm-controller, and of k3s-upgrade, without a cluster."""

import datetime
import hashlib
import os
import subprocess
import tempfile
import unittest
from unittest import mock

from standin import helmcharts, planjob, planrules, reconciler, releases, upgradeplans

OLD, NEW = "v1.29.1+k3s2", "v1.29.15+k3s1"
OLDEST, NEWEST = "v0.13.4", "v0.20.1"
SERVERS = {"matchExpressions": [{"key": "node-role.kubernetes.io/control-plane", "operator": "In", "values": ["true"]}]}
AGENTS = {"matchExpressions": [{"key": "node-role.kubernetes.io/control-plane", "operator": "DoesNotExist"}]}


def plan(name="server-plan", selector=None, version=NEW, **fields):
    """A Plan as k3s's documentation has it."""
    return {"apiVersion": "upgrade.cattle.io/v1", "kind": "Plan",
            "metadata": {"name": name, "namespace": "system-upgrade"},
            "spec": {"concurrency": 1, "cordon": True, "nodeSelector": SERVERS if selector is None else selector,
                     "version": version, "serviceAccountName": "system-upgrade",
                     "upgrade": {"image": "rancher/k3s-upgrade"}, **fields}}


def agent_plan(**fields):
    """The Plan of the agents, which waits for the servers'."""
    return plan("agent-plan", AGENTS, prepare={"image": "rancher/k3s-upgrade", "args": ["prepare", "server-plan"]},
                **fields)


def node(name):
    """A node with its hostname label."""
    return {"metadata": {"name": name, "uid": name, "labels": {"kubernetes.io/hostname": name}}, "spec": {}}


def config(version=OLDEST, **environment):
    """The settings of a controller."""
    return planjob.Config({"IMAGE_TAG": version, **environment})


class HashTest(unittest.TestCase):
    def test_the_hash_covers_version_and_account(self):
        wanted = hashlib.sha224(b"v1.29.15-k3s1system-upgrade").hexdigest()
        self.assertEqual(planrules.digest(plan(), "v1.29.15-k3s1"), wanted)
        for fields in ({"concurrency": 5}, {"cordon": False}, {"drain": {"force": True}},
                       {"upgrade": {"image": "other"}}, {"exclusive": True}):
            self.assertEqual(planrules.digest(plan(**fields), "v1.29.15-k3s1"), wanted)
        self.assertNotEqual(planrules.digest(plan(serviceAccountName="x"), "v1.29.15-k3s1"), wanted)

    def test_job_names_are_cut_to_a_label(self):
        self.assertEqual(planjob.safe_name("apply", "a"), "apply-a")
        name = planjob.safe_name("apply", "server-plan", "on", "s1", "with", "f" * 56)
        self.assertEqual(len(name), 63)
        self.assertTrue(name.startswith("apply-server-plan-on-s1-with-ffff"))


class SelectionTest(unittest.TestCase):
    NODES = [node("s1"), node("s2"), node("s3")]

    def select(self, status=None, **fields):
        one = plan(selector={}, **fields)
        one["metadata"]["uid"] = "p"
        one["status"] = {"latestHash": "h", **(status or {})}
        return [item["metadata"]["name"] for item in planrules.select(one, self.NODES)]

    def order(self):
        return sorted(("s1", "s2", "s3"), key=lambda name: hashlib.sha256(f"{name}ph".encode()).hexdigest())

    def test_hashes_choose_and_names_sort(self):
        self.assertEqual(self.select(), self.order()[:1])
        self.assertEqual(self.select(concurrency=2), sorted(self.order()[:2]))
        self.assertEqual(self.select(concurrency=9), ["s1", "s2", "s3"])

    def test_nodes_under_way_come_first_and_may_be_more_than_allowed(self):
        last = self.order()[-1]
        self.assertEqual(self.select({"applying": [last]}), [last])
        self.assertEqual(self.select({"applying": ["s1", "s2"]}), ["s1", "s2"])

    def test_done_and_disabled_nodes_are_excluded(self):
        self.assertEqual(planrules.node_selector({**agent_plan(), "status": {"latestHash": "h"}}),
                         "!node-role.kubernetes.io/control-plane,kubernetes.io/hostname,"
                         "plan.upgrade.cattle.io/agent-plan notin (disabled,h)")

    def test_no_selector_and_no_concurrency_choose_nothing(self):
        one = plan()
        del one["spec"]["nodeSelector"]
        self.assertIsNone(planrules.node_selector(one))
        self.assertEqual(self.select(concurrency=0), [])


class ValidationTest(unittest.TestCase):
    def test_invalid_plans_are_rejected(self):
        night = {"days": ["mo"], "startTime": "22:00", "endTime": "4:00"}
        planrules.validate(plan(window=night))
        for message, fields in (
                ("cannot specify both", {"drain": {"deleteEmptydirData": True, "deleteLocalData": False}}),
                ("not a valid label selector operator",
                 {"drain": {"podSelector": {"matchExpressions": [{"key": "a", "operator": "Is"}]}}}),
                ("invalid label selector", {"drain": {"podSelector": {"matchLabels": {"a": "b c"}}}}),
                ("invalid weekday", {"window": {**night, "days": ["someday"]}}),
                ("invalid time format", {"window": {**night, "startTime": "25:00"}}),
                ("invalid time format", {"window": {**night, "endTime": ""}}),
                ("unknown time zone", {"window": {**night, "timeZone": "Europe/Atlantis"}})):
            with self.assertRaisesRegex(planrules.PlanError, message):
                planrules.validate(plan(**fields))

    def test_each_version_decodes_only_its_own_form_of_the_drain_timeout(self):
        for timeout, accepts, rejects in ((60 * 10 ** 9, (0, 16, 2), (0, 16, 3)), ("60s", (0, 16, 3), (0, 16, 2))):
            planrules.check_decodable(plan(drain={"timeout": timeout}), accepts)
            with self.assertRaises(planrules.PlanError):
                planrules.check_decodable(plan(drain={"timeout": timeout}), rejects)

    def test_a_window_past_midnight_is_open_only_on_listed_days(self):
        def inside(text, **window):
            return planrules.in_window(window, datetime.datetime.fromisoformat(text + "+00:00"))
        night = {"days": ["monday"], "startTime": "22:00", "endTime": "04:00"}
        self.assertTrue(inside("2024-02-05T23:00", **night))  # a Monday
        self.assertTrue(inside("2024-02-05T03:00", **night))
        self.assertFalse(inside("2024-02-06T03:00", **night))
        self.assertFalse(inside("2024-02-05T12:00", **night))
        self.assertTrue(inside("2024-02-05T12:00", days=["1"], startTime="11am", endTime="1pm"))


class ChannelTest(unittest.TestCase):
    """Which version a Plan is for, as the controller's status tells."""

    A, B = "http://example.org/a", "http://example.org/b"

    def setUp(self):
        self.clock, self.asked, self.broken = 1_772_000_000.0, [], False
        for target, double in (("standin.upgradeplans.query_channel", self.ask),
                               ("standin.planrules.now", lambda: datetime.datetime.fromtimestamp(
                                   self.clock, datetime.UTC).strftime(planrules.STAMP))):
            patcher = mock.patch(target, double)
            patcher.start()
            self.addCleanup(patcher.stop)

    def ask(self, url):
        self.asked.append(url[-1])
        if self.broken:
            raise OSError("no route to host")
        return {"a": OLD, "b": NEW}[url[-1]]

    def controller(self, version):
        return upgradeplans.PlanController(None, config(version))

    @staticmethod
    def learn(controller, one, **spec):
        """What the status tells after the Plan was looked at with these fields."""
        one["metadata"]["uid"] = "p"
        one["spec"] = {**plan(**spec)["spec"]}
        one["status"] = controller.resolve(one)
        resolved = reconciler.condition(one["status"], "LatestResolved")
        return one["status"].get("latestVersion"), resolved.get("status"), resolved.get("reason")

    def test_another_channel_is_asked_when_the_last_answer_is_old(self):
        for version in (OLDEST, NEWEST):
            self.asked, one, suc = [], plan(), self.controller(version)
            old, new = planrules.tag(OLD), planrules.tag(NEW)
            self.assertEqual(self.learn(suc, one, version="", channel=self.A), (old, "True", "Channel"))
            self.clock += config().polling_interval - 1
            self.assertEqual(self.learn(suc, one, version="", channel=self.B), (old, "True", "Channel"))
            self.assertEqual(self.asked, ["a"])
            self.clock += 2
            self.assertEqual(self.learn(suc, one, version="", channel=self.B), (new, "True", "Channel"))
            self.assertEqual(self.asked, ["a", "b"])

    def test_a_version_is_taken_at_once_and_a_channel_after_it_is_not(self):
        one, suc = plan(), self.controller(NEWEST)
        old, new = planrules.tag(OLD), planrules.tag(NEW)
        self.learn(suc, one, version="", channel=self.A)
        self.assertEqual(self.learn(suc, one, version=NEW), (new, "True", "Version"))
        self.assertEqual(self.learn(suc, one, version="", channel=self.A), (new, "True", "Version"))
        self.clock += config().polling_interval
        self.assertEqual(self.learn(suc, one, version="", channel=self.A), (old, "True", "Channel"))

    def test_without_conditions_a_channel_is_asked_at_once_and_one_that_is_silent_leaves_what_was_there(self):
        one, suc = plan(), self.controller(NEWEST)
        old, new = planrules.tag(OLD), planrules.tag(NEW)
        self.learn(suc, one, version="", channel=self.A)
        one["status"]["conditions"], self.broken = [], True
        with self.assertRaises(OSError):
            self.learn(suc, one, version="", channel=self.B)
        self.assertEqual(one["status"]["latestVersion"], old)
        self.broken = False
        self.assertEqual(self.learn(suc, one, version="", channel=self.B), (new, "True", "Channel"))


class JobRulesTest(unittest.TestCase):
    def job(self, one, **data):
        one["status"] = {"latestVersion": "v1.29.15-k3s1", "latestHash": "h", "applying": []}
        return planjob.job_for(one, node("s1"), config(**data))

    def test_a_plan_becomes_a_paused_job_in_order(self):
        job = self.job(agent_plan(), SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS="900")
        pod = job["spec"]["template"]["spec"]
        self.assertEqual([one["name"] for one in pod["initContainers"]], ["prepare", "cordon"])
        self.assertEqual(pod["containers"][0]["image"], "rancher/k3s-upgrade:v1.29.15-k3s1")
        self.assertEqual((job["spec"]["parallelism"], job["spec"]["activeDeadlineSeconds"]), (0, 900))
        self.assertEqual(job["metadata"]["labels"]["upgrade.cattle.io/version"], "v1.29.15-k3s1")

    def test_drain_words(self):
        words = planjob.kubectl_arguments({"cordon": True, "drain": {"timeout": "5m", "force": True}}, "s1")
        self.assertEqual(words, ["drain", "s1", "--pod-selector", "!upgrade.cattle.io/controller",
                                 "--ignore-daemonsets", "--delete-emptydir-data", "--force", "--timeout", "5m"])
        self.assertIn("0.0000003s", planjob.kubectl_arguments({"drain": {"timeout": 300}}, "s1"))

    def test_a_deadline_of_zero_means_none_in_recent_versions(self):
        specs = [{}, *({"jobActiveDeadlineSecs": seconds} for seconds in (-1, 0, 7))]
        self.assertEqual([planjob.deadline(spec, config(NEWEST)) for spec in specs], [600, 600, None, 7])
        self.assertEqual([planjob.deadline(spec, config(OLDEST)) for spec in specs], [600, 600, 600, 7])


class HelmChartTest(unittest.TestCase):
    @staticmethod
    def job(config=None, **spec):
        chart = {"metadata": {"name": "a", "namespace": "n", "uid": "u"}, "spec": {"chart": "web", **spec}}
        return helmcharts.job_for(chart, config or {}, helmcharts.related_objects(chart, config or {}), "image", 6443)

    def test_values_of_the_chart_and_of_its_config_change_the_hash(self):
        jobs = self.job(), self.job(valuesContent="a: 1"), self.job({"valuesContent": "a: 1"})
        self.assertEqual(len({job["spec"]["template"]["metadata"]["annotations"][helmcharts.HASH] for job in jobs}), 3)

    def test_the_failure_policy_of_the_config_wins(self):
        helm = self.job({"failurePolicy": "reinstall"}, failurePolicy="abort")["spec"]["template"]["spec"]["containers"][0]
        self.assertIn({"name": "FAILURE_POLICY", "value": "reinstall"}, helm["env"])

    def test_set_keeps_text_as_text(self):
        self.assertEqual(helmcharts.install_arguments({"set": {"a": 1, "b": "true", "c": r"1,2\,3"}}),
                         ["install", "--set", "a=1", "--set", "b=true", "--set-string", r"c=1\,2\,3"])

    def test_updates_rewrite_the_timeout_and_drop_empty_values(self):
        self.assertEqual(helmcharts.round_trip({"timeout": "600s", "bootstrap": False, "backOffLimit": 0}),
                         {"timeout": "10m0s", "backOffLimit": 0})
        with self.assertRaises(ValueError):
            helmcharts.round_trip({"timeout": "600"})


class UpgradeScriptTest(unittest.TestCase):
    SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../images/k3s-upgrade.sh")

    def refusal(self, *versions):
        with tempfile.TemporaryDirectory() as directory:
            paths = [f"{directory}/{name}" for name in ("old", "new")]
            for path, version in zip(paths, versions, strict=True):
                with open(path, "w", encoding="utf-8") as file:
                    file.write(f"#!/bin/sh\n# built {releases.build_date(version)}\necho 'k3s version {version} (x)'\n")
                os.chmod(path, 0o755)
            return subprocess.run(["sh", self.SCRIPT, "refuse_older", *paths], capture_output=True, text=True).stderr

    def test_older_versions_and_older_builds_are_refused(self):
        self.assertEqual(self.refusal(OLD, NEW), "")
        self.assertEqual(self.refusal("v1.29.6+k3s2", "v1.29.6+k3s2"), "")
        self.assertIn("is higher than", self.refusal(NEW, OLD))
        # A newer minor version may be an older build.
        self.assertIn("is more recent than", self.refusal(NEW, "v1.30.4+k3s1"))
        self.assertEqual(self.refusal(NEW, "v1.30.11+k3s1"), "")


if __name__ == "__main__":
    unittest.main()
