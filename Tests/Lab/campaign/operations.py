"""What a round does to the cluster, and how it verifies the effect without helix-infra."""

from cluster import DATA, LAB, NEXT_VERSION, VERSION


class Operation:
    # The command that a user runs, and repeats if it fails.
    command = ("apply",)

    def __init__(self, cluster, random):
        self.cluster, self.random = cluster, random

    def prepare(self):
        """Make the change in the user's files."""

    def has_effect(self):
        raise NotImplementedError

    def conclude(self):
        """Do what the user does after the command has succeeded."""


class Setting(Operation):
    name = "setting"

    def prepare(self):
        self.cluster.edit("image-gc-high-threshold=55", "image-gc-high-threshold=60")

    def has_effect(self):
        script = "pgrep -f 'kubelet.*image-gc-high-threshold[=]60'"
        return all(self.cluster.lab.succeeds(node, script) for node in self.cluster.nodes)


class Upgrade(Operation):
    name = "upgrade"

    def prepare(self):
        self.cluster.edit(VERSION, NEXT_VERSION)

    def has_effect(self):
        nodes = self.cluster.get("nodes").values()
        return {node["status"]["nodeInfo"]["kubeletVersion"] for node in nodes} == {NEXT_VERSION}


class OSUpdate(Operation):
    name = "OS update"
    command = ("apply", "playbooks/rollout-update.yaml")
    BOOT = "cat /proc/sys/kernel/random/boot_id"

    def prepare(self):
        for node in self.cluster.nodes:
            script = (LAB / "programs/publish-update").read_text()
            self.cluster.lab.inside(node, script, "sleep 3; touch /run/reboot-required")
        self.boots = self.cluster.on_each(self.cluster.nodes, self.BOOT)

    def has_effect(self):
        script = """[ "$(dpkg-query -W -f '${Version} ${db:Status-Abbrev}' linux-firmware-lab)" = '2.0 ii ' ] &&
            [ ! -e /run/reboot-required ]"""
        boots = self.cluster.on_each(self.cluster.nodes, self.BOOT)
        return all(boots[node] != self.boots[node] and self.cluster.lab.succeeds(node, script) for node in boots)


class TokenRotation(Operation):
    name = "token rotation"
    command = ("token", "rotate")
    TOKEN = "the-second-token-of-the-campaign"

    def prepare(self):
        self.cluster.set_token(self.TOKEN)

    def has_effect(self):
        tokens = self.cluster.on_each(self.cluster.servers, f"cat {DATA}/server/token")
        return all(token.endswith(self.TOKEN) for token in tokens.values())


class FileRotation(Operation):
    """A rotation that replaces a file on every server."""

    def read(self):
        return self.cluster.on_each(self.cluster.servers, self.script)

    def prepare(self):
        self.before = self.read()

    def has_effect(self):
        return not set(self.read().values()) & set(self.before.values())


class CertificateRotation(FileRotation):
    name = "certificate rotation"
    command = ("certificate", "rotate")
    script = f"sha256sum {DATA}/server/tls/serving-kube-apiserver.crt"


class AuthorityRotation(FileRotation):
    name = "CA rotation"
    command = ("certificate", "rotate-ca")
    script = f"sha256sum {DATA}/server/tls/server-ca.crt"

    def has_effect(self):
        return super().has_effect() and len(set(self.read().values())) == 1


class SecretsKeyRotation(FileRotation):
    name = "encryption key rotation"
    command = ("secrets-encrypt", "rotate-keys")
    script = f"""grep -o '"name": *"[^"]*"' {DATA}/server/cred/encryption-config.json"""

    def has_effect(self):
        keys = set(self.read().values())
        return super().has_effect() and len(keys) == 1 and "\n" not in keys.pop()


class AddServer(Operation):
    name = "add a server"

    def prepare(self):
        self.cluster.lab("wipe", "master-4")
        self.cluster.set_servers([*self.cluster.servers, "master-4"])

    def has_effect(self):
        return "master-4" in self.cluster.get("nodes")


class RemoveServer(Operation):
    name = "remove a server"

    def prepare(self):
        self.server = self.random.choice(self.cluster.servers)
        self.command = ("node", "remove", self.server)

    def has_effect(self):
        is_stopped = not self.cluster.lab.succeeds(self.server, "systemctl is-enabled k3s || systemctl is-active k3s")
        return is_stopped and self.server not in self.cluster.get("nodes")

    def conclude(self):
        self.cluster.set_servers([server for server in self.cluster.servers if server != self.server])


ROTATIONS = [TokenRotation, CertificateRotation, AuthorityRotation, SecretsKeyRotation]
OPERATIONS = [[Setting], [Upgrade], [OSUpdate], ROTATIONS, [AddServer], [RemoveServer]]
