"""Causes a fault in a real cluster for each paging rule, and evaluates the rules on what the nodes export. scripts/trials/try-alerts runs it.

    python alerts.py DANCU [SCENARIO..]

Rules wait for minutes, so a scenario does not run in real time. It observes each state of the cluster for a few seconds, and
`Recording.observe` extends that state to the duration that the scenario specifies. promtool then evaluates the rules.
"""

import contextlib
import json
import math
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading
import time

from cluster import PERSON, PERSONAL_ID, VERIFICATION, Cluster, Node, eventually, run

RULES = pathlib.Path("cluster/alerts.yml").resolve()
SEVERITIES = dict(re.findall(r"- alert: Dancu(\w+).*?severity: (\w+)", RULES.read_text(), re.DOTALL))
METRICS = set(re.findall(r"dancu_\w+", RULES.read_text()))
# Seconds between two samples of the series that promtool gets, and between the two real scrapes of a state.
INTERVAL, WINDOW = 15, 4


class Recording:
    """The series that Prometheus would have stored. Its clock starts at 0."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.targets, self.samples = cluster, list(cluster.nodes), []
        # For each counter, its last real value and the value at the end of its extension.
        self.counters = {}

    def scrape(self) -> dict[str, tuple[float, float]]:
        """The time and the value of each series that the rules use."""
        series = {}
        for node in self.targets:
            text, now, target = node.get("/metrics"), time.time(), f'job="dancu",instance="{node.name}"'
            series[f"up{{{target}}}"] = now, float(text is not None)
            for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", text or "", re.MULTILINE):
                if name in METRICS:
                    series[f"{name}{{{target},{labels}}}"] = now, float(value)
        return series

    def observe(self, minutes: int) -> None:
        """Extends the current state. Counters keep their rate, times and ages that were advancing continue, and the rest stays."""
        first = self.scrape()
        time.sleep(WINDOW)
        start, lines = len(self.samples) * INTERVAL, {}
        for series, (now, value) in self.scrape().items():
            before, earlier = first.get(series, (now - WINDOW, value))
            name, rate = series.partition("{")[0], (value - earlier) / (now - before) if math.isfinite(earlier) else 0
            if name.endswith("_seconds"):
                rate = float(rate > 0.5)
                if 1e9 < value < math.inf:  # a Unix time
                    value += start - now
            elif name.endswith("_total"):
                # A single increment, such as an election, is an event and has no rate.
                rate = rate if value - earlier > 1 else 0
                real, (last, extended) = value, self.counters.get(series, (0, 0))
                value += extended - last if real >= last else 0
                self.counters[series] = real, value + rate * minutes * 60
            else:
                rate = 0
            lines[series] = value, rate
        for seconds in range(0, minutes * 60, INTERVAL):
            self.samples.append({series: value + rate * seconds for series, (value, rate) in lines.items()})

    def fired(self) -> set[str]:
        """The alerts that fire at any time."""
        def values(series: str) -> str:
            # Prometheus marks a series as stale in the first scrape that lacks it.
            return " ".join(f"{sample[series]:f}" if series in sample else "stale" for sample in self.samples)

        end = f"{(len(self.samples) - 1) * INTERVAL}s"
        test = {
            "interval": f"{INTERVAL}s",
            "input_series": [{"series": series, "values": values(series)} for series in set().union(*self.samples)],
            # promtool has no way to print a result, except as the difference from an expected one.
            "promql_expr_test": [{"expr": 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1d]))', "eval_time": end}],
        }
        file = self.cluster.directory / "test.yml"
        file.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": f"{INTERVAL}s", "tests": [test]}))
        done = subprocess.run(["promtool", "test", "rules", file], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        alerts = set(re.findall(r'alertname="Dancu(\w+)"', done.stdout))
        assert done.returncode == 0 or alerts, done.stdout
        return alerts


SCENARIOS = {}


def raises(*alerts: str):
    """Registers a scenario. It must raise these alerts, and no other page."""
    def register(scenario):
        SCENARIOS[scenario.__name__] = scenario, set(alerts)
        return scenario

    return register


def write(cluster: Cluster, node: Node, number: int = 0) -> None:
    """Tries to change the person's record."""
    patch = json.dumps({"phone_numbers": [f"09012345{number:02}"]})
    done = cluster.dancu("person", "patch", PERSONAL_ID, patch, "--endpoints", f"{node.host}:7001", "--timeout", 3)
    assert done.returncode in (0, 3), done.stderr


