"""The quickstart: it ends well, it cleans up when it is interrupted, and what --keep leaves --clean removes."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

import pytest

from cluster import BIN, PATIENCE_S, run
from tour import EXAMPLES, Tour, namespaces

NOBODY = 65534
AS_USER = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "env", "--chdir=/"]


def test_the_tour(say):
    with Tour("quickstart", build=True) as tour:
        assert tour.end() == 0, tour.text
    for words in ("took over the VIP web", "The outage lasted", "node drained", "node failed", "port 8080/tcp of VIP web fails", "has been removed"):
        assert words in tour.text, tour.text
    tour.assert_gone()
    say("; ".join(f"{ms} ms" for ms in tour.figures(r"outage lasted (\d+) ms")))


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_tour_cleans_up(number):
    with Tour("quickstart") as tour:
        tour.read_until("Add virtual IP addresses")
        assert len(namespaces(tour.tag)) == 5
        tour.signal(number)
        assert tour.ended_by(number), tour.text
        tour.assert_gone()


def test_a_tour_whose_reader_goes_away_cleans_up():
    with Tour("quickstart") as tour:
        tour.read_until("Add virtual IP addresses")
        tour.process.stdout.close()
        assert tour.process.wait(PATIENCE_S) == 128 + signal.SIGPIPE
        tour.assert_gone()


def test_a_kept_cluster_stays_and_is_removed():
    with Tour("quickstart", "--keep") as tour:
        tour.read_until("The cluster is still running")
        assert tour.end() == 0, tour.text
        enter = re.search(r"enter a node: +sudo (ip netns exec \S+ bash) --rcfile (\S+)", tour.text)
        shown = subprocess.run([*enter[1].split(), "-c", f". {enter[2]}\nvipctl vip list"], capture_output=True, text=True)
        assert "web" in shown.stdout, shown
        tour.clean()
        tour.assert_gone()


def test_a_killed_tour_is_cleaned_up():
    with Tour("quickstart") as tour:
        tour.read_until("Add virtual IP addresses")
        assert len(namespaces(tour.tag)) == 5 and tour.processes()
        tour.kill_hard()
        tour.assert_gone()


def test_clean_leaves_a_running_tour_alone():
    with Tour("quickstart") as tour:
        tour.read_until("Add virtual IP addresses")
        assert "removed 0" in tour.clean().stdout
        assert tour.end() == 0, tour.text


@pytest.fixture
def checkout():
    """A user's checkout with the quickstart. Its installation does nothing, and its cmake copies the programs under test."""
    with tempfile.TemporaryDirectory() as name:
        top = pathlib.Path(name)
        shutil.copytree(EXAMPLES, top / "cluster-examples")
        for folder in ("tests", "programs"):
            (top / folder).mkdir()
        for program in ("vipd", "vipctl", "vipd-web", "vipd-notify", "vipd-https", "vipd-units"):
            shutil.copy(BIN / program, top / "programs")
        (top / "CMakeLists.txt").touch()
        for script, text in {"install": f"id -u >>{top}/installers", "cmake": "cp -rT programs build/release"}.items():
            (top / "tests" / script).write_text(f"#!/bin/sh\n{text}\n")
            (top / "tests" / script).chmod(0o755)
        run("chown", "-R", f"{NOBODY}:{NOBODY}", top)
        yield top


def start_in(checkout, *args, **more):
    return Tour("quickstart", *args, build=True, examples=checkout / "cluster-examples", PATH=f"{checkout}/tests:/usr/bin:/bin", **more)


def test_a_user_runs_enters_and_removes_it_without_root(checkout):
    if run(*AS_USER, "unshare", "--map-root-user", "--net", "--mount", "true", check=False).returncode != 0:
        pytest.skip("this kernel has no user namespaces for ordinary users")
    with start_in(checkout, "--keep", before=AS_USER) as tour:
        assert tour.end() == 0, tour.text
        try:
            enter, shell = re.search(r"enter a node: +(.+) --rcfile (\S+)", tour.text).groups()
            run(*AS_USER, *enter.split(), "-c", f". {shell}\nvipctl vip show web && ping -c 1 -w 30 10.0.0.4")
        finally:
            tour.clean(before=AS_USER)
        tour.assert_gone()
    assert (checkout / "installers").read_text().split() == [str(NOBODY)], "sudo works only outside the user namespace"


def test_without_namespaces_it_refuses_before_it_installs_or_builds(checkout):
    """Root lacks the capabilities for a network namespace and for being root in a user namespace."""
    with start_in(checkout, before=["setpriv", "--bounding-set=-sys_admin,-setfcap"]) as tour:
        assert tour.end() == 1 and "--privileged" in tour.text, tour.text
    assert not {"installers", "build"} & set(os.listdir(checkout))


def test_after_sudo_the_build_belongs_to_the_user(checkout):
    with start_in(checkout, SUDO_UID=NOBODY) as tour:
        tour.read_until("Start vipd on each node")
    assert {path.stat().st_uid for path in [checkout / "build", *checkout.glob("build/**/*")]} == {NOBODY}
