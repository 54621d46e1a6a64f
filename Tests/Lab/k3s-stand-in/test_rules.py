"""The stand-in's checks that need no cluster: settings, snapshots to restore, tokens and certificates."""

import concurrent.futures
import contextlib
import datetime
import http.server
import io
import os
import re
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
import unittest.mock
import zipfile

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from standin import (
    authorities,
    certificates,
    controlplane,
    flannel,
    helmcharts,
    httpclient,
    join,
    jointoken,
    nodeconfig,
    nodepassword,
    objectstore,
    paths,
    pki,
    preflight,
    server,
    settings,
    snapshot,
    vault,
)
from standin.paths import Layout


class ConfigTestCase(unittest.TestCase):
    def setUp(self):
        self.contexts = contextlib.ExitStack()
        self.addCleanup(self.contexts.close)
        self.folder = self.contexts.enter_context(tempfile.TemporaryDirectory())
        self.log = self.contexts.enter_context(contextlib.redirect_stderr(io.StringIO()))

    def load(self, text="", words=(), env=None, command="server", version="v1.34.3+k3s1"):
        self.contexts.enter_context(unittest.mock.patch.object(settings, "VERSION", version))
        paths.write(f"{self.folder}/config.yaml", text)
        return settings.load(command, list(words), {
            "K3S_CONFIG_FILE": f"{self.folder}/config.yaml", "K3S_DATA_DIR": self.folder, **(env or {})})

    @contextlib.contextmanager
    def refuses(self, message):
        with self.subTest(message), self.assertRaisesRegex(settings.SettingsError, re.escape(message)):
            yield


class SettingsTest(ConfigTestCase):
    def test_flags_override_the_file_and_the_file_overrides_the_environment(self):
        env = {"K3S_TOKEN": "env"}
        self.assertEqual(self.load("", env=env)["token"], "env")
        self.assertEqual(self.load("token: file", env=env)["token"], "file")
        self.assertEqual(self.load("token: file", ["--token", "flag"], env)["token"], "flag")

    def test_lists_collect_drop_in_files_with_plus_and_flags(self):
        paths.write(f"{self.folder}/config.yaml.d/20.yaml", "tls-san+: [c]")
        paths.write(f"{self.folder}/config.yaml.d/10.yaml", "tls-san+: b\nnode-name: two")
        loaded = self.load("tls-san: [a]\nnode-name: one\nkubelet-arg: ['eviction-hard=a,b']", ["--tls-san=d,e"])
        self.assertEqual((loaded["tls-san"], loaded["node-name"], loaded["kubelet-arg"]),
                         (["a", "b", "c", "d", "e"], "two", ["eviction-hard=a,b"]))

    def test_a_server_skips_an_unknown_key(self):
        self.assertFalse(self.load("supervisor-metrics: true", version="v1.29.4+k3s1")["supervisor-metrics"])
        self.assertIn("Unknown flag --supervisor-metrics found in config.yaml, skipping", self.log.getvalue())

    def test_flags_that_do_not_parse(self):
        for message, arguments in {
            "flag provided but not defined: -tokn": {"words": ["--tokn=x"]},
            "flag provided but not defined: -cluster-init": {"text": "cluster-init: true", "command": "agent"},
            "not defined: -bind-address": {"text": "bind-address: a", "command": "agent", "version": "v1.29.4+k3s1"},
            "not defined: -server": {"words": ["--server=x"], "command": "etcd-snapshot"},
            'invalid boolean value "" for -debug': {"text": "debug:"},
            'invalid value "300" for flag -etcd-s3-timeout': {"text": "etcd-s3-timeout: 300"},
            "two forms of the same flag": {"text": "etcd-snapshot-dir: a", "words": ["--dir=a"], "command": "etcd-snapshot"},
        }.items():
            with self.refuses(message):
                self.load(**arguments)

    def test_the_snapshot_command_of_old_versions_uses_the_configured_server(self):
        for version, url in (("v1.29.4+k3s1", "https://peer"), ("v1.30.3+k3s1", "")):
            self.assertEqual(self.load("server: https://peer", command="etcd-snapshot", version=version)["server"], url)

    def test_a_token_file_overrides_the_token(self):
        paths.write(f"{self.folder}/token", " file\n")
        self.assertEqual(settings.token(self.load(f"token-file: {self.folder}/token", ["--token=flag"])), "file")


