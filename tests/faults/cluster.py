"""Runs a cluster of node processes with TLS, and injects faults. Needs the private namespaces of `isolated` in scripts/lib.sh.

Node N listens on 127.0.1.N with the default ports. It runs with the group ID N, by which iptables recognizes its connections, and
by default has a tmpfs as its disk.
"""

import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import time
import urllib.request

PERSONAL_ID = "001190987654"
PERSON = {
    "personal_id": PERSONAL_ID,
    "birth_date": "1990-05-17",
    "gender": "female",
    "birth_name": {"family": "Nguyễn", "middle": "Thị", "given": "Thúy"},
}
VERIFICATION = {
    "context": {"purpose": "know-your-customer", "legal_basis": "law", "procedure_code": "2.002341"},
    "subject": {"key": {"personal_id": PERSONAL_ID}, "claims": [{"attribute": "birth_date", "date": "1990"}]},
}
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("DANCU_")}


def run(*command) -> None:
    subprocess.run([str(word) for word in command], check=True)


def eventually(what: str, condition, seconds: float = 60):
    """Returns the first result of the condition that is true."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.2)
    return result


class Node:
    def __init__(self, cluster: "Cluster", name: str, number: int) -> None:
        self.name, self.number, self.host = name, number, f"127.0.1.{number}"
        self.peer, self.disk, self.log = f"{self.host}:7002", cluster.directory / name, cluster.directory / f"{name}.log"
        self.program, self.process = cluster.program, None
        self.disk.mkdir()
        if cluster.in_memory:
            run("mount", "-t", "tmpfs", "-o", "size=2g", "tmpfs", self.disk)
        cluster.must("certs", "issue", "node", name, "--host", self.host)
        self.settings = {
            "name": name,
            "role": "central" if name.startswith("central") else "provincial",
            "data_dir": self.disk / "data",
            "client_listen": f"{self.host}:7001",
            "peer_listen": self.peer,
            "http_listen": f"{self.host}:7003",
            "client_tls": cluster.certificate(f"node-{name}"),
            "peer_tls": cluster.directory / f"dancu-certs/peers/node-{name}",
            "storage_block_cache_mb": 32,
        }

    def environment(self) -> dict[str, str]:
        return ENVIRONMENT | {f"DANCU_{key.upper()}": str(value) for key, value in self.settings.items()}

    def encrypt(self) -> None:
        key = self.disk / "master.key"
        key.touch(mode=0o600)
        key.write_text(os.urandom(32).hex())
        self.settings["encryption_key_file"] = key

    def back_up(self, cluster: "Cluster", every_ms: int) -> None:
        """Makes this node write a backup. The private key is NAME.key in the cluster's directory."""
        location = cluster.directory / f"{self.name}-backup"
        location.mkdir()
        key = re.search(r"dancu-backup-public-\w+", cluster.must("backup", "key", f"{self.name}.key"))[0]
        self.settings |= {"backup_to": location, "backup_key": key, "backup_log_every_ms": every_ms}

    def start(self) -> None:
        with self.log.open("a") as log:
            self.process = subprocess.Popen([self.program, "node"], env=self.environment(), group=self.number, stdout=log, stderr=log)
        eventually(f"{self.name} to start", lambda: self.get("/healthz"))

    def stop(self, how: int = signal.SIGTERM) -> None:
        self.process.send_signal(how)
        self.process.wait(90)

    def restart(self, **settings) -> None:
        self.stop()
        self.settings |= settings
        self.start()
        self.wait_until_ready()

    def get(self, path: str) -> str | None:
        """The body of a successful response from the HTTP port."""
        try:
            with urllib.request.urlopen(f"http://{self.host}:7003{path}", timeout=5) as response:
                return response.read().decode()
        except (OSError, http.client.HTTPException):
            return None

    def metric(self, series: str) -> float:
        found = re.search(rf"^{re.escape(series)} (\S+)$", self.get("/metrics") or "", re.MULTILINE)
        return float(found[1]) if found else 0

    def wait_until_ready(self) -> None:
        eventually(f"{self.name} to be ready", lambda: self.get("/readyz"))

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def hang(self) -> None:
        self.process.send_signal(signal.SIGSTOP)

    def partition(self) -> None:
        """Drops the packets between this node and the others. Clients still reach it."""
        for match in ["--destination", self.host], ["--match", "owner", "--gid-owner", self.number]:
            run("iptables", "--append", "OUTPUT", "--protocol", "tcp", "--dport", 7002, *match, "--jump", "DROP")

    def corrupt_memory(self, old: bytes, new: bytes) -> None:
        """Replaces these bytes wherever the node's heap has them."""
        self.hang()
        process = pathlib.Path(f"/proc/{self.process.pid}")
        with (process / "mem").open("r+b", buffering=0) as memory:
            for start, end in re.findall(r"^(\w+)-(\w+) rw-p \w+ 00:00 0 *$", (process / "maps").read_text(), re.MULTILINE):
                start, end = int(start, 16), int(end, 16)
                for found in re.finditer(re.escape(old), os.pread(memory.fileno(), end - start, start)):
                    os.pwrite(memory.fileno(), new, start + found.start())
        self.process.send_signal(signal.SIGCONT)

    def lose_disk(self) -> None:
        """Restarts the node with an empty data directory."""
        self.kill()
        shutil.rmtree(self.settings["data_dir"])
        self.start()


