/* Tests how failing ports rank nodes and move VIPs (plan_ports.c). */

#include "plan_bed.h"
#include "table/vip/port_moves.h"
#include "table/vip/readiness.h"

enum
{
    NODE_A, /* This node owns the VIP at first. */
    NODE_B,
    NODE_C,
};

/* Sets of nodes. */
enum
{
    A = 1 << NODE_A,
    B = 1 << NODE_B,
    C = 1 << NODE_C,
    ALL = A | B | C,
};

/* A VIP with the ports 80 and 443, and what happens to it. */
struct situation
{
    uint64_t fails_80, fails_443; /* The table knows of these failures. */
    uint64_t hides_fault;         /* On these nodes, port 80 fails once the VIP has arrived. */
    bool clients_try;
    uint64_t dead, drained, prefers, pinned;
    uint64_t fails_first_check, fails_second_check, stopped;
    bool is_exclusive, is_forced, is_paused, is_router, resets_connections, has_partner;
};

static struct stopped_servers stopped[NODES_MAX];

static void commit(struct command command)
{
    struct outcome outcome;

    table_apply(&table, table.applied + 1, &command, &outcome);
    assert_int_equal(outcome.code, OUTCOME_DONE);
}

static void report(int node, struct port_update update)
{
    update.moved = table.vips[update.vip].moved;
    commit(
        (struct command){.type = COMMAND_PORTS, .ports = {(int8_t)node, table.nodes[node].id, 1, &update}});
}

static void report_port(const struct situation *situation, uint16_t number, uint64_t failing)
{
    FOR_BITS(node, ALL) {
        report(node, (struct port_update){
                         .number = number,
                         .sign = has_bit(failing, node) ? PORT_SIGN_NO_SOCKET : PORT_SIGN_NONE,
                         .facts = situation->is_router ? PORT_FACT_NAT_ROUTER : 0,
                         .impact = situation->clients_try ? PORT_IMPACT_CLIENTS_TRY : PORT_IMPACT_NONE,
                     });
    }
}

static void add_checks(const struct situation *situation)
{
    const uint64_t failing[] = {situation->fails_first_check, situation->fails_second_check};

    for (size_t i = 0; i < countof(failing); i++) {
        table.checks[i] = (struct check){
            .spec = check_spec_default(), .changed = 1, .passing = ALL & ~failing[i], .failing = failing[i]};
        table.checks[i].spec.name[0] = (char)('x' + i);
    }
    table.checks_index = 1;
    FOR_FIRST(vip, table.vips, table.vips_end) {
        vip->settings.checks = 3;
    }
    table_index(&table);
    FOR_BITS(node, ALL) {
        stopped[node] = (struct stopped_servers){.checks = has_bit(situation->stopped, node), .index = 1000};
    }
    input.stopped = stopped;
}

static void give_orders(const struct situation *situation)
{
    FOR_BITS(node, situation->drained) {
        commit((struct command){.type = COMMAND_DRAIN,
                                .is_forced = situation->is_forced,
                                .drain = {(int8_t)node, table.nodes[node].id, true}});
    }
    FOR_BITS(node, situation->pinned) {
        commit((struct command){
            .type = COMMAND_VIP_SET,
            .is_forced = situation->is_forced,
            .vip_set = {.name = "v0", .set = VIP_SET_PINNED, .spec.settings.pinned = (int8_t)node}});
    }
    FOR_BITS(node, situation->prefers) {
        table.vips[0].settings.prefers[table.vips[0].settings.n_prefers++] =
            (struct prefer){(int8_t)node, 100};
    }
}

static void arrange(const struct situation *situation)
{
    cluster(3);
    table.format = FORMAT_LAST;
    table.applied = 1000;
    table.settings.failback_ms = 1;
    table.settings.drain_timeout_ms = situation->resets_connections ? 0 : 30000;
    input.rebalance = false;
    input.excluded = situation->dead;
    vip_at(NODE_A)->settings.stateless = !situation->is_exclusive;
    table.vips[0].pause_end_ms = situation->is_paused;
    if (situation->has_partner) {
        vip_at(NODE_A)->settings.stateless = !situation->is_exclusive;
        group("front", 2, 0, 1);
    }
    add_checks(situation);
    report_port(situation, 80, situation->fails_80);
    report_port(situation, 443, situation->fails_443);
    give_orders(situation);
}