class NodeConfigTest(ConfigTestCase):
    def annotations(self, words, text=None, env=None, version="v1.34.3+k3s1"):
        path = f"{self.folder}/config.yaml"
        if text is not None:
            paths.write(path, text)
        with unittest.mock.patch.object(settings, "VERSION", version), \
                unittest.mock.patch.dict(settings.DEFAULTS, config=path):
            return nodeconfig.annotations(words, env or {}, Layout("/srv/k3s"))

    def test_the_case_of_k3s(self):
        """k3s pkg/nodeconfig/nodeconfig_test.go, "Set args with equal"."""
        found = self.annotations(["server", "--flannel-backend=none", "--write-kubeconfig-mode=777"],
                                 env={"K3S_NODE_NAME": "fakeNode-with-no-annotation"})
        self.assertEqual(found, {
            "k3s.io/node-args": '["server","--flannel-backend","none","--write-kubeconfig-mode","777"]',
            "k3s.io/node-env": '{"K3S_NODE_NAME":"fakeNode-with-no-annotation"}',
            "k3s.io/node-config-hash": "IOESDALHLYKDFVH2D3QV7ELCIOBMPEJVCK37ANBYFODYKKPS7HWA===="})

    def test_the_config_precedes_the_flags_and_secrets_are_omitted(self):
        found = self.annotations(["server", "-t", "b", "--kubelet-arg=--eviction-hard=a<1", "--cluster-init"],
                                 "agent-token: a\nv: 2\nunknown: [x, true]", {"K3S_TOKEN": "c", "HOME": "/root"})
        self.assertEqual(found["k3s.io/node-args"], (
            '["server","--agent-token","********","-v=2","--unknown","x","--unknown","true","-t","********",'
            '"--kubelet-arg","--eviction-hard=a\\u003c1","--cluster-init"]'))
        self.assertEqual(found["k3s.io/node-env"], '{"K3S_TOKEN":"********"}')

    def test_old_versions_record_the_directory_of_their_programs(self):
        self.assertIn('"K3S_DATA_DIR":"/srv/k3s/data/', self.annotations(["agent"], version="v1.29.4+k3s1")["k3s.io/node-env"])

    def test_the_process_shows_only_its_title(self):
        program = ("from standin.__main__ import hide_arguments; hide_arguments(); import sys;"
                   "print(open('/proc/self/cmdline').read().rstrip('\\0'), sys.argv[1])")
        shown = subprocess.check_output(["k3s server", "-Bc", program, "--token=a"], executable=sys.executable,
                                        cwd=os.path.dirname(os.path.abspath(__file__)), text=True)
        self.assertEqual(shown, "k3s server --token=a\n")


class PreflightTest(ConfigTestCase):
    LINKS = {"eth0": ["192.0.2.1", "fe80::1"], "two": ["192.0.2.2", "192.0.2.3"], "bare": []}
    DUAL_STACK = "cluster-cidr: 10.42.0.0/16,fd42::/56\nservice-cidr: 10.43.0.0/16,fd43::/112\n"

    def check(self, text, role="server", routes=({"dev": "eth0"},)):
        def ip(*words):
            if "route" in words:
                return routes
            return [{"flags": ["UP"], "addr_info": [{"local": one} for one in addresses]}
                    for name, addresses in self.LINKS.items() if name == words[-1]]
        with unittest.mock.patch.object(settings, "ip", ip):
            preflight.check(self.load(text, command=role), role)

    def test_settings_with_which_a_server_starts(self):
        for text in ("", "flannel-iface: eth0", "flannel-iface: two\nnode-ip: 192.0.2.2",
                     self.DUAL_STACK + "node-ip: 192.0.2.1,2001:db8::1", "service-node-port-range: 80+1000"):
            self.check(text)

    def test_settings_with_which_a_server_exits(self):
        for text, message in {
            "cluster-cidr: 10.42.0.0": "invalid cluster-cidr 10.42.0.0",
            "service-cidr: 10.43.0.0/29": "cannot configure default cluster-dns address",
            "cluster-dns: dns": "invalid cluster-dns address dns",
            "service-node-port-range: 2-1": "invalid port range 2-1",
            "egress-selector-mode: direct": "invalid egress-selector-mode direct",
            "etcd-s3: true\netcd-s3-timeout: 0s": "etcd-s3-timeout must be greater than 0s",
            "secrets-encryption: true\nsecrets-encryption-provider: kms": "unsupported secrets-encryption-provider kms",
            "node-ip: host": "invalid node-ip: invalid ip format 'host'",
            "node-external-ip: host": "invalid node-external-ip",
            "flannel-iface: eth9": "interface eth9 does not have a correct global unicast ip",
            "flannel-iface: eth9\nnode-ip: 192.0.2.1": "unable to find interface eth9",
            "flannel-iface: two": "multiple global unicast addresses defined for two",
            "flannel-iface: bare": "can't find ip for interface bare",
            "flannel-backend: ipsec": "Cannot configure unknown flannel backend 'ipsec'",
            "cluster-cidr: 10.42.0.0/16,fd42::/56": "and service-cidr: [10.43.0.0/16], must share the same IP version",
            self.DUAL_STACK: "and node-ip: [192.0.2.1], must share the same IP version",
            "embedded-registry: true\ndocker: true": "embedded registry mirror requires embedded containerd",
            "default-runtime: crun": "default runtime crun was not found",
            "cluster-reset-restore-path: a": "--cluster-reset required with --cluster-reset-restore-path",
            "cluster-reset: true\nserver: https://a": "cannot perform cluster-reset while server URL is set",
            "cluster-reset: true\ncluster-reset-restore-path: a\ntoken-file: b": "please pass --token",
        }.items():
            with self.refuses(message):
                self.check(text)

    def test_an_agent_needs_a_token_and_a_server(self):
        for text, message in {"server: https://a": "--token is required", "token: a": "--server is required"}.items():
            with self.refuses(message):
                self.check(text, "agent")

    def test_without_a_default_route(self):
        for text, message in {"": "no default routes found", "node-ip: 192.0.2.1": "flannel exited"}.items():
            with self.refuses(message):
                self.check(text, routes=[])
        self.check("flannel-iface: eth0", routes=[])


