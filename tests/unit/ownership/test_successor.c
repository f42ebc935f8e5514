/* Tests which stateless VIPs have a successor (successor.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"
#include "ownership/holder/successor.h"

#define NODES_N 3
#define A 1u /* This node holds the VIP. */
#define B 2u
#define C 4u

static void test_a_successor_is_a_running_node_that_may_take_the_vip(void **state)
{
    static const struct
    {
        const char *name;
        bool exists;
        uint64_t running;
        uint64_t allowed;
        uint64_t drained;
        uint64_t witnesses;
        uint64_t removed;
    } ROWS[] = {
        {"no other node runs", false, .running = 0},
        {"another node runs", true, .running = C},
        {"it is a witness", false, .running = C, .witnesses = C},
        {"it is being removed", false, .running = C, .removed = C},
        {"it is not allowed", false, .running = C, .allowed = A | B},
        {"one of two is allowed", true, .running = B | C, .allowed = A | B},
        {"it is drained", true, .running = C, .drained = C},
        {"all nodes are drained", false, .running = B | C, .drained = A | B | C},
    };

    FOR_ALL(row, ROWS) {
        struct bed *bed = bed_open_up(NODES_N);
        struct vip *vip = &bed->table->vips[bed_vip(bed, 0)];

        vip->settings.stateless = true;
        vip->settings.nodes = row->allowed;
        for (int node = 0; node < NODES_N; node++) {
            bed->table->nodes[node].draining = has_bit(row->drained, node);
            bed->table->nodes[node].witness = has_bit(row->witnesses, node);
            bed->table->nodes[node].removing = has_bit(row->removed, node);
        }
        bool exists = successor_exists(bed->table, vip, row->running);
        bed_close(bed);
        if (exists != row->exists) {
            fail_msg("%s: the result is %d", row->name, exists);
        }
    }
}

/* Two nodes never hold an exclusive VIP, so the fence must close for it as soon as the table has changed. */
static void test_only_a_stateless_vip_outlasts_a_hang(void **state)
{
    struct bed *bed = bed_open_up(NODES_N);
    int slot = bed_vip(bed, 0);
    struct vip *vip = &bed->table->vips[slot];

    vip->settings.stateless = true;
    bed->core->agent.where[slot] = vip->address.addr;
    bit_put(bed->core->successor.lacking, (unsigned)slot, true);
    assert_true(core_outlasts_hang(bed->core, slot));
    vip->settings.stateless = false;
    assert_false(core_outlasts_hang(bed->core, slot));
    bed_close(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_successor_is_a_running_node_that_may_take_the_vip),
        cmocka_unit_test(test_only_a_stateless_vip_outlasts_a_hang),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
