"""One lab serves the tests of a file. Each test finds the chart installed, and the application `web` on all three nodes."""

import contextlib

import pytest

import pods
from waits import eventually


@pytest.fixture(scope="module")
def the_lab():
    obstacle = pods.find_obstacle()
    if obstacle:
        pytest.skip(obstacle)
    with contextlib.closing(pods.Lab()) as lab:
        lab.helm_upgrade()
        if lab.get("deployments", "web-a") is None:
            lab.deploy("web", "abc")
        yield lab


def restore(lab):
    if not (lab.folder / "api.pid").exists():
        lab.power_on("api")
    for node in set("abc") - set(lab.nodes):
        lab.power_on(node)
    for service in lab.list("services", None, "fieldSelector=metadata.name!=kubernetes"):
        lab.delete("services", service["metadata"]["name"], service["metadata"]["namespace"])
    for deployment in lab.list("deployments"):
        if not deployment["metadata"]["name"].startswith("web-"):
            lab.delete("deployments", deployment["metadata"]["name"])
    if lab.values.keys() != {"image", "pools"} or lab.values["pools"] != pods.POOLS or "repository" in lab.values["image"]:
        lab.helm_upgrade(wait=False)
    lab.wait_rolled_out()
    lab.wait_members("abc")
    eventually(lambda: lab.vipctl("vip", "list"), [], "no VIP", every=0.3)
    for node in "abc":
        eventually(lambda: lab.get("deployments", f"web-{node}")["status"].get("readyReplicas"), 1, "web is ready", every=0.3,
                   timeout=pods.SLOW_S)


@pytest.fixture
def lab(the_lab):
    restore(the_lab)
    yield the_lab
    print(the_lab.read_logs())  # pytest shows this for a test that has failed.
