/* Tests when a node's turn to send a shared message begins. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/notify/turn.h"

constexpr uint64_t NUMBER = 7;
constexpr uint64_t DUE_MS = 100000;

struct turn_case
{
    const char *name;
    uint64_t earlier_nodes;
    struct turn_claim claims[NODES_MAX];
    uint64_t wait_ms;
};

/* clang-format off */
static const struct turn_case CASES[] = {
    {"the first node does not wait", 0b00, {}, 0},
    {"each earlier node has a turn", 0b11, {}, 8000},
    {"a node that has tried has had its turn", 0b11, {{NUMBER, DUE_MS + 3000}}, 7000},
    {"the last claim counts", 0b11, {{NUMBER, DUE_MS + 3000}, {NUMBER, DUE_MS + 6000}}, 6000},
    {"a later node's claim holds back the first", 0b00, {[NODES_MAX - 1] = {NUMBER, DUE_MS + 3000}}, 3000},
    {"a claim of another message holds back nobody", 0b00, {{NUMBER - 1, DUE_MS + 3000}}, 0},
    {"a claim from an earlier outage is no turn", 0b01, {{NUMBER, DUE_MS - 1}}, 4000},
};
/* clang-format on */

static void test_turns(void **state)
{
    FOR_ALL(row, CASES) {
        print_message("%s\n", row->name);
        assert_int_equal(turn_get_start_ms(NUMBER, DUE_MS, row->earlier_nodes, row->claims),
                         DUE_MS + row->wait_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_turns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