def populate(cluster: Cluster) -> None:
    cluster.must("generate", "--count", 3000, "--seed", 1, "--output", "people.ndjson")
    cluster.must("import", "people.ndjson")


@contextlib.contextmanager
def hung_disks(nodes: list[Node]):
    calls = "fsync,fdatasync"
    command = ["strace", "-f", "-o", os.devnull, "-e", f"trace={calls}", "-e", f"inject={calls}:delay_enter=600s", "-p"]
    tracers = [subprocess.Popen([*command, str(node.process.pid)], stderr=subprocess.PIPE) for node in nodes]
    try:
        for tracer in tracers:
            assert b"attached" in tracer.stderr.readline()
        yield
    finally:
        for tracer in tracers:
            tracer.kill()
            tracer.wait()


# Routine work.


@raises()
def healthy(cluster, recording):
    cluster.call(cluster.leader(), "BANK01", "Verification/Verify", VERIFICATION)
    recording.observe(minutes=90)
    assert not recording.fired(), f"a healthy cluster raises {recording.fired()}"


@raises()
def rolling_restart(cluster, recording):
    for node in cluster.nodes:
        node.stop()
        write(cluster, cluster.leader())
        recording.observe(minutes=3)
        node.start()
        node.wait_until_ready()
        recording.observe(minutes=1)


@raises()
def new_node(cluster, recording):
    """The node waits to be added, and then for the rest of its snapshot, which the link holds back. It will write a second backup."""
    for node in cluster.central:
        node.restart(raft_snapshot_every_entries=10, raft_keep_entries=1, raft_catch_up_mb=0)
    populate(cluster)
    for number in range(12):
        write(cluster, cluster.leader(), number)
    new = cluster.define("province-2")
    new.back_up(cluster, 500)
    new.start()
    recording.targets.append(new)
    recording.observe(minutes=20)
    # An open range would end at 65,535 bytes, and some kernels send larger packets over loopback.
    large = ["--append", "OUTPUT", "-d", new.host, "-p", "tcp", "--dport", 7002, "--match", "length", "!", "--length", "0:3999"]
    run("iptables", *large, "--match", "quota", "--quota", 70_000, "--jump", "ACCEPT")
    run("iptables", *large, "--jump", "DROP")
    adding = threading.Thread(target=cluster.dancu, args=("cluster", "add", new.peer))
    adding.start()
    eventually("the snapshot", lambda: new.metric("dancu_snapshot_size_bytes"))
    recording.observe(minutes=20)
    assert not new.get("/readyz"), "the transfer ended too soon"
    run("iptables", "--flush")
    new.wait_until_ready()
    adding.join()
    eventually("its backup", lambda: new.metric("dancu_backup_newest_seconds"))
    recording.observe(minutes=5)


# Faults.


@raises("NotMonitored")
def targets_removed(cluster, recording):
    recording.targets.clear()
    recording.observe(minutes=6)


@raises("NoLeader")
def all_nodes_down(cluster, recording):
    for node in cluster.nodes:
        node.kill()
    recording.observe(minutes=2)


@raises("NoMajority")
def one_voter_down_and_one_empty(cluster, recording):
    """The leader survives, and nobody tries to write."""
    empty, down = cluster.followers()
    empty.lose_disk()
    down.kill()
    eventually("the loss of the quorum", lambda: not any(node.get("/readyz") for node in cluster.nodes))
    # After about two minutes, the backup counts as behind too.
    recording.observe(minutes=1)


@raises("DiskStalled")
def disk_hangs(cluster, recording):
    leader, follower = cluster.leader(), cluster.followers()[0]
    with hung_disks([follower]):
        write(cluster, leader)
        eventually("the stall", lambda: follower.metric('dancu_stalled_seconds{cause="log_disk"}'))
        recording.observe(minutes=1)