class Cluster:
    """Central nodes, which `form` starts. The context manager removes them, and prints their logs after a failure."""

    def __init__(self, program: str, voters: int = 3, in_memory: bool = True) -> None:
        self.program, self.directory, self.nodes, self.in_memory = program, pathlib.Path(tempfile.mkdtemp()), [], in_memory
        self.must("certs", "init", "--operator", "admin", "--agency", "G01", "--agency", "BANK01")
        self.central = [self.define(f"central-{number}") for number in range(1, voters + 1)]

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, failure, *_) -> None:
        for node in self.nodes:
            if node.process:
                node.kill()
                if failure:
                    print(f"{node.name}:", *node.log.read_text().splitlines()[-5:], sep="\n    ")
            if self.in_memory:
                run("umount", "--lazy", node.disk)
        run("iptables", "--flush")
        shutil.rmtree(self.directory)

    def define(self, name: str) -> Node:
        self.nodes.append(Node(self, name, len(self.nodes) + 1))
        return self.nodes[-1]

    def certificate(self, subject: str) -> pathlib.Path:
        return self.directory / "dancu-certs/clients" / subject

    def dancu(self, *arguments) -> subprocess.CompletedProcess:
        variables = {"DANCU_PURPOSE": "residence", "DANCU_BASIS": "law"}
        if self.nodes:
            variables |= {
                "DANCU_ENDPOINTS": ",".join(f"{node.host}:7001" for node in self.nodes),
                "DANCU_TLS": str(self.certificate("agency-G01")),
                "DANCU_OPERATOR_TLS": str(self.certificate("operator-admin")),
            }
        command = [self.program, *map(str, arguments)]
        return subprocess.run(command, cwd=self.directory, env=ENVIRONMENT | variables, capture_output=True, text=True, check=False)

    def must(self, *arguments) -> str:
        done = self.dancu(*arguments)
        assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"
        return done.stdout

    def form(self) -> None:
        """Starts the nodes that are defined, applies the sample policies, and adds one person."""
        for node in self.nodes:
            node.start()
        self.must("cluster", "init", *(node.peer for node in self.central))
        for node in self.nodes:
            if node not in self.central:
                self.must("cluster", "add", node.peer)
            node.wait_until_ready()
        self.must("policy", "apply", pathlib.Path("cluster/policy.toml").resolve())
        self.must("person", "create", json.dumps(PERSON))

    def leader(self) -> Node:
        def leaders():
            return [node for node in self.central if "\ndancu_is_leader 1\n" in (node.get("/metrics") or "")]

        return eventually("a leader", leaders)[0]

    def followers(self) -> list[Node]:
        leader = self.leader()
        return [node for node in self.central if node is not leader]

    def connect(self, node: Node, agency: str, timeout: float = 30) -> http.client.HTTPSConnection:
        certificate = self.certificate(f"agency-{agency}")
        tls = ssl.create_default_context(cafile=certificate / "authority.pem")
        tls.load_cert_chain(certificate / "holder.pem", certificate / "holder.key")
        return http.client.HTTPSConnection(node.host, 7001, context=tls, timeout=timeout)

    def call(self, node: Node, agency: str, method: str, request: dict) -> int:
        """Calls a method with JSON, and returns the HTTP status."""
        connection = self.connect(node, agency)
        connection.request("POST", f"/dancu.registry.v1.{method}", json.dumps(request), {"Content-Type": "application/json"})
        response = connection.getresponse()
        response.read()
        connection.close()
        return response.status
