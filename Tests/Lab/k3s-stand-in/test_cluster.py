"""The supervisor's refusals, keys and certificates, on lab nodes. The tests share one cluster and run in order."""

import json
import os
import subprocess
import tempfile
import time
import unittest

LAB = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
VERSION = "v1.34.3+k3s1"
FIRST, SECOND, WORKER = "master-1", "master-2", "worker-1"
URL, SERVER = "https://10.77.0.11:6443", "/var/lib/rancher/k3s/server"
UP = "is up and running"
SHARED = {"token": "first-token", "secrets-encryption": True, "disable": ["coredns"]}
ETCD_GET = (f"/opt/lab-components/etcd/etcdctl --cacert {SERVER}/tls/etcd/server-ca.crt --cert {SERVER}/tls/etcd/client.crt "
            f"--key {SERVER}/tls/etcd/client.key --endpoints https://127.0.0.1:2379 get")


@unittest.skipIf(os.environ.get("LAB_K3S"), "the lab runs the official k3s")
class ClusterTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.folder = folder.name
        cls.addClassCleanup(folder.cleanup)
        cls.addClassCleanup(cls.lab, "down")
        cls.lab("up", "--servers", "2", "--agents", "1").check_returncode()
        subprocess.run([f"{LAB}/mirror", cls.folder, VERSION], check=True)
        for node in (FIRST, SECOND, WORKER):
            with open(f"{cls.folder}/mirror/{VERSION}/k3s", "rb") as file:
                cls.lab("exec", node, "--", "install", "/dev/stdin", "/usr/local/bin/k3s", input=file.read())

    @classmethod
    def lab(cls, command, *words, input=b""):
        return subprocess.run([f"{LAB}/lab", command, "--name", "stand-in", "--dir", cls.folder, *words], input=input,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def shell(self, node, script, status=0):
        """Return the output of a script that exits with this status."""
        ran = self.lab("exec", node, "--", "sh", "-c", script)
        output = ran.stdout.decode(errors="replace")
        self.assertEqual(ran.returncode, status, f"{script}: {output}")
        return output

    def wait(self, node, script):
        self.shell(node, f"for _ in $(seq 600); do {script} && exit; sleep 0.5; done; tail -n 40 /run/k3s.log; exit 1")

    def start(self, node, config, expected=UP, role="server"):
        """Restart k3s with this config, and wait for a message in its log."""
        self.shell(node, f"""
            systemctl stop k3s 2>/dev/null; rm -f /run/k3s.log; mkdir -p /etc/rancher/k3s
            echo '{json.dumps(config)}' >/etc/rancher/k3s/config.yaml
            systemd-run --quiet --collect --unit k3s -p StandardOutput=file:/run/k3s.log /usr/local/bin/k3s {role}""")
        self.wait(node, f"grep -qsF -e '{expected}' -e level=fatal /run/k3s.log")
        self.assertIn(expected, self.shell(node, "tail -c 100000 /run/k3s.log"))

    def start_first(self, expected=UP, **changes):
        self.start(FIRST, SHARED | {"cluster-init": True} | {key.replace("_", "-"): changes[key] for key in changes},
                   expected)

    def wait_for_stage(self, node, stage):
        self.wait(node, f"k3s secrets-encrypt status -o json 2>&1 | grep -q 'stage.*\"{stage}\"'")

    def refuses_stage(self, verb, reason):
        self.assertIn("see server log for details", self.shell(FIRST, f"k3s secrets-encrypt {verb}", 1))
        self.assertIn(reason, self.shell(FIRST, "grep 'secret-encrypt error' /run/k3s.log"))

    def test_1_secrets_are_encrypted_and_their_key_is_replaced(self):
        self.start_first()
        self.shell(FIRST, "k3s kubectl -n kube-system create secret generic canary --from-literal=a=plain-text")
        stored = self.shell(FIRST, f"{ETCD_GET} /registry/secrets/kube-system/canary")
        self.assertIn("k8s:enc:aescbc:v1:aescbckey:", stored)
        self.assertNotIn("plain-text", stored)
        self.wait_for_stage(FIRST, "start")
        self.refuses_stage("rotate", "incorrect stage: start found on node master-1")
        self.shell(FIRST, "k3s secrets-encrypt prepare && k3s secrets-encrypt rotate")
        # A server publishes its stage after it is up, which would overwrite a stage that finished in the meantime.
        self.start_first("Labels and annotations have been set successfully")
        self.shell(FIRST, "k3s secrets-encrypt reencrypt")
        self.wait_for_stage(FIRST, "reencrypt_finished")
        self.assertIn("k8s:enc:aescbc:v1:aescbckey-2", self.shell(FIRST, f"{ETCD_GET} /registry/secrets/kube-system/canary"))

    def test_2_certificates_are_replaced_at_the_next_start(self):
        certificate = f"cat {SERVER}/tls/client-admin.crt"
        before = self.shell(FIRST, certificate)
        self.shell(FIRST, "systemctl stop k3s && k3s certificate rotate")
        self.start_first()
        self.assertNotEqual(self.shell(FIRST, certificate), before)
        self.assertEqual(self.shell(FIRST, f"cat {SERVER}/tls-*/client-admin.crt"), before)

    def test_2_packaged_components_are_applied_at_each_start_unless_disabled(self):
        kubectl, manifest = "k3s kubectl -n kube-system", f"{SERVER}/manifests/coredns.yaml"
        self.start_first(disable=[])
        self.wait(FIRST, f"{kubectl} get addon coredns -o yaml | grep -q $(sha256sum <{manifest} | cut -c 1-64)")
        self.shell(FIRST, f"{kubectl} set image deployment/coredns coredns=other")
        self.start_first(disable=[])
        self.wait(FIRST, f"{kubectl} get deployment coredns -o wide | grep -q :1.8.4-v1.34.3-k3s1")
        self.start_first()
        self.wait(FIRST, f"test ! -e {manifest}")
        self.assertEqual(self.shell(FIRST, f"{kubectl} get addons,deployments,services -o name"), "")

    def test_3_a_new_agent_token_needs_a_token_rotation(self):
        time.sleep(3)  # k3s tolerates files that are less than three seconds newer
        self.start_first(agent_token="for-agents")
        self.start_first("cred/passwd newer than datastore", agent_token="for-agents")
        self.shell(FIRST, f"rm {SERVER}/cred/passwd")
        self.start_first(agent_token="for-agents")
        self.shell(FIRST, """curl -fsSk -u server:first-token -X PUT -d '{"newToken":"second-token"}' """
                          f"{URL}/v1-k3s/token")
        self.assertIn("not authorized", self.shell(FIRST, "k3s etcd-snapshot ls", 1))  # until it restarts
        self.start_first("encrypted with different token", agent_token="for-agents")
        SHARED.update({"token": "second-token", "agent-token": "for-agents"})
        self.start_first()

    def test_4_servers_that_may_not_join(self):
        self.shell(FIRST, "ip address add 10.77.0.200/24 dev eth0")
        for changes, expected in (
                ({"token": "first-token"}, "server-bootstrap: 401 Unauthorized"),
                ({"token": f"K10{'0' * 64}::server:second-token"}, "token CA hash does not match"),
                ({"server": "https://10.77.0.200:6443"}, "CA cert validation failed"),
                ({"server": "https://10.77.0.11:6449"}, "failed to get CA certs"),
                ({"flannel-backend": "host-gw"}, "critical configuration mismatched: flannel-backend"),
                ({"node-name": FIRST}, "duplicate node name found")):
            with self.subTest(expected):
                self.start(SECOND, SHARED | {"server": URL} | changes, expected)
        self.assertIn("address already in use", self.shell(FIRST, "k3s server", 1))

    def test_5_agents_need_their_token_and_their_password(self):
        self.start(WORKER, {"server": URL, "token": "second-token"}, "401 Unauthorized", "agent")
        self.start(WORKER, {"server": URL, "token": self.shell(FIRST, "k3s token create --ttl 1h").strip()}, UP, "agent")
        self.shell(WORKER, "rm /etc/rancher/node/password")
        self.start(WORKER, {"server": URL, "token": "for-agents"}, "Node password rejected", "agent")
        self.shell(FIRST, f"k3s kubectl delete node {WORKER}")
        self.wait(WORKER, f"grep -q '{UP}' /run/k3s.log")

    def test_5_an_agent_outlives_its_bootstrap_token_while_it_has_a_node(self):
        config = {"server": URL, "token": self.shell(FIRST, "k3s token create --ttl 1h").strip()}
        self.shell(FIRST, "k3s kubectl -n kube-system delete secrets --field-selector type=bootstrap.kubernetes.io/token")
        self.start(WORKER, config, UP, "agent")
        self.shell(FIRST, f"k3s kubectl delete node {WORKER}")
        self.start(WORKER, config, "401 Unauthorized", "agent")

    def test_6_no_snapshot_is_saved_without_its_bucket_or_directory(self):
        for flags, expected in (("--s3 --s3-bucket b --s3-endpoint 127.0.0.1:9", "failed to initialize S3 client"),
                                ("--dir /missing", "etcd-snapshot error ID")):
            self.assertIn(expected, self.shell(FIRST, f"k3s etcd-snapshot save {flags}", 1))
        self.shell(FIRST, "k3s etcd-snapshot save --name kept --snapshot-compress")
        self.assertRegex(self.shell(FIRST, "k3s etcd-snapshot ls 2>/dev/null"), r"^Name.*\nkept-master-1-\d+.zip file:.*\n$")

    def test_7_a_stage_waits_for_all_servers(self):
        self.start(SECOND, SHARED | {"server": URL})
        self.wait_for_stage(SECOND, "reencrypt_finished")
        self.shell(FIRST, "k3s secrets-encrypt prepare")
        self.refuses_stage("rotate", "hash does not match between master-1 and master-2")

    def test_8_a_removed_server_joins_again_at_its_next_start(self):
        self.wait(FIRST, f"k3s kubectl get node {SECOND} -o yaml | grep -q MemberNotLearner")
        self.shell(FIRST, f"k3s kubectl delete node {SECOND} --timeout=5m")
        self.wait(SECOND, f"test -e {SERVER}/db/etcd/tombstone")
        self.start(SECOND, SHARED | {"server": URL})
        self.shell(SECOND, "grep -q 'tombstone file has been detected' /run/k3s.log")

    def test_9_a_reset_runs_once_and_a_member_keeps_its_address(self):
        self.shell(SECOND, "systemctl stop k3s")
        reset = "systemctl stop k3s; k3s server --cluster-reset"
        self.assertIn("restart without --cluster-reset", self.shell(FIRST, reset))
        self.assertIn("was previously reset", self.shell(FIRST, reset, 1))
        self.start_first("not a member of the etcd cluster. Found", node_ip="10.77.0.200")
