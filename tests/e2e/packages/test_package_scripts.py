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
        for name, action, state in (("prerm", "upgrade", "active"), ("prerm", "remove", "inactive"), ("preinst", "install", "inactive")):
            script = (TOP / f"src/packages/debian/vipd.{name}").read_text().replace("@CHECK_FORMAT@", "")
            host.systemctl("start", "vipd-units.socket")
            host.run("sh", "-c", script, name, action)
            assert host.systemctl("show", "-P", "ActiveState", "vipd-units.socket") == state, (name, action)
