/* Tests when drops of misdirected packets are reported (daemon/fence/drop_watch.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/fence/drop_watch.h"
#include "io/fence/ebpf/fence.h"

#define SELF 0
#define OTHER 1
#define POLL_MS 1000

static struct table table;
static struct drop_watch watch;
static uint64_t now_ms;

static int setup(void **state)
{
    table.vips_end = 1;
    table.vips[0] = (struct vip){.used = true, .owner = OTHER, .settings.enabled = true};
    watch = (struct drop_watch){0};
    now_ms = 0;
    return addr_parse("fd00::50", &table.vips[0].address.addr);
}

/* Returns whether drops for so long are reported. */
static bool drop_for(uint64_t duration_ms)
{
    for (uint64_t elapsed_ms = 0; elapsed_ms < duration_ms; elapsed_ms += POLL_MS) {
        now_ms += POLL_MS;
        drop_watch_record(&watch, &table, SELF, fence_digest_address(&table.vips[0].address.addr), now_ms);
    }
    return drop_watch_is_lasting(&watch, now_ms);
}

static void test_drops_are_reported_while_they_last(void **state)
{
    assert_false(drop_for(DROP_WATCH_LASTING_MS));
    assert_true(drop_for(POLL_MS));
    assert_true(addr_equal(&watch.vip, &table.vips[0].address.addr));
    now_ms += DROP_WATCH_GAP_MS;
    assert_false(drop_watch_is_lasting(&watch, now_ms));
    assert_false(drop_for(POLL_MS));
}

static void test_change_of_the_table_delays_a_report_but_does_not_end_it(void **state)
{
    assert_false(drop_for(DROP_WATCH_LASTING_MS));
    table.changed++;
    assert_false(drop_for(DROP_WATCH_LASTING_MS));
    assert_true(drop_for(POLL_MS));
    table.changed++;
    assert_true(drop_for(POLL_MS));
}

static void test_only_the_vips_of_other_nodes_count(void **state)
{
    table.vips[0].owner = SELF;
    assert_false(drop_for(DROP_WATCH_LASTING_MS + POLL_MS));
    table.vips[0].owner = SLOT_NONE;
    assert_false(drop_for(DROP_WATCH_LASTING_MS + POLL_MS));
    table.vips[0].owner = OTHER;
    table.vips[0].settings.enabled = false;
    assert_false(drop_for(DROP_WATCH_LASTING_MS + POLL_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_drops_are_reported_while_they_last, setup),
        cmocka_unit_test_setup(test_change_of_the_table_delays_a_report_but_does_not_end_it, setup),
        cmocka_unit_test_setup(test_only_the_vips_of_other_nodes_count, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
