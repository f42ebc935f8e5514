/* Tests that a move ends a pin as it does on every other node that knows the table's format. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core_bed.h"

static bool keeps_pin(uint32_t format, enum condition_kind cause)
{
    struct bed *bed = bed_open_up(3);
    int slot = bed_vip(bed, 0);
    struct vip *vip = &bed->table->vips[slot];

    bed_move(bed, slot, 0);
    bed->table->format = format;
    vip->settings.pinned = 0;
    struct move move = {
        .vip = (uint16_t)slot, .moved = vip->moved, .to = 1, .reason = REASON_HEALTH, .cause.kind = cause};
    bed_commit(bed, &(struct command){.type = COMMAND_MOVE, .move = {.n_moves = 1, .moves = &move}});
    assert_int_equal(vip->owner, 1);
    bool is_kept = vip->settings.pinned == 0;
    bed_close(bed);
    return is_kept;
}

static void test_unanswered_clients_end_a_pin_only_since_format_11(void **state)
{
    assert_true(keeps_pin(DEAD_PORTS_FORMAT, CONDITION_CLIENTS_UNANSWERED));
    assert_false(keeps_pin(READINESS_FORMAT, CONDITION_CLIENTS_UNANSWERED));
    assert_false(keeps_pin(DEAD_PORTS_FORMAT, CONDITION_PORT_DEAD));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unanswered_clients_end_a_pin_only_since_format_11)};

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
