/* Tests when a node that has started probes its VIPs, waits for absent members, and is confirmed (rule N8).
 */

#include <assert.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/holder/roll_call.h"

#define VIP 0
#define NODE_B 1
#define NODE_C 2
#define STEP_MS 10

static const uint8_t STRANGER[MAC_SIZE] = {0x52, 0x54, 0, 1, 2, 3};

/* A node with a network on which the test decides who acks and who answers probes. */
struct site
{
    struct bed *bed;
    bool has_acks;           /* Node b acks, and is returning itself. */
    const uint8_t *answerer; /* the MAC address that answers probes, or NULL */
    unsigned n_probes, n_removals, n_hooks;
    unsigned n_frames;
    const struct addr *echoed; /* the VIP whose echo request has had no reply yet, or NULL */
    uint64_t added;            /* the VIPs, by slot, whose addresses were requested */
    uint64_t probed_others;    /* the other VIPs, by slot, whose probes await their end */
    bool is_probing, is_added;
};

/* Node a owns a VIP that it has held before its start. */
static struct site *open_site(int n_nodes, void **state)
{
    struct site *site = calloc(1, sizeof *site);

    site->bed = bed_open(n_nodes);
    site->has_acks = n_nodes > 2;
    bed_move(site->bed, bed_vip(site->bed, VIP), 0);
    site->bed->table->vips[VIP].settings.no_probe = false;
    if (n_nodes == 2) {
        site->bed->table->voters = 1;
    }
    *state = site;
    return site;
}

static int close_site(void **state)
{
    struct site *site = *state;

    bed_close(site->bed);
    free(site);
    return 0;
}

static void record_actions(struct site *site)
{
    site->n_probes += bed_count(site->bed, ACT_PROBE);
    site->n_hooks += bed_count(site->bed, ACT_HOOK);
    site->n_removals += bed_count(site->bed, ACT_ADDR_DEL);
    FOR_FIRST(action, site->bed->actions->list, site->bed->actions->n) {
        if (action->type == ACT_ADDR_ADD) {
            site->added |= 1ull << action->vip;
        }
        site->n_frames += action->type == ACT_BEACON;
        if (action->type == ACT_ECHO) {
            site->echoed = &site->bed->table->vips[action->vip].address.addr;
        }
        if (action->type != ACT_PROBE) {
            continue;
        }
        site->n_frames += PROBES_N;
        site->is_probing |= action->probe.vip == VIP;
        site->probed_others |= action->probe.vip == VIP ? 0 : 1ull << action->probe.vip;
    }
    site->is_added |= bed_find(site->bed, ACT_ADDR_ADD) != NULL;
}

static void step(struct site *site, struct event event)
{
    bed_step(site->bed, event);
    record_actions(site);
}

static void start(struct site *site, bool adopts)
{
    struct report report = bed_report(0, true);
    struct event caught_up = {.type = EV_DISK, .disk.caught_up = true};

    caught_up.disk.earlier = &site->bed->table->vips[VIP].address.addr;
    caught_up.disk.n_earlier = adopts ? 1 : 0;
    step(site, (struct event){.type = EV_LINKS, .report = &report});
    step(site, caught_up);
}

static const uint8_t *get_member_mac(const struct site *site, int node)
{
    const uint8_t *mac = site->bed->table->nodes[node].links[0].mac;

    assert(mac != NULL);
    return mac;
}

static void end_probe_of(struct site *site, int slot)
{
    const struct vip *vip = &site->bed->table->vips[slot];
    struct event event = {.type = EV_PROBE, .probe = {.vip = (uint16_t)slot, .moved = vip->moved}};

    if (site->answerer != NULL) {
        event = (struct event){.type = EV_FOREIGN, .foreign.addr = vip->address.addr};
        memcpy(event.foreign.mac, site->answerer, MAC_SIZE);
    }
    step(site, event);
}

static void end_probe(struct site *site)
{
    site->is_probing = false;
    end_probe_of(site, VIP);
}

static void run_for(struct site *site, unsigned duration_ms)
{
    for (unsigned ms = 0; ms < duration_ms; ms += STEP_MS) {
        site->bed->now += STEP_MS * MS;
        if (site->is_probing) {
            end_probe(site);
        }
        uint64_t others = site->probed_others;
        site->probed_others = 0;
        FOR_BITS(slot, others) {
            end_probe_of(site, slot);
        }
        step(site, (struct event){.type = EV_TIMER});
        if (site->echoed != NULL && site->answerer != NULL) {
            step(site, (struct event){.type = EV_ECHO, .echo = *site->echoed});
        }
        site->echoed = NULL;
        if (site->has_acks) {
            struct answer answer = bed_answer_of(site->bed, NODE_B);
            answer.is_returning = true;
            step(site, (struct event){.type = EV_ANSWER, .answer = &answer});
        }
    }
}

