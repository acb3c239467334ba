"""The checks of .ci/read-routing. Arguments: the base port of a `sextant dev` cluster with one replica, and the JDBC driver."""

import os
import re
import subprocess
import sys
import time
import urllib.request
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import psycopg
from psycopg.rows import TupleRow

BASE, DRIVER = int(sys.argv[1]), sys.argv[2]
REPLICA, WRITER_PORT, READER_PORT, METRICS = BASE + 1, BASE + 10, BASE + 20, BASE + 30
ROUNDS = 100
NOTIFICATIONS = 300


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        sys.exit(f"read-routing: {what}: expected {expected}, got {actual}")


def connect(port: int, route: str = "off") -> psycopg.Connection[TupleRow]:
    return psycopg.connect(port=port, options=f"-c sextant.route_reads={route}", autocommit=True, connect_timeout=30)


def placements() -> Counter[str]:
    """Returns the router's counts of transactions by reason. Those that ran on a replica are `accepted`."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{METRICS}/metrics", timeout=30) as reply:
        found = re.findall(r'^sextant_router_placements_total\{.*reason="(\w+)".*\} (\d+)$', reply.read().decode(), re.MULTILINE)
    return Counter({reason: int(count) for reason, count in found})


def jdbc(route: str) -> int:
    url = f"jdbc:postgresql://127.0.0.1:{WRITER_PORT}/postgres?user=postgres&options=-c%20sextant.route_reads={route}"
    return int(subprocess.check_output(["java", "-cp", DRIVER, Path(__file__).with_name("ReadOnly.java"), url, str(ROUNDS)]))


def psycopg_read_only(route: str) -> int:
    on_replica = 0
    with connect(WRITER_PORT, route) as connection:
        connection.autocommit = False
        for n in range(ROUNDS):
            connection.read_only = False
            connection.execute("UPDATE counter SET n = %s", [n])
            connection.commit()
            connection.read_only = True
            [(seen, is_replica)] = connection.execute("SELECT n, pg_is_in_recovery() FROM counter").fetchall()
            connection.commit()
            expect("the session's own write", seen, n)
            on_replica += is_replica
    return on_replica


def pgbench(protocol: str, route: str) -> None:
    options = ["--no-vacuum", "--select-only", f"--protocol={protocol}", "--client=2", "--jobs=2", f"--transactions={ROUNDS // 2}"]
    environment = {**os.environ, "PGOPTIONS": f"-c sextant.route_reads={route}"}
    subprocess.run(["pgbench", *options], env=environment, stdout=subprocess.DEVNULL, check=True)


def check_placement(name: str, client: Callable[[str], int | None], route: str) -> None:
    """Checks that a client's ROUNDS reads reach a replica under `route`, and none under `off`.

    The client returns how many of them it saw there, if it can tell. A busy machine makes the router pass over its replica, so the
    client has several attempts to get half of its reads there.
    """
    before = placements()
    expect(f"{name}: reads on a replica under off", client("off") or 0, 0)
    expect(f"{name}: placements under off", placements() - before, Counter())
    for _ in range(5):
        before = placements()
        seen = client(route)
        counts = placements() - before
        print(f"{name} under {route}: {dict(counts)}", flush=True)
        if seen is not None:
            # A block that moves to the writer has been counted as accepted at its BEGIN.
            moved_at_most = counts["replica_behind"] + counts["no_replica"]
            expect(f"{name}: {seen} reads on a replica match the counters", 0 <= counts["accepted"] - seen <= moved_at_most, True)
        if (counts["accepted"] if seen is None else seen) >= ROUNDS // 2:
            return
        time.sleep(2)
    sys.exit(f"read-routing: {name}: most reads have stayed on the writer")


def send_jobs() -> None:
    with connect(WRITER_PORT) as connection:
        for job in range(NOTIFICATIONS):
            with connection.transaction(force_rollback=True):
                connection.execute("NOTIFY jobs, '-1'")
            connection.execute("WITH job AS (INSERT INTO jobs VALUES (%s) RETURNING id) SELECT pg_notify('jobs', id::text) FROM job", [job])


def check_listener(name: str, port: int) -> None:
    """Checks that a listener hears each committed notification once and in order, and finds its row at once."""
    with connect(WRITER_PORT) as writer:
        writer.execute("DELETE FROM jobs")
    with connect(port) as listener, ThreadPoolExecutor() as threads:
        expect(f"{name}: is on a replica", listener.execute("SELECT pg_is_in_recovery()").fetchone(), (True,))
        while listener.execute("SELECT 1 FROM jobs").fetchone():
            time.sleep(0.05)
        listener.execute("LISTEN jobs")
        sender = threads.submit(send_jobs)
        heard: list[int] = []
        while len(heard) < NOTIFICATIONS and (batch := list(listener.notifies(timeout=30, stop_after=1))):
            jobs = [int(notification.payload) for notification in batch]
            found = listener.execute("SELECT id FROM jobs WHERE id = ANY (%s) ORDER BY id", [jobs]).fetchall()
            expect(f"{name}: the rows of notifications", [job for (job,) in found], jobs)
            heard += jobs
        sender.result()
        heard += [int(notification.payload) for notification in listener.notifies(timeout=0.5)]
        expect(f"{name}: notifications", heard, list(range(NOTIFICATIONS)))
    print(f"{name}: found the rows of {len(heard)} notifications", flush=True)


def main() -> None:
    with connect(WRITER_PORT) as connection:
        connection.execute("CREATE TABLE counter AS SELECT 0 AS n; CREATE TABLE jobs (id int PRIMARY KEY)")
    check_placement("JDBC's setReadOnly", jdbc, "declared")
    check_placement("psycopg's read_only", psycopg_read_only, "declared")
    for protocol in ("simple", "prepared"):
        check_placement(f"pgbench -S, {protocol}", partial(pgbench, protocol), "auto")
    check_listener("a listener on the replica", REPLICA)
    check_listener("a listener on the reader port", READER_PORT)


if __name__ == "__main__":
    main()
