"""What `debug` and `bind-address` change, in the versions on either side of each change."""

import contextlib
import os
import socket
import subprocess
import tempfile
import unittest
import unittest.mock

from standin import frontdoor, paths, pki, server, settings, supervisor
from standin.apierror import ApiError
from standin.paths import Layout

HERE = os.path.dirname(os.path.abspath(__file__))
OLD, NEW = "v1.29.4+k3s1", "v1.34.3+k3s1"


class FolderTestCase(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = self.enterContext(tempfile.TemporaryDirectory())


class DebugTest(FolderTestCase):
    def install(self, version: str, config: str) -> None:
        subprocess.run([f"{HERE}/make-k3s", "--version", version, "--out", f"{self.folder}/k3s"], check=True)
        os.symlink("k3s", f"{self.folder}/kubectl")
        paths.write(f"{self.folder}/config.yaml", config)

    def debug_lines(self, command: str, **environ: str) -> list[str]:
        ran = subprocess.run(f"{self.folder}/{command}".split(), capture_output=True, text=True,
                             env={"K3S_CONFIG_FILE": f"{self.folder}/config.yaml", "PATH": os.defpath, **environ})
        self.assertNotIn("level=debug", ran.stdout)
        return [line for line in ran.stderr.splitlines() if "level=debug" in line]

    def test_every_subcommand_logs_its_arguments(self) -> None:
        self.install(NEW, "debug: true")
        for command, shown in (("k3s kubectl version --client", "[kubectl version --client]"),
                               ("kubectl version --client", "[kubectl version --client]"),
                               ("k3s ctr --version", "[ctr --version]"), ("k3s token none", "/k3s token none]")):
            assets, running = self.debug_lines(command)
            self.assertIn("Asset dir", assets)
            self.assertIn(shown, running)
        self.assertEqual(self.debug_lines("k3s --version") + self.debug_lines("k3s etcd-snapshot save --help"), [])

    def test_a_drop_in_overrides_the_file_but_not_the_environment(self) -> None:
        self.install(NEW, "debug: true")
        os.mkdir(f"{self.folder}/config.yaml.d")
        paths.write(f"{self.folder}/config.yaml.d/quiet.yaml", "debug: false")
        self.assertEqual(self.debug_lines("kubectl version --client"), [])
        self.assertEqual(len(self.debug_lines("kubectl version --client", K3S_DEBUG="1")), 2)

    def test_old_versions_log_nothing(self) -> None:
        self.install(OLD, "debug: true")
        self.assertEqual(self.debug_lines("kubectl version --client") + self.debug_lines("k3s token none"), [])


class BindAddressTest(FolderTestCase):
    def open_addresses(self, version: str) -> list[str]:
        """Bind the supervisor to 127.0.0.2, which is not one of k3s's loopback addresses."""
        layout = Layout(self.folder)
        pki.create_authorities(layout)
        pki.Authority(layout, "server-ca").issue_to(layout.tls_file("serving-kube-apiserver"), "k3s", server=True)
        runtime = unittest.mock.Mock(layout=layout, server_ca=paths.read(layout.tls_file("server-ca.crt")))
        with socket.create_server(("127.0.0.1", 0)) as unused:
            port = unused.getsockname()[1]
        with unittest.mock.patch.object(settings, "VERSION", version):
            frontdoor.FrontDoor(runtime, 0).listen("127.0.0.2", port)
        found = []
        for address in ("127.0.0.1", "127.0.0.2", "127.0.0.3"):
            with contextlib.suppress(ConnectionRefusedError), socket.create_connection((address, port)):
                found.append(address)
        return found

    def test_old_versions_listen_only_on_the_address(self) -> None:
        self.assertEqual(self.open_addresses(OLD), ["127.0.0.2"])

    def test_new_versions_also_listen_on_loopback(self) -> None:
        self.assertEqual(self.open_addresses(NEW), ["127.0.0.1", "127.0.0.2"])

    def test_the_kubeconfig_has_the_address(self) -> None:
        for address, host in (("", "127.0.0.1"), ("192.0.2.1", "192.0.2.1"), ("2001:db8::1", "[2001:db8::1]")):
            self.assertEqual(server.local_url({"bind-address": address, "https-listen-port": 1}), f"https://{host}:1")

    def test_only_loopback_clients_list_the_members_without_credentials(self) -> None:
        runtime = unittest.mock.Mock(passwords={}, **{"etcd.members.return_value": []})

        def ask(peer: str) -> dict:
            return supervisor.serve(runtime, frontdoor.Request(b"GET /db/info HTTP/1.1\r\n\r\n", peer, ()))
        self.assertEqual([ask("127.0.0.1"), ask("::1")], [{"members": []}] * 2)
        with self.assertRaises(ApiError), unittest.mock.patch.object(supervisor, "log"):
            ask("192.0.2.1")