static void hear(struct site *site, int node, bool is_returning)
{
    struct heartbeat beat = bed_beat(site->bed, node);

    beat.is_returning = is_returning;
    step(site, (struct event){.type = EV_HEARTBEAT, .heartbeat = &beat});
}

static bool is_fence_open(const struct site *site)
{
    return agent_is_fence_open(site->bed->core, site->bed->now);
}

static void test_a_confirmed_member_spares_the_probe(void **state)
{
    struct site *site = open_site(3, state);

    start(site, false);
    hear(site, NODE_B, false);
    run_for(site, 100);
    assert_true(site->is_added);
    assert_int_equal(site->n_probes, 0);
}

static void test_all_members_spare_the_probe_unless_one_was_removed(void **state)
{
    struct site *site = open_site(3, state);

    start(site, false);
    hear(site, NODE_C, true);
    run_for(site, 100);
    assert_true(site->is_added);
    assert_int_equal(site->n_probes, 0);
    close_site(state);

    site = open_site(3, state);
    site->bed->table->next_id++;
    start(site, false);
    hear(site, NODE_C, true);
    run_for(site, 100);
    assert_true(site->is_added);
    assert_int_equal(site->n_probes, 1);
}

static void test_a_rival_must_be_silent_for_two_probes(void **state)
{
    struct site *site = open_site(3, state);

    site->answerer = STRANGER;
    start(site, false);
    run_for(site, 100);
    assert_true(site->bed->core->agent.tenures[VIP].conflict.found.is_rival);
    site->answerer = NULL;
    run_for(site, 9000);
    assert_int_equal(site->n_probes, 2);
    assert_false(site->is_added);
    run_for(site, 3000);
    assert_true(site->is_added);
}

static void test_a_rival_that_joins_the_branch_frees_the_vip_at_once(void **state)
{
    struct site *site = open_site(4, state);

    site->bed->table->voters = 7;
    site->answerer = get_member_mac(site, NODE_C);
    start(site, false);
    run_for(site, 100);
    assert_false(site->is_added);
    site->answerer = NULL;
    hear(site, NODE_C, true);
    run_for(site, 100);
    assert_true(site->is_added);
}

static void test_a_vip_without_a_probe_waits_for_the_absent_member(void **state)
{
    struct site *site = open_site(3, state);

    site->bed->table->vips[VIP].settings.no_probe = true;
    start(site, false);
    run_for(site, 1900);
    assert_false(site->is_added);
    assert_true(site->bed->core->beat.told.awaits_members);
    run_for(site, 200);
    assert_true(site->is_added);
    assert_int_equal(site->n_probes, 0);
}

static void test_a_vip_without_a_probe_delays_no_other_vip(void **state)
{
    struct site *site = open_site(3, state);

    bed_move(site->bed, bed_vip(site->bed, VIP + 1), NODE_B);
    start(site, false);
    run_for(site, 100);
    assert_true(site->bed->core->roll_call.is_waiting);
    assert_true(site->is_added);
}

static void test_no_hook_runs_for_a_vip_that_a_rival_serves(void **state)
{
    struct site *site = open_site(3, state);
    const struct hook hooks[HOOK_POINTS_N] = {
        [HOOK_BEFORE_TAKE] = {.program = "promote", .timeout_ms = 1000}};

    table_set_vip_hooks(site->bed->table, VIP, hooks);
    site->answerer = STRANGER;
    start(site, false);
    run_for(site, 6000);
    assert_int_equal(site->n_hooks, 0);
    site->answerer = NULL;
    run_for(site, 15000);
    assert_true(site->n_hooks > 0 && site->is_added);
}

static void test_an_adopted_address_stays_behind_the_closed_fence_until_its_probe(void **state)
{
    struct site *site = open_site(2, state);

    start(site, true);
    for (int i = 0; i < 20 && !site->is_probing; i++) {
        run_for(site, STEP_MS);
    }
    assert_int_equal(site->n_probes, 1);
    assert_false(is_fence_open(site));
    run_for(site, 20);
    assert_true(is_fence_open(site));
    assert_int_equal(site->n_removals, 0);
}