class FlannelTest(ConfigTestCase):
    def test_prefers_a_permanent_address_to_node_ip(self):
        for own, added, expected in [({}, {}, "192.0.2.1"), ({"dynamic": True}, {}, "192.0.2.9"),
                                     ({"dynamic": True}, {"deprecated": True}, "192.0.2.1")]:
            rows = [{"dev": "eth0", "addr_info": [{"family": "inet", "local": "192.0.2.1", **own},
                                                  {"family": "inet", "local": "192.0.2.9", **added}]}]
            with unittest.mock.patch.object(settings, "ip", return_value=rows):
                self.assertEqual(flannel.public_address(self.load("node-ip: 192.0.2.1")), expected)


class RestoreTest(ConfigTestCase):
    def fetch(self, path, text=""):
        return snapshot.fetch(self.load(text, [f"--cluster-reset-restore-path={path}"]), Layout(self.folder))

    def test_a_compressed_snapshot_is_extracted(self):
        with zipfile.ZipFile(f"{self.folder}/a.zip", "w") as archive:
            archive.writestr("a", "content")
        self.assertEqual(paths.read(self.fetch(f"{self.folder}/a.zip")), "content")

    def test_snapshots_that_cannot_be_read(self):
        for path, text, message in (
                (f"{self.folder}/a", "", "snapshot path does not exist"),
                (self.folder, "", "snapshot path must be a file"),
                ("a", "etcd-s3: true", "s3 bucket name was not set"),
                ("a", "etcd-s3: true\netcd-s3-config-secret: s3", "cannot use S3 config secret when restoring"),
                ("a", "etcd-s3: true\netcd-s3-bucket: b\netcd-s3-endpoint: http://127.0.0.1", "fully qualified paths")):
            with self.refuses(message):
                self.fetch(path, text)


class FileTest(unittest.TestCase):
    def test_two_threads_write_one_file(self) -> None:
        with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor(2) as threads:
            path = os.path.join(folder, "kubelet.kubeconfig")
            list(threads.map(lambda _: paths.write(path, "whole"), range(100)))
            self.assertEqual((os.listdir(folder), paths.read(path)), (["kubelet.kubeconfig"], "whole"))


class TokenTest(unittest.TestCase):
    def test_full_and_short_forms(self):
        full = jointoken.parse("K10" + "a" * 64 + "::server:pass:word")
        self.assertEqual((full.ca_hash, full.user, full.password), ("a" * 64, "server", "pass:word"))
        self.assertEqual(jointoken.parse("word").password, "word")
        self.assertEqual(jointoken.parse("abcdef.0123456789abcdef").bootstrap, "abcdef.0123456789abcdef")

    def test_broken_tokens_are_refused_in_k3s_words(self):
        for token, words in (("", "token must not be empty"), ("K10abc::server:x", "invalid token CA hash length"),
                             ("K10" + "a" * 64 + "::nothing", "invalid token format")):
            with self.assertRaisesRegex(jointoken.TokenError, words):
                jointoken.parse(token)