@raises("NothingCommitted", "DiskStalled")
def disks_of_both_followers_hang(cluster, recording):
    """They still confirm the leader, which needs no disk."""
    leader = cluster.leader()
    with hung_disks(cluster.followers()):
        write(cluster, leader)
        eventually("the stall", lambda: leader.metric('dancu_stalled_seconds{cause="commit"}'))
        recording.observe(minutes=2)


@raises("AgenciesRefused")
def recovery_is_not_confirmed(cluster, recording):
    survivor = cluster.leader()
    for node in cluster.nodes:
        node.stop()
    cluster.must("recover", "apply", "--data-dir", survivor.settings["data_dir"], "--yes")
    survivor.start()
    survivor.wait_until_ready()
    recording.observe(minutes=2)


@raises("TwoClusters", "AgenciesRefused")
def recovery_beside_a_running_cluster(cluster, recording):
    survivor = cluster.followers()[0]
    survivor.stop()
    cluster.must("recover", "apply", "--data-dir", survivor.settings["data_dir"], "--yes")
    survivor.start()
    eventually("the problem", lambda: 'kind="former_cluster"' in (survivor.get("/metrics") or ""))
    recording.observe(minutes=2)


@raises("ProvinceRefused")
def province_writes_a_backup_without_that_assignment(cluster, recording):
    cluster.must("cluster", "assign", "province-1", "--backup")
    cluster.must("cluster", "restrict")
    cluster.must("cluster", "assign", "province-1", "--none")
    eventually("a refusal", lambda: any(node.metric("dancu_peer_denials_total") for node in cluster.central))
    recording.observe(minutes=1)


@raises("RollbackReported", "NoLeader", "NoMajority")
def voter_starts_from_an_old_copy_while_the_others_are_down(cluster, recording):
    voter = cluster.followers()[0]
    data, copy = voter.settings["data_dir"], voter.disk / "copy"
    voter.stop()
    shutil.copytree(data, copy)
    voter.start()
    voter.wait_until_ready()
    cluster.must("cluster", "transfer", voter.name)
    write(cluster, cluster.nodes[-1])
    for node in cluster.central:
        node.kill()
    shutil.rmtree(data)
    copy.rename(data)
    voter.start()
    eventually("the report", lambda: voter.metric("dancu_learner_rollback_reports_total"))
    recording.observe(minutes=2)


@raises("Problem")
def retention_differs(cluster, recording):
    cluster.followers()[0].restart(audit_retention_days=30)
    eventually("the problem", lambda: 'kind="retention_differs"' in cluster.leader().get("/metrics"))
    recording.observe(minutes=16)


@raises("DecisionsDiffer")
def memory_is_corrupted(cluster, recording):
    """A bit flips in a follower's copy of a record. A write that changes nothing at the leader would change it there."""
    cluster.followers()[0].corrupt_memory("Nguyễn".encode(), "Oguyễn".encode())
    cluster.must("person", "patch", PERSONAL_ID, json.dumps({"birth_name": PERSON["birth_name"]}))
    recording.observe(minutes=2)


@raises("DiskNearlyFull")
def disk_fills(cluster, recording):
    node = cluster.followers()[0]
    (node.disk / "filler").write_bytes(bytes(100 << 20))
    run("mount", "-o", f"remount,size={int(shutil.disk_usage(node.disk).used * 1.03)}", node.disk)
    eventually("the measurement", lambda: node.metric("dancu_disk_size_bytes") < 1 << 30)
    recording.observe(minutes=6)


@raises("AuditClosed")
def audit_log_cannot_be_opened(cluster, recording):
    node = cluster.followers()[0]
    node.stop()
    for segment in (node.settings["data_dir"] / "audit" / str(node.number)).iterdir():
        if segment.is_file():
            segment.write_bytes(b"garbage" * 100)
    node.start()
    recording.observe(minutes=2)


@raises("CertificateNearlyEnded")
def certificate_expires_tomorrow(cluster, recording):
    node = cluster.followers()[0]
    shutil.rmtree(node.settings["client_tls"])
    shutil.rmtree(node.settings["peer_tls"])
    cluster.must("certs", "issue", "node", node.name, "--host", node.host, "--days", 1)
    node.restart()
    recording.observe(minutes=6)