static void test_a_valid_lease_of_the_previous_process_spares_the_wait(void **state)
{
    struct site *site = open_site(2, state);

    site->bed->table->vips[VIP].settings.no_probe = true;
    roll_call_inherit_lease(site->bed->core, site->bed->now + 1);
    start(site, true);
    run_for(site, 20);
    assert_true(is_fence_open(site));
    close_site(state);

    site = open_site(2, state);
    site->bed->table->vips[VIP].settings.no_probe = true;
    roll_call_inherit_lease(site->bed->core, site->bed->now);
    start(site, true);
    run_for(site, 200);
    assert_false(is_fence_open(site));
    run_for(site, 200);
    assert_true(is_fence_open(site));
    assert_int_equal(site->n_removals, 0);
}

static void test_a_returning_node_passes_its_lease_to_its_next_process(void **state)
{
    struct site *site = open_site(3, state);

    start(site, false);
    run_for(site, 100);
    assert_int_equal(roll_call_get_inheritable_lease(site->bed->core), 0);
    bed_kernel(site->bed, VIP, true);
    assert_true(roll_call_get_inheritable_lease(site->bed->core) > site->bed->now);

    hear(site, NODE_C, true);
    assert_int_equal(roll_call_get_inheritable_lease(site->bed->core), 0);
}

static void test_serving_unopposed_confirms_until_the_lease_is_lost(void **state)
{
    struct site *site = open_site(3, state);

    start(site, false);
    run_for(site, 100);
    bed_kernel(site->bed, VIP, true);
    run_for(site, 9000);
    assert_true(roll_call_must_probe(site->bed->core));
    run_for(site, 2000);
    assert_false(roll_call_must_probe(site->bed->core));

    site->has_acks = false;
    run_for(site, 1000);
    assert_false(roll_call_must_probe(site->bed->core));
    assert_true(site->bed->core->beat.told.is_returning);
    run_for(site, 1000);
    assert_true(roll_call_must_probe(site->bed->core));
}

static void test_a_takeover_probes_and_only_force_overrules_a_member(void **state)
{
    static const struct
    {
        bool is_forced, is_member, is_added;
    } ROWS[] = {{false, false, false}, {false, true, false}, {true, false, false}, {true, true, true}};

    FOR_ALL(row, ROWS) {
        if (*state != NULL) {
            close_site(state);
        }
        struct site *site = open_site(2, state);
        site->answerer = row->is_member ? get_member_mac(site, NODE_B) : STRANGER;
        step(site, (struct event){.type = EV_EPOCH,
                                  .epoch = {.news = EPOCH_OWN_TAKEOVER, .is_forced = row->is_forced}});
        start(site, false);
        run_for(site, 200);
        site->answerer = NULL;
        step(site, (struct event){.type = EV_PROBE, .probe.moved = site->bed->table->vips[VIP].moved});
        assert_int_equal(site->is_added, row->is_added);
    }
}

static void test_a_rival_that_has_lost_is_probed_again_at_once(void **state)
{
    struct site *site = open_site(3, state);

    site->answerer = STRANGER;
    start(site, false);
    run_for(site, 100);
    site->answerer = NULL;
    step(site, (struct event){.type = EV_EPOCH, .epoch.news = EPOCH_RIVAL_REFUSED});
    run_for(site, 1000);
    assert_true(site->is_added);
}

static void test_a_rival_that_loses_during_a_probe_needs_no_second_one(void **state)
{
    struct site *site = open_site(3, state);

    site->answerer = STRANGER;
    start(site, false);
    run_for(site, 100);
    site->answerer = NULL;
    for (int i = 0; !site->is_probing; i++) {
        assert_true(i < 1000);
        run_for(site, STEP_MS);
    }
    step(site, (struct event){.type = EV_EPOCH, .epoch.news = EPOCH_RIVAL_REFUSED});
    run_for(site, 1000);
    assert_true(site->is_added);
}

static void test_a_stateless_vip_does_not_wait_long_for_a_silent_rival(void **state)
{
    struct site *site = open_site(3, state);

    site->bed->table->vips[VIP].settings.stateless = true;
    site->answerer = get_member_mac(site, NODE_C);
    start(site, false);
    run_for(site, 12000);
    assert_true(site->bed->core->agent.tenures[VIP].conflict.found.is_rival);
    assert_false(site->is_added);
    site->answerer = NULL;
    run_for(site, 2000);
    assert_true(site->is_added);
}