class BootstrapDataTest(unittest.TestCase):
    def test_only_the_current_token_replaces_the_data(self):
        stored = {}
        etcd = unittest.mock.Mock(keys=lambda _: list(stored), put=stored.__setitem__, delete=stored.pop)
        vault.save(etcd, "old", {})
        vault.save(etcd, "new", {}, previous="old")
        with self.assertRaises(vault.WrongToken):
            vault.save(etcd, "old", {})
        self.assertEqual(list(stored), [vault.key("new")])


class ClockTest(unittest.TestCase):
    def test_a_certificate_of_the_future_is_told_as_go_tells_it(self):
        later = datetime.datetime.utcnow().replace(microsecond=0) + datetime.timedelta(hours=1)
        with tempfile.TemporaryDirectory() as folder, unittest.mock.patch.object(pki, "_now", lambda: later):
            layout = Layout(folder)
            pki.create_authorities(layout)
            authority = pki.Authority(layout, "server-ca")
            authority.issue_to(folder + "/leaf", "leaf", hosts=["127.0.0.1"], server=True)
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(folder + "/leaf.crt", folder + "/leaf.key")
            server = http.server.HTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
            server.socket = tls.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            client = httpclient.Client(f"https://127.0.0.1:{server.server_port}", httpclient.context(authority.pem))
            with self.assertRaisesRegex(httpclient.WireError, "x509: certificate has expired or is not yet valid: "
                                        f"current time .* is before {later:%Y-%m-%dT%H:%M:%SZ}"):
                client.get("/")
            server.shutdown()
            server.server_close()


class DisabledTest(ConfigTestCase):
    def test_disable_scheduler_leaves_the_controller_manager_running(self):
        for text, expected in (("disable-scheduler: true", ["controller-manager"]),
                               ("", ["controller-manager", "scheduler"])):
            with (unittest.mock.patch.object(controlplane, "kubeconfig"),
                  unittest.mock.patch.object(controlplane.components, "start_kubernetes") as start):
                controlplane.start_controllers(self.load(text), Layout(self.folder))
            self.assertEqual([call.args[0] for call in start.call_args_list], expected)

    def test_etcd_disable_snapshots_allows_a_save_without_the_servers_settings(self):
        for is_disabled in (False, True):
            runtime = unittest.mock.Mock(
                settings=self.load(f"etcd-disable-snapshots: {is_disabled}", ["--etcd-snapshot-compress"]),
                layout=Layout(self.folder), node_name="one", password="secret")
            runtime.etcd.call.return_value = {}
            runtime.etcd.save_snapshot = lambda path: paths.write(path, "data")
            wanted = {"operation": "save", "name": "on-demand", "dir": "", "s3": None, "compress": False}
            (name,) = snapshot.serve(runtime, unittest.mock.Mock(json=wanted.copy))
            self.assertEqual(name.endswith(".zip"), not is_disabled)

    def test_restrictions_replace_the_directory_and_the_bucket_of_a_save(self) -> None:
        for version, is_restricted in (("v1.34.3+k3s1", False), ("v1.34.13+k3s1", True)):
            runtime = unittest.mock.Mock(
                settings=self.load("etcd-snapshot-restrictions: snapshot-dir,s3-bucket", version=version),
                layout=Layout(self.folder), node_name="one", password="secret")
            runtime.etcd.call.return_value = {}
            runtime.etcd.save_snapshot = lambda path: paths.write(path, "data")
            wanted = {"operation": "save", "name": version, "dir": self.folder, "compress": False,
                      "s3": {"etcd-s3-bucket": "b"} if is_restricted else None}
            (name,) = snapshot.serve(runtime, unittest.mock.Mock(json=wanted.copy))
            self.assertEqual(os.path.exists(f"{self.folder}/{name}"), not is_restricted)

    def test_a_save_prunes_its_name_in_s3_unless_the_retention_is_zero(self):
        for words, deleted in (([], ["/kept-0"]), (["--etcd-s3-retention=0"], [])):
            given = self.load("etcd-s3-bucket: b", words, command="etcd-snapshot")
            with unittest.mock.patch.object(objectstore.Bucket, "_request") as request:
                bucket = objectstore.Bucket(given)
                names = ["other-0"] + [f"kept-{time}" for time in range(6)]
                bucket.list = unittest.mock.Mock(
                    return_value=[(bucket.location(name), 1, "", time) for time, name in enumerate(names)])
                bucket.prune("kept", given["etcd-s3-retention"])
            self.assertEqual([call.args[1] for call in request.call_args_list if call.args[0] == "DELETE"], deleted)


