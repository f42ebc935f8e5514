"""Runs the real kubeadm on a node."""

import pathlib

import pytest

from cluster import run

PREFIX = pathlib.Path("/var/cache/vipd-tests/kubernetes")

needs_kubernetes = pytest.mark.skipif(
    not (PREFIX / "complete").exists(), reason="conda-forge's kubernetes-server is missing: tests/install kubernetes"
)


def run_kubeadm_phase(node, *phase):
    """Writes certificates into the node's folder `pki`. With an explicit version, kubeadm does not look up the latest release."""
    version = run(PREFIX / "bin/kubeadm", "version", "-o", "short").stdout.strip().split("-")[0].split("+")[0]
    node.exec(PREFIX / "bin/kubeadm", "init", "phase", *phase, "--cert-dir", node.folder / "pki", "--kubernetes-version", version)
