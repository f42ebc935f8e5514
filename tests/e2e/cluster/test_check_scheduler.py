"""Tests that hanging checks of backends do not keep other programs from running."""

from cluster import CALM, Cluster, wait_until

N_SERVICES = 9
N_BACKENDS = 32
BACKEND_PROGRAMS_MAX = 192


def test_hanging_backends_leave_room_for_other_checks():
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        folder = cluster.folder / "checks.d"
        folder.mkdir(mode=0o755)
        started = folder / "started"
        started.touch()
        for name, text in {"hangs": f"echo $VIPD_CHECK >>{started}; exec sleep 600", "passes": "exit 0"}.items():
            (folder / name).write_text(f"#!/bin/sh\n{text}\n")
            (folder / name).chmod(0o755)
        node.extra["checks-dir"] = folder
        cluster.start().wait_formed()
        node.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        once = ["--every", "10m", "--time", "10m", "--fall", "1", "--rise", "1"]

        def add_service(number, program):
            backends = ",".join(f"10.77.5.{i + 1}" for i in range(N_BACKENDS))
            node.vipctl("service", "add", f"s{number}", "--allow", "all", "--vip", "web", "--port", str(8000 + number), "--to", backends,
                        "--exec", program, *once)  # fmt: skip

        def count_started():
            return len(started.read_text().split())

        for number in range(N_SERVICES):
            add_service(number, "hangs")
        wait_until(lambda: count_started() >= BACKEND_PROGRAMS_MAX, "the programs hang")

        node.vipctl("check", "add", "app", "--exec", "passes", "--scope", "node", *once)
        wait_until(lambda: node.vipctl("check", "list")[0]["nodes"]["a"] != "unknown", "the node's check has run")
        assert node.vipctl("check", "list")[0]["nodes"]["a"] == "passes"

        def have_all_passed():
            return all(backend["state"] == "up" for backend in node.vipctl("service", "show", f"s{N_SERVICES}")["backends"])

        add_service(N_SERVICES, "passes")
        wait_until(have_all_passed, "the backends of another service are checked")
        assert count_started() <= BACKEND_PROGRAMS_MAX + N_SERVICES

        for number in range(3):
            node.vipctl("service", "del", f"s{number}")
        last = f"s{N_SERVICES - 1}"
        wait_until(lambda: started.read_text().split().count(last) == N_BACKENDS, "the waiting runs start")
        assert node.terminate() == 0
