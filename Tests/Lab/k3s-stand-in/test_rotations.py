"""New keys for Secrets, new certificates and new CAs, on servers that take them one after the other."""

import json
import os
import re
import signal
import unittest

from testlab import LabTest, wait_for

UP = "k3s is up and running"
SERVER = "/var/lib/rancher/k3s/server/"
TLS = SERVER + "tls/"
# What k3s's script rotate-default-ca-certs.sh makes of the CAs of a server.
NEW_CAS = f"""
set -e
mkdir -p /etc/new/tls/etcd
cd /etc/new/tls
printf '%s\\n' basicConstraints=critical,CA:true keyUsage=critical,digitalSignature,keyCertSign \
  subjectKeyIdentifier=hash authorityKeyIdentifier=keyid:always >ext
for ca in server client request-header etcd/server etcd/peer; do
  old={TLS}$ca-ca
  for key in root ca; do openssl ecparam -name prime256v1 -genkey -noout -out $key.key; done
  request() {{ openssl req -new -subj "/CN=$(echo $ca | tr / -)-$1" -key $1.key; }}
  sign() {{ openssl x509 -req -days 7300 -extfile ext "$@" 2>/dev/null; }}
  request root | sign -signkey root.key >root.pem
  request root | sign -CA $old.crt -CAkey $old.key -set_serial 1 >crossed.pem
  request ca | sign -CA root.pem -CAkey root.key -set_serial 2 >ca.pem
  cat ca.pem root.pem crossed.pem $old.crt >$ca-ca.crt
  cat ca.key root.key >$ca-ca.key
done
openssl genrsa -traditional 2048 2>/dev/null | cat - {TLS}service.key >service.key
"""