static void test_only_a_branch_that_starts_without_a_member_may_lack_members(void **state)
{
    struct site *site = open_site(3, state);

    start(site, false);
    run_for(site, 100);
    hear(site, NODE_B, false);
    assert_true(roll_call_may_lack_members(site->bed->core));
    hear(site, NODE_C, true);
    assert_false(roll_call_may_lack_members(site->bed->core));
    close_site(state);

    site = open_site(3, state);
    start(site, false);
    hear(site, NODE_B, false);
    run_for(site, 100);
    assert_false(roll_call_may_lack_members(site->bed->core));
}

static void hear_probe(struct site *site, const uint8_t mac[MAC_SIZE])
{
    struct event event = {.type = EV_FOREIGN,
                          .foreign = {.addr = site->bed->table->vips[VIP].address.addr, .probes = true}};

    memcpy(event.foreign.mac, mac, MAC_SIZE);
    if (core_heeds_probes(site->bed->core, VIP)) {
        step(site, event);
    }
}

static bool has_rival(const struct site *site)
{
    return site->bed->core->agent.tenures[VIP].conflict.found.is_rival;
}

static void test_a_probe_is_answered_while_the_kernel_adds_the_address(void **state)
{
    struct site *site = open_site(3, state);
    const struct addr *addr = &site->bed->table->vips[VIP].address.addr;

    start(site, false);
    run_for(site, 100);
    step(site, (struct event){.type = EV_KERNEL, .kernel = {.addr = *addr, .present = true, .late = true}});
    hear_probe(site, site->bed->table->nodes[NODE_B].links[0].mac);
    assert_int_equal(site->n_probes, 1); /* Node b is in this branch. */

    hear_probe(site, STRANGER);
    hear_probe(site, STRANGER);
    assert_int_equal(site->n_probes, 2);
    bed_kernel(site->bed, VIP, true);
    run_for(site, 100);
    assert_false(has_rival(site));
    assert_int_equal(site->n_removals, 0);
}

static void test_a_probe_during_the_hook_leaves_the_vip_to_the_rival(void **state)
{
    struct site *site = open_site(3, state);
    const struct hook hooks[HOOK_POINTS_N] = {
        [HOOK_BEFORE_TAKE] = {.program = "promote", .timeout_ms = 1000}};

    table_set_vip_hooks(site->bed->table, VIP, hooks);
    start(site, false);
    run_for(site, 100);
    assert_true(site->n_hooks > 0 && !site->is_added);
    hear_probe(site, site->bed->table->nodes[NODE_B].links[0].mac);
    assert_false(has_rival(site));

    hear_probe(site, STRANGER);
    run_for(site, 3000);
    assert_true(has_rival(site));
    assert_false(site->is_added);
}

static void hear_claim_of_c(struct site *site, int vip)
{
    struct event event = {.type = EV_FOREIGN, .foreign.addr = site->bed->table->vips[vip].address.addr};

    memcpy(event.foreign.mac, site->bed->table->nodes[NODE_C].links[0].mac, MAC_SIZE);
    step(site, event);
}

static void test_a_lost_probe_is_repeated_if_an_absent_member_has_another_vip(void **state)
{
    struct site *site = open_site(3, state);
    int other_vip = bed_vip(site->bed, VIP + 1);

    start(site, false);
    hear_claim_of_c(site, other_vip);
    run_for(site, 400);
    assert_int_equal(site->n_probes, 1);
    site->answerer = get_member_mac(site, NODE_C);
    run_for(site, 1000);
    assert_true(has_rival(site));
    assert_false(site->is_added);
}

/* Such a member may only be serving stateless VIPs without a quorum. */
static void test_an_absent_member_with_another_vip_delays_this_one_only_briefly(void **state)
{
    struct site *site = open_site(3, state);
    int other_vip = bed_vip(site->bed, VIP + 1);

    start(site, false);
    for (int i = 0; i < 32; i++) {
        hear_claim_of_c(site, other_vip);
        run_for(site, 100);
    }
    assert_true(site->is_added);
}

static void test_a_returning_node_gives_way_to_a_rival_that_its_probe_has_missed(void **state)
{
    struct site *site = open_site(3, state);

    start(site, false);
    run_for(site, 100);
    bed_kernel(site->bed, VIP, true);
    hear_claim_of_c(site, VIP);
    run_for(site, 100);
    assert_true(has_rival(site));
    assert_true(site->n_removals > 0);
}

