/*
 * Tests that the core rests while the kernel is slow (agent.c). The daemon then drops requests for addresses
 * without a result. It runs at real-time priority, so a core that asks for step after step starves its host.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"

#define NODE_A 0
#define NODE_B 1
#define TICK_MS 10
#define TICKS_MAX 2000
#define TICKS_PER_SECOND 100
#define STEPS_AT_ONCE_MAX 10
#define STEP_COST_MS 1
#define MANY_VIPS (2 * ADDR_BATCH + 1)

struct slow_kernel
{
    struct bed *bed;
    bool has_acks;  /* Node b acks the heartbeats of a. */
    bool is_slow;   /* Requests for addresses get no result. */
    int n_requests; /* for addresses */
};

static void add_stateless_vips(struct bed *bed, int n_vips, int owner)
{
    for (int i = 0; i < n_vips; i++) {
        struct vip_spec spec = {.settings = {.enabled = true, .pinned = SLOT_NONE, .no_probe = true}};
        struct command command = {.type = COMMAND_VIP_ADD, .vip_add = {.n_vips = 1, .vips = &spec}};

        TEXT_PRINT(spec.name, "v%d", i);
        spec.address.addr = (struct addr){.family = 4, .bytes = {10, 1, (uint8_t)(i / 256), (uint8_t)i}};
        spec.address.len = 32;
        TEXT_COPY(spec.settings.dev, "eth0");
        bed_commit(bed, &command);
        bed->table->vips[i].settings.stateless = true;
        bed_move(bed, i, owner);
        bed->table->vips[i].settings.pinned = SLOT_NONE;
    }
    bed_applied(bed);
}

static void execute_additions(struct slow_kernel *kernel)
{
    struct bed *bed = kernel->bed;
    int vips[ACTIONS_MAX];
    int n_vips = 0;

    FOR_FIRST(action, bed->actions->list, bed->actions->n) {
        if (action->type == ACT_ADDR_ADD) {
            vips[n_vips++] = action->vip;
        }
    }
    kernel->n_requests += n_vips;
    for (int i = 0; i < n_vips && !kernel->is_slow; i++) {
        const struct addr *addr = &bed->table->vips[vips[i]].address.addr;
        bed_step(bed, (struct event){.type = EV_KERNEL,
                                     .kernel = {.addr = *addr, .present = true, .more = i + 1 < n_vips}});
    }
}

/* Steps the core for as long as the daemon's loop would not sleep. */
static void run_until_rest(struct slow_kernel *kernel)
{
    struct bed *bed = kernel->bed;

    execute_additions(kernel);
    for (int i = 0; bed->actions->more || bed->actions->latest <= bed->now; i++) {
        assert_in_range(i, 0, STEPS_AT_ONCE_MAX);
        bed->now += STEP_COST_MS * MS;
        bed_step(bed, (struct event){.type = EV_CONTINUE});
        execute_additions(kernel);
    }
}

static void tick(struct slow_kernel *kernel)
{
    kernel->bed->now += TICK_MS * MS;
    bed_step(kernel->bed, (struct event){.type = EV_TIMER});
    run_until_rest(kernel);
    if (kernel->has_acks) {
        bed_acked(kernel->bed, NODE_B);
        run_until_rest(kernel);
    }
}

/* Node a wants `n_vips` addresses. It must rest while it gets no results, and add all of them afterwards. */
static void take_vips_with_slow_kernel(struct bed *bed, int n_vips, int owner, bool is_leased)
{
    struct slow_kernel kernel = {.bed = bed, .has_acks = is_leased, .is_slow = true};
    struct report report = bed_report(NODE_A, true);

    add_stateless_vips(bed, n_vips, owner);
    for (int i = 0; kernel.n_requests == 0; i++) {
        assert_true(i < TICKS_MAX);
        tick(&kernel);
    }
    assert_int_equal(core_is_leased(bed->core, bed->now), is_leased);
    assert_int_equal(core_holds_any_by_link(bed->core), owner != NODE_A);
    for (int i = 0; i < TICKS_PER_SECOND; i++) {
        tick(&kernel);
    }

    kernel.is_slow = false;
    bed_step(bed, (struct event){.type = EV_LINKS, .report = &report});
    run_until_rest(&kernel);
    for (int i = 0; bed->core->agent.n_present < (uint32_t)n_vips; i++) {
        assert_true(i < TICKS_MAX);
        tick(&kernel);
    }
}

static void test_a_leased_owner_rests(void **state)
{
    take_vips_with_slow_kernel(*state, MANY_VIPS, NODE_A, true);
}

static void test_a_node_without_a_lease_rests(void **state)
{
    take_vips_with_slow_kernel(*state, MANY_VIPS, NODE_B, false);
}

/* The owner sends no heartbeats, so the link gives its VIPs to a, whose own lease continues. */
static void test_a_leased_node_rests_while_it_takes_two_vips_by_the_link(void **state)
{
    take_vips_with_slow_kernel(*state, 2, NODE_B, true);
}

static void test_a_leased_node_rests_while_it_takes_many_vips_by_the_link(void **state)
{
    take_vips_with_slow_kernel(*state, MANY_VIPS, NODE_B, true);
}

static int set_up_core(void **state)
{
    struct bed *bed = bed_open_up(3);

    *state = bed;
    return 0;
}

static int tear_down_core(void **state)
{
    bed_close(*state);
    return 0;
}

#define CORE_TEST(test) cmocka_unit_test_setup_teardown(test, set_up_core, tear_down_core)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CORE_TEST(test_a_leased_owner_rests),
        CORE_TEST(test_a_node_without_a_lease_rests),
        CORE_TEST(test_a_leased_node_rests_while_it_takes_two_vips_by_the_link),
        CORE_TEST(test_a_leased_node_rests_while_it_takes_many_vips_by_the_link),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