class RotationTest(LabTest):
    def cluster(self, count=3, **keys):
        """Servers, joined one by one."""
        servers = [self.lab.server("s1", **keys)]
        servers[0].logs(UP)
        for number in range(2, count + 1):
            servers.append(self.lab.server(f"s{number}", servers[0], **keys))
            servers[-1].logs(UP)
        return servers

    def restart(self, node, kind="server", said=UP):
        before = node.log().count(said)
        node.kill(signal.SIGTERM)
        node.start(kind)
        wait_for(f"{node.name} up again", lambda: node.log().count(said) > before)

    def encrypt(self, node, verb, status=0):
        """Run `k3s secrets-encrypt`; of a failure the reason stands in the log alone."""
        done = node.run(self.lab.k3s, "secrets-encrypt", verb)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def state(self, node):
        """The stage, once all servers show the same."""
        def agreed():
            done = node.run(self.lab.k3s, "secrets-encrypt", "status", "-o", "json")
            status = json.loads(done.stdout) if done.returncode == 0 else {}
            return status if status.get("hashmatch") else None
        return wait_for("all hashes match", agreed)

    def test_a_key_is_replaced_while_every_server_reads_all_secrets(self):
        servers, written = self.cluster(secrets_encryption=True), 0
        self.assertEqual(self.state(servers[0]), {
            "stage": "start", "activekey": "aescbckey", "enable": True, "hashmatch": True})
        for step, stage in (("prepare", "prepare"), ("rotate", "rotate"), ("reencrypt", "reencrypt_finished")):
            self.encrypt(servers[0], step)
            wait_for(stage, lambda stage=stage: f"Stage: {stage}" in self.encrypt(servers[0], "status"))
            self.encrypt(servers[0], "rotate", 1)
            servers[0].logs("hash does not match between s1 and s2")
            for one in servers:
                self.restart(one)
                written += 1
                self.assertEqual(one.kubectl("create", "secret", "generic", f"w{written}").returncode, 0)
                for other in servers:
                    listed = other.kubectl("get", "secrets", "-o", "name")
                    self.assertEqual(len(listed.stdout.split()), written, f"{one.name} {other.name} {listed.stderr}")
            self.assertEqual(self.state(servers[1])["stage"], stage)
        self.assertNotIn("inactivekeys", self.state(servers[2]))
        self.encrypt(servers[0], "rotate", 1)
        servers[0].logs("incorrect stage: reencrypt_finished found on node s1")

    def test_a_server_that_did_not_start_anew_lacks_the_key_of_the_others(self):
        first, second = self.cluster(2, secrets_encryption=True)
        for step in ("prepare", "rotate"):
            self.state(first)
            self.encrypt(first, step)
            self.restart(second)
        self.assertEqual(second.kubectl("create", "secret", "generic", "new").returncode, 0)
        for words, where in ((["new"], ""), ([], 'unable to transform key "/registry/secrets/default/new": ')):
            self.assertIn(f"Internal error occurred: {where}no matching key was found for the provided AES transformer",
                          first.kubectl("get", "secrets", *words).stderr)
        self.restart(first)
        self.assertEqual(first.kubectl("get", "secret", "new").returncode, 0)

    def test_a_crash_before_the_datastore_has_the_keys(self):
        server, = self.cluster(1, secrets_encryption=True)
        server.kubectl("create", "secret", "generic", "old")
        self.state(server)
        server.run("mount", "-t", "tmpfs", "tmpfs", "/run", check=True)  # the fault is for this machine alone
        for step, stage in (("prepare", "prepare"), ("rotate", "rotate"), ("reencrypt", "reencrypt_finished")):
            server.write(f"/run/k3s-stand-in/faults/secrets-encrypt-crash-{stage}", "")
            server.run(self.lab.k3s, "secrets-encrypt", step)
            self.assertEqual(server.ends(), -signal.SIGKILL)
            files = [f"{SERVER}cred/encryption-{name}.json" for name in ("config", "state")]
            server.run("touch", "--date=5 seconds", *files, check=True)  # k3s puts up with 3 seconds
            server.start()
            self.assertEqual(server.ends(), 1)
            self.assertIn(", ".join(files) + " newer than datastore and could cause a cluster outage", server.log())
            server.run("mv", *files, SERVER, check=True)
            server.start()
            # The node shows the state from before the crash until a moment after the start.
            wait_for(step, lambda step=step: server.run(self.lab.k3s, "secrets-encrypt", step).returncode == 0)
        wait_for("the end", lambda: self.state(server)["stage"] == "reencrypt_finished")
        self.restart(server)
        self.assertEqual(server.kubectl("get", "secret", "old").returncode, 0)

    def test_new_cas_reach_every_node_and_old_clients_stay(self):
        servers = self.cluster()
        old = servers[0].read(SERVER + "token").strip()
        agent = self.lab.node("w1")
        agent.configure(server=f"https://{servers[0].address}:6443", token=old)
        agent.start("agent")
        agent.logs("k3s agent is up and running")
        kubeconfig = servers[0].read("/etc/rancher/k3s/k3s.yaml")
        servers[0].run("sh", "-c", NEW_CAS, check=True)
        servers[2].kill()  # its own copy of the datastore will be behind
        done = servers[0].run(self.lab.k3s, "certificate", "rotate-ca", "--path=/etc/new", check=True)
        self.assertEqual(done.stdout, "certificates saved to datastore\n")
        for one in reversed(servers):
            if one is servers[2]:
                one.run("touch", TLS + "dynamic-cert-regenerate", check=True)  # the first server has it already
            self.restart(one)
            self.assertNotEqual(one.run("ls", TLS + "dynamic-cert-regenerate").returncode, 0)
            for other in servers:
                other.write("/etc/old.yaml", kubeconfig.replace("127.0.0.1", one.address))
                self.assertEqual(other.kubectl("--kubeconfig", "/etc/old.yaml", "get", "nodes").returncode, 0)
                self.assertEqual(len(other.nodes()), 4)
            shown = one.run(
                "openssl", "s_client", "-connect", "127.0.0.1:6443", "-CAfile", TLS + "server-ca.crt", stdin="")
            self.assertEqual("issuer=CN = server-ca\n" in shown.stdout, one is not servers[1])
            self.assertIn("Verify return code: 0 (ok)", shown.stdout)
        self.assertEqual(servers[1].condition("w1"), "True")
        new = servers[2].read(SERVER + "token").strip()
        self.assertNotEqual(old, new)
        agent.kill()
        agent.start("agent")
        agent.logs(f"token CA hash does not match the Cluster CA certificate hash: {old[3:67]} != {new[3:67]}")
        agent.kill()
        agent.configure(server=f"https://{servers[0].address}:6443", token=new)
        self.restart(agent, "agent", "k3s agent is up and running")
        self.assertEqual(agent.read("/var/lib/rancher/k3s/agent/server-ca.crt"), servers[1].read(TLS + "server-ca.crt"))

    def test_a_host_gets_new_certificates(self):
        server, = self.cluster(1)
        self.assertEqual(self.encrypt(server, "status"), "Encryption Status: Disabled, no configuration file found\n")
        agent = self.lab.node("w1")
        agent.configure(server=f"https://{server.address}:6443", token="s3cret")
        agent.start("agent")
        agent.logs("k3s agent is up and running")
        for node, kind, name in ((server, "server", "server/tls/client-admin.crt"),
                                 (agent, "agent", "agent/client-kubelet.crt")):
            path = "/var/lib/rancher/k3s/" + name
            old = node.read(path)
            node.kill(signal.SIGTERM)
            done = node.run(self.lab.k3s, "certificate", "rotate", check=True)
            backup = re.search("Successfully backed up certificates to (.*), please restart k3s server or agent to "
                               "rotate certificates", done.stderr).group(1)
            self.assertRegex(backup, f"^/var/lib/rancher/k3s/{kind}/tls-[0-9]+$")
            self.assertEqual(node.read(f"{backup}/{os.path.basename(name)}"), old)
            self.assertNotEqual(node.run("cat", path).returncode, 0)
            node.start(kind)
            wait_for("a new certificate", lambda node=node, path=path, old=old: node.run(
                "cat", path).stdout not in ("", old))


if __name__ == "__main__":
    unittest.main()