#define STATELESS_VIPS 30
#define SWITCH_FRAMES 15 /* in one second */

static struct site *open_site_with_stateless_vips(void **state)
{
    struct site *site = open_site(3, state);

    for (int i = 1; i <= STATELESS_VIPS; i++) {
        int slot = bed_vip(site->bed, VIP + i);

        bed_move(site->bed, slot, 0);
        site->bed->table->vips[slot].settings.no_probe = false;
        site->bed->table->vips[slot].settings.stateless = true;
    }
    return site;
}

static void test_one_probe_frees_all_stateless_vips_of_a_link(void **state)
{
    struct site *site = open_site_with_stateless_vips(state);

    start(site, false);
    run_for(site, 100);
    assert_int_equal(__builtin_popcountll(site->added), 1 + STATELESS_VIPS);
    assert_int_equal(site->n_probes, 2);
}

/* The switch would otherwise drop the probes that keep this node from taking the exclusive VIP. */
static void test_the_probes_for_a_rival_keep_to_a_switchs_limit(void **state)
{
    struct site *site = open_site_with_stateless_vips(state);

    site->answerer = get_member_mac(site, NODE_C);
    start(site, false);
    for (int second = 0; second < 30; second++) {
        run_for(site, 1000);
        assert_in_range(site->n_frames, 0, SWITCH_FRAMES);
        site->n_frames = 0;
    }
    assert_int_equal(site->added, 0);
    site->answerer = NULL;
    run_for(site, 2000);
    assert_int_equal(__builtin_popcountll(site->added), STATELESS_VIPS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_one_probe_frees_all_stateless_vips_of_a_link, close_site),
        cmocka_unit_test_teardown(test_the_probes_for_a_rival_keep_to_a_switchs_limit, close_site),
        cmocka_unit_test_teardown(test_a_confirmed_member_spares_the_probe, close_site),
        cmocka_unit_test_teardown(test_a_lost_probe_is_repeated_if_an_absent_member_has_another_vip,
                                  close_site),
        cmocka_unit_test_teardown(test_an_absent_member_with_another_vip_delays_this_one_only_briefly,
                                  close_site),
        cmocka_unit_test_teardown(test_a_returning_node_gives_way_to_a_rival_that_its_probe_has_missed,
                                  close_site),
        cmocka_unit_test_teardown(test_all_members_spare_the_probe_unless_one_was_removed, close_site),
        cmocka_unit_test_teardown(test_a_rival_must_be_silent_for_two_probes, close_site),
        cmocka_unit_test_teardown(test_a_rival_that_joins_the_branch_frees_the_vip_at_once, close_site),
        cmocka_unit_test_teardown(test_a_vip_without_a_probe_waits_for_the_absent_member, close_site),
        cmocka_unit_test_teardown(test_a_vip_without_a_probe_delays_no_other_vip, close_site),
        cmocka_unit_test_teardown(test_no_hook_runs_for_a_vip_that_a_rival_serves, close_site),
        cmocka_unit_test_teardown(test_an_adopted_address_stays_behind_the_closed_fence_until_its_probe,
                                  close_site),
        cmocka_unit_test_teardown(test_a_valid_lease_of_the_previous_process_spares_the_wait, close_site),
        cmocka_unit_test_teardown(test_a_returning_node_passes_its_lease_to_its_next_process, close_site),
        cmocka_unit_test_teardown(test_serving_unopposed_confirms_until_the_lease_is_lost, close_site),
        cmocka_unit_test_teardown(test_a_takeover_probes_and_only_force_overrules_a_member, close_site),
        cmocka_unit_test_teardown(test_a_rival_that_has_lost_is_probed_again_at_once, close_site),
        cmocka_unit_test_teardown(test_a_rival_that_loses_during_a_probe_needs_no_second_one, close_site),
        cmocka_unit_test_teardown(test_a_stateless_vip_does_not_wait_long_for_a_silent_rival, close_site),
        cmocka_unit_test_teardown(test_only_a_branch_that_starts_without_a_member_may_lack_members,
                                  close_site),
        cmocka_unit_test_teardown(test_a_probe_is_answered_while_the_kernel_adds_the_address, close_site),
        cmocka_unit_test_teardown(test_a_probe_during_the_hook_leaves_the_vip_to_the_rival, close_site),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