/* Plans until nothing moves, and returns the VIP's owners in their order, such as "aba". */
static const char *follow_vip(const struct situation *situation, char ret[8])
{
    size_t n_owners = 0;

    ret[n_owners++] = 'a';
    for (uint32_t n_moves = plan(); n_moves > 0 && n_owners < 7; n_moves = plan()) {
        commit((struct command){.type = COMMAND_MOVE, .move = {n_moves, moves}});
        int owner = (int)table.vips[0].owner;

        ret[n_owners++] = (char)('a' + owner);
        assert_int_equal(table.vips[table.vips_end - 1].owner, owner);
        if (has_bit(situation->hides_fault | situation->fails_80, owner)) {
            report(owner, (struct port_update){
                              .number = 80,
                              .sign = PORT_SIGN_PROBE_UNANSWERED,
                              .impact = situation->clients_try ? PORT_IMPACT_CLIENTS_TRY : PORT_IMPACT_NONE,
                              .fails_since_arrival = true,
                          });
        }
    }
    ret[n_owners] = '\0';
    return ret;
}

/* clang-format off */
static const struct
{
    const char *name;
    const char *owners;
    struct situation situation;
} ROWS[] = {
    {"a failover takes the first node", "ab", {.dead = A}},
    {"a failover avoids a failing port", "ac", {.dead = A, .fails_80 = B}},
    {"so does that of an exclusive VIP", "ac", {.dead = A, .fails_80 = B, .is_exclusive = true}},
    {"so does that of a group", "ac", {.dead = A, .fails_80 = B, .has_partner = true}},
    {"ports count before a preference", "ac", {.dead = A, .fails_80 = B, .prefers = B}},
    {"a failing port excludes no node", "ac", {.dead = A, .fails_80 = B | C, .fails_443 = B}},
    {"checks count before ports", "ab", {.fails_first_check = A | C, .fails_80 = B, .clients_try = true}},
    {"a last resort avoids a failing port", "ac", {.dead = A, .fails_first_check = ALL, .fails_80 = B}},

    {"a check that fails everywhere leaves the others in force", "ac", {.fails_first_check = ALL, .fails_second_check = A | B}},
    {"and a group together", "ac", {.fails_first_check = ALL, .fails_second_check = A | B, .has_partner = true}},
    {"and the ports in force", "ac", {.fails_first_check = ALL, .fails_80 = A | B, .clients_try = true}},
    {"it moves nothing by itself", "a", {.fails_first_check = ALL, .fails_80 = A}},
    {"an exclusive VIP has no last resort", "a", {.fails_first_check = ALL, .fails_second_check = A, .is_exclusive = true}},

    {"a check's early move avoids a failing port", "ac", {.stopped = A, .fails_80 = B}},
    {"or is not made", "a", {.stopped = A, .fails_80 = B | C}},

    {"a stateless VIP leaves a port that clients try", "ac", {.fails_80 = A | B, .clients_try = true}},
    {"with its group", "ab", {.fails_80 = A, .clients_try = true, .has_partner = true}},
    {"and despite its pin or preference", "ab", {.fails_80 = A, .clients_try = true, .pinned = A, .prefers = A}},
    {"it tries each node once", "abc", {.fails_80 = A, .hides_fault = B | C, .clients_try = true}},
    {"it stays without clients", "a", {.fails_80 = A}},
    {"it stays if no node fails fewer", "a", {.fails_80 = A, .fails_443 = B | C, .clients_try = true}},
    {"it does not go to a drained node", "a", {.fails_80 = A, .drained = B | C, .clients_try = true}},
    {"an exclusive VIP stays", "a", {.fails_80 = A, .clients_try = true, .is_exclusive = true}},
    {"so does a paused one", "a", {.fails_80 = A, .clients_try = true, .is_paused = true}},
    {"and one that would lose connections", "a", {.fails_80 = A, .clients_try = true, .resets_connections = true}},
    {"and a NAT router's gateway", "a", {.fails_80 = A, .clients_try = true, .is_router = true}},
    {"a stateless VIP goes on after a failover", "abc", {.dead = A, .hides_fault = B, .clients_try = true}},
    {"an exclusive one does not", "ab", {.dead = A, .hides_fault = B, .clients_try = true, .is_exclusive = true}},

    {"failback waits for the port", "a", {.prefers = B, .fails_80 = B}},
    {"unless that fails now too", "ab", {.prefers = B, .fails_443 = ALL}},
    {"a failback that fails goes on", "abc", {.prefers = B, .hides_fault = B, .fails_443 = A}},
    {"a drain avoids a failing port", "ac", {.drained = A, .fails_80 = B}},
    {"or leaves the VIP behind", "a", {.drained = A, .fails_80 = B, .fails_443 = C}},
    {"unless it is forced", "ac", {.drained = A, .fails_80 = B | C, .fails_443 = B, .is_forced = true}},
    {"a port that fails everywhere stops no drain", "ab", {.drained = A, .fails_80 = ALL}},

    {"a drain that fails goes on", "abc", {.drained = A, .hides_fault = B, .is_exclusive = true}},
    {"and ends on the drained node", "abca", {.drained = A, .hides_fault = B | C, .is_exclusive = true}},
    {"with the group", "abca", {.drained = A, .hides_fault = B | C, .has_partner = true}},
    {"but not if that fails a check", "ab", {.drained = A, .fails_first_check = A | C, .hides_fault = B}},
    {"a move by hand is undone", "aba", {.pinned = B, .hides_fault = B, .fails_80 = C, .is_exclusive = true}},
    {"a forced drain is not", "ab", {.drained = A, .hides_fault = B, .clients_try = true, .is_forced = true}},
    {"nor is a forced move", "ab", {.pinned = B, .fails_80 = B, .clients_try = true, .is_forced = true}},
    {"nor that of a group", "ab", {.pinned = B, .fails_80 = B, .is_forced = true, .has_partner = true}},
};
/* clang-format on */

