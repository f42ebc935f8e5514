/* These tests cover the bar on stale primaries, for nodes and for backends. */

#include "table_bed.h"

#include "table/lookup.h"
#include "table/role_bar.h"

#define A 1u
#define B 2u
#define C 4u

static void report_result(int node, bool passes, bool fails)
{
    struct command command = command_of(COMMAND_HEALTH);

    command.health.node = (int8_t)node;
    command.health.id = table.nodes[node].id;
    command.health.checks = table.checks_index;
    command.health.passing = passes;
    command.health.failing = fails;
    assert_int_equal(apply(&command), OUTCOME_DONE);
}

static void propose_bars(uint64_t begun, uint64_t ended)
{
    struct command command = command_of(COMMAND_ALARM);

    command.alarm =
        (struct alarm_command){.name = "primary", .changed = 1, .bars_begun = begun, .bars_ended = ended};
    assert_int_equal(apply(&command), OUTCOME_DONE);
}

static void pin_vip(int node)
{
    struct command command = set_of(0, VIP_SET_PINNED);

    command.vip_set.spec.settings.pinned = (int8_t)node;
    assert_int_equal(apply(&command), OUTCOME_DONE);
}

/* Runs one step of a story, which is a letter for the event and the name of its node. */
static void run_step(char event, int node)
{
    switch (event) {
    case '+': /* The node passes the check. */
    case '-': /* It fails the check. */
    case '?': /* Its daemon has restarted, and has no result yet. */
        report_result(node, event == '+', event == '-');
        break;
    case 'O': /* It becomes the owner. */
        assert_int_equal(move_vip(0, node, REASON_HEALTH), OUTCOME_DONE);
        break;
    case 'F':
        assert_int_equal(fence(node, NULL, 0), OUTCOME_DONE);
        assert_int_equal(clear(node), OUTCOME_DONE);
        break;
    case 'A':
        assert_int_equal(admit(node), OUTCOME_DONE);
        break;
    case 'B': /* The leader's time for an overlap is up. */
        propose_bars(UINT64_C(1) << node, 0);
        break;
    case 'E': /* The leader's minute is up. */
        propose_bars(0, UINT64_C(1) << node);
        break;
    case 'M': /* An administrator moves the VIP to the node. */
        pin_vip(node);
        break;
    default:
        fail();
    }
}

static void test_which_nodes_may_have_the_vip(void **state)
{
    static const struct
    {
        const char *what;
        const char *story; /* It begins when a passes, and owns the VIP. */
        uint64_t eligible;
    } CASES[] = {
        {"a contender does not draw the VIP away", "+b", A},
        {"a short overlap bars nobody", "+b -a Bb", B},
        {"nor does a promotion after a crash", "Fa +b Bb", B},
        {"nor one just before it", "+b Fa Bb", B},
        {"a long overlap bars", "+b Bb -a", 0},
        {"a third node can still get the role", "+b Bb -a +c", C},
        {"a pass from before the crash begins with the return", "Fa +b Ob Aa Ba -b", 0},
        {"the owner's restart does not end the overlap", "+b ?a +a Bb -a", 0},
        {"nor does it hide its beginning", "?a +b +a Bb -a", 0},
        {"an owner without a result bars nobody", "?a +b Bb -a", B},
        {"the bar outlasts the node's restart", "+b Bb Fb Ab ?b -a +b", 0},
        {"and the owner's", "+b Bb Fa Aa ?a -a +a", A},
        {"a barred node bars nobody", "+b Bb -a +a Ba", A},
        {"a minute as a replica ends the bar", "+b Bb -b Eb -a +b", B},
        {"but not without a primary", "+b Bb -b -a Eb +b", 0},
        {"a move ends the bar", "+b Bb Mb", A | B},
        {"a move to another node does not", "+b Bb Ma -a", 0},
    };

    FOR_ALL(row, CASES) {
        assert_int_equal(start(state), 0);
        table.format = FORMAT_LAST;
        table.checks[0] = (struct check){.spec = {.name = "primary", .role = true}, .changed = 1};
        lookup_checks(&table);
        assert_int_equal(add("db", "10.0.0.50/24"), OUTCOME_DONE);
        table.vips[0].settings.checks = 1;
        run_step('+', 0);
        run_step('O', 0);
        for (size_t i = 0; i < strlen(row->story); i += 3) {
            run_step(row->story[i], row->story[i + 1] - 'a');
        }
        uint64_t eligible = 0;
        table_copy(&copy, &table); /* A dry run must see the bars too. */
        FOR_NODES(node, &copy) {
            eligible |= (uint64_t)table_may_own(&copy, node, &copy.vips[0]) << node;
        }
        if (eligible != row->eligible) {
            fail_msg("%s: the eligible nodes are %ju", row->what, eligible);
        }
    }
}

static void test_which_backends_get_clients(void **state)
{
    static const struct
    {
        const char *what;
        uint32_t owner, barred, passing, failing;
        uint32_t used, next_owner, overlapping, demoted;
    } CASES[] = {
        {"the first to pass owns the role", 0, 0, B, A | C, B, B, 0, 0},
        {"a second one gets nothing", B, 0, A | B, C, B, B, A, 0},
        {"nor while the owner has no result", B, 0, A, C, 0, B, 0, 0},
        {"it follows an owner that fails", B, 0, A, B | C, A, A, 0, 0},
        {"unless it is barred", B, A, A, B | C, 0, B, 0, 0},
        {"a third one can still follow", B, A, A | C, B, C, C, 0, 0},
        {"a barred one is demoted beside the owner", B, A, B, A | C, B, B, 0, A},
        {"but not without a primary", B, A, 0, A | B | C, 0, B, 0, 0},
    };

    FOR_ALL(row, CASES) {
        struct service service = {.n_backends = 3, .refuse = true, .check.role = true};
        const struct service_health health = {.passing = row->passing, .failing = row->failing};

        for (int i = 0; i < service.n_backends; i++) {
            service.backends[i].owns_role = has_bit(row->owner, i);
            service.backends[i].is_barred = has_bit(row->barred, i);
        }
        const struct role_evidence evidence = role_bar_observe_backends(&service, &health);
        if (service_select_backends_for_new_flows(&service, &health, NULL) != row->used ||
            service_select_backends_keeping_flows(&service, &health) & row->passing & ~row->used ||
            role_bar_choose_owning_backends(&service, &health) != row->next_owner ||
            evidence.overlapping != row->overlapping || evidence.demoted != row->demoted) {
            fail_msg("%s", row->what);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_nodes_may_have_the_vip),
        cmocka_unit_test(test_which_backends_get_clients),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