@raises("AuthorityNearlyEnded", "CertificateNearlyEnded")
def ca_expires_tomorrow(cluster, recording):
    node = cluster.followers()[0]
    cluster.must("certs", "init", "--folder", "other", "--days", 1, "--node", f"{node.name}={node.host}")
    node.restart(client_tls=cluster.directory / f"other/clients/node-{node.name}")
    recording.observe(minutes=6)


@raises("NodeStale")
def node_is_partitioned(cluster, recording):
    node = cluster.followers()[0]
    node.partition()
    eventually("the node to notice", lambda: not node.get("/readyz"))
    recording.observe(minutes=17)


@raises("BackupStopped")
def backup_node_is_down(cluster, recording):
    cluster.nodes[3].kill()
    recording.observe(minutes=6)


@raises("BackupStopped")
def backup_node_is_empty(cluster, recording):
    cluster.nodes[3].lose_disk()
    recording.observe(minutes=6)


@raises("NoBackup")
def backup_is_turned_off(cluster, recording):
    cluster.nodes[3].restart(backup_to="", backup_key="")
    eventually("the voters to notice", lambda: not any(node.metric("dancu_backup_nodes") for node in cluster.nodes))
    recording.observe(minutes=11)


@raises("BackupBehind")
def backup_location_is_gone(cluster, recording):
    location = cluster.nodes[3].settings["backup_to"]
    location.rename(cluster.directory / "moved")
    location.touch()
    write(cluster, cluster.leader())
    time.sleep(2)
    recording.observe(minutes=3)


@raises("Overloaded")
def too_many_calls(cluster, recording):
    node, done = cluster.followers()[0], threading.Event()
    node.restart(limits_max_requests_in_flight=1, limits_max_requests_of_an_agency=1)

    def call():
        while not done.is_set():
            cluster.call(node, "BANK01", "Verification/Verify", VERIFICATION)

    callers = [threading.Thread(target=call) for _ in range(16)]
    for caller in callers:
        caller.start()
    time.sleep(1)
    recording.observe(minutes=13)
    done.set()
    for caller in callers:
        caller.join()


@raises("AgencyReadsUnusual")
def first_reads_are_a_bulk_read(cluster, recording):
    """The agency reads 3,000 people between two scrapes."""
    populate(cluster)
    context = {"agency_id": "G01", "purpose": "residence", "legal_basis": "law"}
    for first in range(1, 3000, 1000):
        request = {"context": context, "keys": [{"person_uid": uid} for uid in range(first, first + 1000)]}
        assert cluster.call(cluster.followers()[0], "G01", "PopulationRegistry/BatchReadPersons", request) == 200
    recording.observe(minutes=12)


def passes(name: str) -> bool:
    """Runs a scenario on three voters and a province that writes a backup, after five healthy minutes."""
    scenario, expected = SCENARIOS[name]
    with Cluster(sys.argv[1]) as cluster:
        province = cluster.define("province-1")
        province.back_up(cluster, 500)
        for node in cluster.central:
            node.settings |= {"raft_check_every_entries": 1}
        cluster.form()
        eventually("the backup", lambda: province.metric("dancu_backup_newest_seconds") and cluster.leader().metric("dancu_backup_nodes"))
        recording = Recording(cluster)
        recording.observe(minutes=5)
        scenario(cluster, recording)
        fired = recording.fired()
    pages = {alert for alert in fired if SEVERITIES[alert] == "page"}
    passed = expected <= fired and pages <= expected
    print(f"{'ok' if passed else 'FAILED':6} {name}: pages {sorted(pages)}, tickets {sorted(fired - pages)}")
    if not passed:
        print(f"       expected {sorted(expected)}")
    return passed


covered = set().union(*(expected for _, expected in SCENARIOS.values()))
assert len(SEVERITIES) == RULES.read_text().count("- alert:"), "a rule has no severity, or its name does not begin with Dancu"
if missing := [alert for alert, severity in SEVERITIES.items() if severity == "page" and alert not in covered]:
    sys.exit(f"these paging rules have no scenario: {missing}")
results = [passes(name) for name in sys.argv[2:] or SCENARIOS]
sys.exit(0 if all(results) else 1)