class CertificateTest(unittest.TestCase):
    def test_a_pair_stays_while_it_is_good(self):
        with tempfile.TemporaryDirectory() as folder:
            layout = Layout(folder)
            pki.create_authorities(layout)
            one, other = pki.Authority(layout, "server-ca"), pki.Authority(layout, "client-ca")
            path = folder + "/leaf"
            self.assertEqual(certificates.why_not(one, path, ["a"]), "missing")
            certificates.keep_or_issue(one, path, "leaf", hosts=["a", "10.0.0.1"], server=True)
            with open(path + ".crt", encoding="utf-8") as file:
                before = file.read()
            certificates.keep_or_issue(one, path, "leaf", hosts=["10.0.0.1", "a"], server=True)
            with open(path + ".crt", encoding="utf-8") as file:
                self.assertEqual(file.read(), before)
            self.assertEqual(certificates.why_not(one, path, ["b"]), "other names")
            self.assertEqual(certificates.why_not(other, path, ["a", "10.0.0.1"]), "foreign")
            for days, reason in ((274, None), (276, "expiring")):
                later = pki.today() + datetime.timedelta(days=days)
                with unittest.mock.patch.object(pki, "_now", lambda later=later: later):
                    self.assertEqual(certificates.why_not(one, path, ["a", "10.0.0.1"]), reason)

    def test_new_cas_are_those_that_the_old_ones_vouch_for(self):
        with tempfile.TemporaryDirectory() as folder:
            sets = []
            for name in ("old", "new"):
                pki.create_authorities(Layout(f"{folder}/{name}"))
                sets.append(vault.files(f"{folder}/{name}/server"))
            old, new = sets
            authorities.check(old, old)
            file = "tls/etcd/peer-ca.crt"
            for change, reason in (
                    ({file: new[file]}, "ETCDPeerCA: new CA bundle contains only a single certificate"),
                    ({file: [0, new[file][1] + old[file][1]]}, "ETCDPeerCA: new CA cert cannot be verified using old"),
                    ({"tls/server-ca.key": new["tls/server-ca.key"]}, "ServerCAKey: new CA cert and key cannot be"),
                    ({"tls/service.key": new["tls/service.key"]}, "ServiceKey: old ServiceAccount signing key not in")):
                with self.assertRaisesRegex(ValueError, reason):
                    authorities.check(old, {**old, **change})


class SlowMachine(ConfigTestCase):
    def test_a_server_retries_its_own_supervisor(self):
        runtime = unittest.mock.Mock(settings=self.load())
        for name in ("paths", "etcd"):
            self.contexts.enter_context(unittest.mock.patch.object(server, name))
        answers = [join.JoinError("failed to get CA certs: context deadline exceeded"), "cluster"]
        with unittest.mock.patch.object(join, "trust", side_effect=answers), unittest.mock.patch("time.sleep"), \
                unittest.mock.patch.object(server.node, "Node") as node:
            server.start_node(runtime)
        node.return_value.start.assert_called_once_with("cluster", server.timing.SERVER_RUNTIME_POLL)

    def test_a_failed_deletion_of_a_node_password_only_warns(self):
        api = unittest.mock.Mock()
        api.request.side_effect = httpclient.WireError("context deadline exceeded")
        nodepassword.delete(api, "master-1")
        self.assertIn("context deadline exceeded", self.log.getvalue())

    def test_a_server_retries_a_crd_that_timed_out(self):
        answers = [httpclient.WireError("context deadline exceeded"), None, None]
        with unittest.mock.patch.object(helmcharts.addoncrds, "install", side_effect=answers) as install, \
                unittest.mock.patch.object(helmcharts, "reconciler"), unittest.mock.patch("time.sleep"):
            helmcharts.start(unittest.mock.Mock(), self.load(), "master-1", lambda: False)
        self.assertEqual(install.call_count, 3)
