/* The learnt ports in the table (table/vip/readiness.h). */

#include "table/vip/port_moves.h"
#include "table/vip/readiness.h"
#include "table_bed.h"

enum
{
    NODE_A,
    NODE_B,
};

/* The VIPs in the slots 0 and 1 are on node a. */
static int start_with_vips(void **state)
{
    start(state);
    table.format = FORMAT_LAST;
    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(add("dns", "10.0.0.51/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(0, NODE_A, REASON_NEW), OUTCOME_DONE);
    assert_int_equal(move_vip(1, NODE_A, REASON_NEW), OUTCOME_DONE);
    return 0;
}

/* Returns whether the update has changed the table, which readiness_update_is_news() must have predicted. */
static bool report(int node, struct port_update update)
{
    struct command command = command_of(COMMAND_PORTS);

    if (update.moved == 0) {
        update.moved = table.vips[update.vip].moved;
    }
    bool is_news = readiness_update_is_news(&table, node, &update);
    uint64_t revision = table.revision;

    command.ports = (struct ports_command){(int8_t)node, table.nodes[node].id, 1, &update};
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(table.changed == table.applied, is_news);
    assert_false(readiness_update_is_news(&table, node, &update));
    assert_int_equal(table.revision, revision);
    assert_true(readiness_is_valid(&table));
    return is_news;
}

static bool learn(uint16_t vip, uint16_t number, bool is_udp)
{
    return report(NODE_A, (struct port_update){.vip = vip, .number = number, .is_udp = is_udp});
}

static void only_the_owner_adds_and_removes_ports(void **state)
{
    const struct port_update forget = {.number = 80, .is_forgotten = true};

    assert_false(report(NODE_B, (struct port_update){.number = 80}));
    assert_false(report(NODE_A, (struct port_update){.number = 80, .moved = 1}));
    assert_true(learn(0, 80, false));
    assert_false(report(NODE_B, forget));
    assert_true(report(NODE_A, forget));
    assert_int_equal(table.learnt_ports.n, 0);
}

static void only_the_owner_ends_the_time_in_which_a_move_can_be_undone(void **state)
{
    const struct port_update end = {.number = 80, .ends_trial = true};

    assert_true(learn(0, 80, false));
    assert_int_equal(move_vip(0, NODE_B, REASON_MANUAL), OUTCOME_DONE);
    assert_false(report(NODE_A, end));
    assert_int_equal(port_moves_get_origin(&table.vips[0]), NODE_A);
    assert_true(report(NODE_B, end));
    assert_int_equal(port_moves_get_origin(&table.vips[0]), SLOT_NONE);
}

static void ports_are_ordered_and_limited(void **state)
{
    const struct learnt_port *ports;

    assert_true(learn(1, 53, true));
    assert_true(learn(1, 53, false));
    for (uint16_t i = 0; i < LEARNT_PORTS_MAX; i++) {
        assert_true(learn(0, (uint16_t)(9000 - i), false));
    }
    assert_false(learn(0, 80, false));
    assert_int_equal(readiness_get_ports(&table, 0, &ports), LEARNT_PORTS_MAX);
    assert_int_equal(ports[LEARNT_PORTS_MAX - 1].number, 9000);
    assert_int_equal(readiness_get_ports(&table, 1, &ports), 2);
    assert_true(!ports[0].is_udp && ports[1].is_udp);
    assert_int_equal(readiness_get_ports(&table, 2, &ports), 0);
}

static void each_node_has_its_own_sign(void **state)
{
    assert_true(report(NODE_A, (struct port_update){.number = 80, .sign = PORT_SIGN_CLIENT_ANSWERED}));
    const struct learnt_port *port = readiness_find_port(&table, 0, false, 80);

    for (enum port_sign sign = 1; sign < PORT_SIGNS_N; sign++) {
        assert_true(report(NODE_B, (struct port_update){.number = 80, .sign = sign}));
        assert_int_equal(learnt_port_get_sign(port, NODE_B), sign);
        assert_int_equal(learnt_port_get_sign(port, NODE_A), PORT_SIGN_CLIENT_ANSWERED);
        assert_int_equal(readiness_count_failing_ports(&table, 0, NODE_B),
                         port_sign_get_state(sign) == PORT_FAILS);
    }
    readiness_forget_node(&table, NODE_B);
    assert_int_equal(learnt_port_get_sign(port, NODE_B), PORT_SIGN_NONE);
}

static void a_move_keeps_the_failure_and_resets_its_impact(void **state)
{
    struct port_update update = {.number = 80,
                                 .sign = PORT_SIGN_NO_SOCKET,
                                 .facts = PORT_FACT_SOCKET,
                                 .impact = PORT_IMPACT_OUTAGE,
                                 .fails_since_arrival = true};

    assert_true(report(NODE_A, update));
    assert_int_equal(move_vip(0, NODE_B, REASON_HEALTH), OUTCOME_DONE);
    update.facts = PORT_FACT_SOCKET_ON_STANDBY | PORT_FACT_PROBE_AT_VIP;
    assert_true(report(NODE_A, update));

    const struct learnt_port *port = readiness_find_port(&table, 0, false, 80);
    assert_int_equal(learnt_port_get_failing_nodes(port), 1 << NODE_A);
    assert_int_equal(port->facts, PORT_FACT_SOCKET | PORT_FACT_SOCKET_ON_STANDBY);
    assert_int_equal(port->impact, PORT_IMPACT_NONE);
    assert_false(port->fails_since_arrival);
}

static void the_configuration_excludes_and_removes_ports(void **state)
{
    static const struct
    {
        struct vip_texts texts;
        bool has_ssh, has_http, has_dns;
    } CASES[] = {
        {{.ignore_ports = ""}, false, true, true},      {{.ignore_ports = "none"}, true, true, true},
        {{.ignore_ports = "all"}, false, false, false}, {{.ignore_ports = "53,70-90"}, true, false, true},
        {{.ports = "22,53/udp"}, false, false, true},   {{.managed_by = "kubernetes"}, false, false, false},
    };

    FOR_ALL(row, CASES) {
        struct command command = set_of(0, VIP_SET_IGNORE_PORTS | VIP_SET_PORTS | VIP_SET_MANAGED_BY);

        strcpy(command.vip_set.spec.texts.ignore_ports, "none");
        assert_int_equal(apply(&command), OUTCOME_DONE);
        learn(0, 22, false);
        learn(0, 80, false);
        learn(0, 53, true);
        command.vip_set.spec.texts = row->texts;
        assert_int_equal(apply(&command), OUTCOME_DONE);
        assert_int_equal(readiness_find_port(&table, 0, false, 22) != nullptr, row->has_ssh);
        assert_int_equal(readiness_find_port(&table, 0, false, 80) != nullptr, row->has_http);
        assert_int_equal(readiness_find_port(&table, 0, true, 53) != nullptr, row->has_dns);
    }
    assert_true(learn(1, 80, false));
    assert_int_equal(del(COMMAND_VIP_DELETE, 1, 0), OUTCOME_DONE);
    assert_int_equal(table.learnt_ports.n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_the_owner_adds_and_removes_ports, start_with_vips),
        cmocka_unit_test_setup(only_the_owner_ends_the_time_in_which_a_move_can_be_undone, start_with_vips),
        cmocka_unit_test_setup(ports_are_ordered_and_limited, start_with_vips),
        cmocka_unit_test_setup(each_node_has_its_own_sign, start_with_vips),
        cmocka_unit_test_setup(a_move_keeps_the_failure_and_resets_its_impact, start_with_vips),
        cmocka_unit_test_setup(the_configuration_excludes_and_removes_ports, start_with_vips),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
