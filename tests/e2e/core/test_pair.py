"""Tests that a cluster of two nodes fails over. cluster/test_pairs.py has the other arbiters and faults."""

from cluster import CALM, wait_until
from pairs import Pair


def test_a_pair_with_an_arbiter_survives_a_power_loss():
    with Pair("shared-folder", profile=CALM) as pair:
        vip = pair.form().vip4(0)
        pair.add_vip(vip)
        wait_until(lambda: pair["a"].vipctl("status")["survives"] is True, "either node may fail")
        with pair.witness(vip) as witness:
            owner = pair.wait_served(witness, vip)
            pair.power_off(owner)
            assert pair.wait_served(witness, vip) is pair.other(owner)
            pair.power_on(owner)
            pair.wait_paired()
            witness.assert_single()
