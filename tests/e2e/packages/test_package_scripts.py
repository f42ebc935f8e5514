"""Runs the Debian package's scripts on a host with systemd, without the parts that debhelper adds."""

import pytest

from cluster import CALM, TOP
from systemd_hosts import systemd_hosts


@pytest.mark.limit(300)
def test_socket_of_vipd_units_does_not_outlast_the_package():
    with systemd_hosts(["a"], CALM) as (_, hosts):
        host = hosts["a"]
        host.power_on()
        host.wait_booted()
        host.systemctl("stop", "vipd")
        # The real program would consult the policy-rc.d of this machine, whose /usr the host shares.
        host.write("/opt/vipd/bin/deb-systemd-invoke", '#!/bin/sh\nexec systemctl "$@"\n', mode=0o755)
        script = (TOP / "src/packages/debian/vipd.prerm").read_text()
        for action, state in (("upgrade", "active"), ("remove", "inactive")):
            host.systemctl("start", "vipd-units.socket")
            host.run("sh", "-c", script, "prerm", action)
            assert host.systemctl("show", "-P", "ActiveState", "vipd-units.socket") == state, action