static void test_the_vip_takes_the_expected_way(void **state)
{
    unsigned n_wrong = 0;

    FOR_ALL(row, ROWS) {
        char owners[8];

        arrange(&row->situation);
        if (!streq(follow_vip(&row->situation, owners), row->owners)) {
            print_error("%s: the owners are %s instead of %s\n", row->name, owners, row->owners);
            n_wrong++;
        }
    }
    assert_int_equal(n_wrong, 0);
}

static void test_a_vip_leaves_a_drained_node_once_another_is_ready(void **state)
{
    char why[192];

    arrange(&(struct situation){.drained = A, .fails_80 = B | C});
    assert_true(port_moves_describe_stuck_drain(&table, NODE_A, why, sizeof why));
    report(NODE_C, (struct port_update){.number = 80, .sign = PORT_SIGN_PROBE_ANSWERED});
    assert_false(port_moves_describe_stuck_drain(&table, NODE_A, why, sizeof why));
    assert_int_equal(plan(), 1);
    assert_move(0, 0, NODE_C, REASON_DRAIN);
}

static void test_a_later_failure_moves_a_vip_after_a_forced_move(void **state)
{
    const struct situation situation = {.pinned = B, .is_forced = true};

    arrange(&situation);
    assert_string_equal(follow_vip(&situation, (char[8]){}), "ab");
    report(NODE_B,
           (struct port_update){.number = 80, .sign = PORT_SIGN_NO_SOCKET, .impact = PORT_IMPACT_OUTAGE});
    assert_int_equal(plan(), 1);
    assert_int_equal(moves[0].cause.kind, CONDITION_PORT_DEAD);
}

static void test_a_dry_run_names_the_harmed_port(void **state)
{
    arrange(&(struct situation){.fails_80 = ALL, .fails_443 = B | C});
    input.drained = A;
    assert_int_equal(plan(), 1);
    assert_int_equal(plan_find_port_harm(&table, &moves[0]).port->number, 443);
}

static void test_even_loads_do_not_outweigh_a_port(void **state)
{
    for (uint64_t dead = 0; dead <= A; dead++) {
        arrange(&(struct situation){.fails_80 = B, .dead = dead});
        for (uint16_t slot = 1; slot < 6; slot++) {
            vip_at(NODE_A);
            report(NODE_A, (struct port_update){.vip = slot, .number = 80});
            report(NODE_B, (struct port_update){.vip = slot, .number = 80, .sign = PORT_SIGN_NO_SOCKET});
        }
        input.rebalance = true;
        uint32_t n_moves = plan();
        assert_int_equal(n_moves, dead != 0 ? 6 : 3);
        FOR_FIRST(move, moves, n_moves) {
            assert_int_equal(move->to, NODE_C);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_vip_takes_the_expected_way),
        cmocka_unit_test(test_a_vip_leaves_a_drained_node_once_another_is_ready),
        cmocka_unit_test(test_a_later_failure_moves_a_vip_after_a_forced_move),
        cmocka_unit_test(test_a_dry_run_names_the_harmed_port),
        cmocka_unit_test(test_even_loads_do_not_outweigh_a_port),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
