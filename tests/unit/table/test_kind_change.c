/* Tests when the table calls an address exclusive that was stateless (table/vip/kind_change.h). */

#include "../support/table_bed.h"
#include "wire/snapshot.h"

#define ADDRESS "10.0.0.50/24"
#define SNAPSHOT_SIZE (1 << 20)

static void commit(struct command command)
{
    command.format = table.format;
    assert_int_equal(apply(&command), OUTCOME_DONE);
}

static void add_vip(const char *address, bool is_stateless, bool is_forced)
{
    struct vip_spec spec = spec_of(address);
    struct command command = command_of(COMMAND_VIP_ADD);

    spec.settings.stateless = is_stateless;
    command.is_forced = is_forced;
    command.vip_add.n_vips = 1;
    command.vip_add.vips = &spec;
    commit(command);
}

static void set_kind(bool is_stateless, bool is_forced)
{
    struct command command = set_of(0, VIP_SET_STATELESS);

    command.is_forced = is_forced;
    command.vip_set.spec.settings.stateless = is_stateless;
    commit(command);
}

static void delete_vip(void)
{
    assert_int_equal(del(COMMAND_VIP_DELETE, 0, 0), OUTCOME_DONE);
    assert_int_equal(del(COMMAND_VIP_PURGE, 0, table.vips[0].moved), OUTCOME_DONE);
}

static void confirm(void)
{
    struct command command = command_of(COMMAND_KINDS);

    command.kinds.committed = table.kinds.last_grant;
    command.kinds.observed = table.kinds.last_revocation;
    commit(command);
}

/* The steps of a story are: a and x add a stateless and an exclusive VIP, s and e give it these kinds, d
 * deletes it, c is the confirmation, and r removes a node that is down. Upper case stands for --force. */
static void play_step(char step)
{
    switch (step) {
    case 'a':
        return add_vip(ADDRESS, true, false);
    case 'x':
    case 'X':
        return add_vip(ADDRESS, false, step == 'X');
    case 's':
        return set_kind(true, false);
    case 'e':
    case 'E':
        return set_kind(false, step == 'E');
    case 'd':
        return delete_vip();
    case 'c':
        return confirm();
    case 'r':
        return kind_change_record_unaware_removal(&table, "d");
    default:
        fail_msg("'%c' is no step", step);
    }
}

static void begin_story(void)
{
    start(NULL);
    table.format = FORMAT_LAST;
}

static void check_snapshot(void)
{
    static uint8_t bytes[SNAPSHOT_SIZE];
    size_t len;

    assert_int_equal(snapshot_encode(&table, bytes, sizeof bytes, &len), 0);
    make_table_empty(&copy);
    assert_int_equal(snapshot_decode(bytes, len, &copy), 0);
    assert_true(table_digest(&copy) == table_digest(&table));
}

static void test_when_a_vip_is_exclusive(void **state)
{
    static const struct
    {
        const char *story;
        bool is_pending;
        const char *description;
    } CASES[] = {
        {"x", false, "The address has never been stateless."},
        {"xr", false, "A removed node knows the VIP as exclusive."},
        {"ae", true, "The members have not confirmed the change."},
        {"aec", false, "They have confirmed it."},
        {"aecse", true, "A confirmation does not cover a later change."},
        {"aE", true, "--force does not stand in for a member's confirmation."},
        {"adx", true, "The address returns before its deletion is confirmed."},
        {"aedx", true, "The VIP was deleted during its change."},
        {"adxc", false, "The confirmation of the deletion covers the new VIP."},
        {"adcx", false, "The deletion was confirmed."},
        {"arec", true, "A removed node takes the VIP for stateless."},
        {"aerc", true, "The node was removed during the change."},
        {"aErc", false, "--force has vouched for the node before its removal."},
        {"aecr", false, "The node had confirmed the change before its removal."},
        {"raec", false, "The node was removed before the VIP existed."},
        {"arecE", false, "--force vouches for the removed node."},
        {"ardcx", true, "The address of a deleted VIP keeps the mark."},
        {"adrcx", true, "The node was removed during the deletion."},
        {"ardcaec", true, "A new stateless VIP inherits the mark."},
        {"ardcX", false, "--force vouches for the removed node in an addition."},
    };

    FOR_ALL(row, CASES) {
        begin_story();
        for (const char *step = row->story; *step != '\0'; step++) {
            play_step(*step);
        }
        if (kind_change_is_pending(&table, &table.vips[0]) != row->is_pending) {
            fail_msg("%s: %s", row->story, row->description);
        }
        check_snapshot();
    }
}

static void test_only_a_confirmation_proves_that_a_vip_is_stateless(void **state)
{
    begin_story();
    add_vip(ADDRESS, true, false);
    assert_false(kind_change_is_committed(&table, &table.vips[0]));
    confirm();
    assert_true(kind_change_is_committed(&table, &table.vips[0]));
    set_kind(false, false);
    set_kind(true, false);
    assert_false(kind_change_is_committed(&table, &table.vips[0]));
}

static void test_a_stateless_vip_of_format_8_needs_no_confirmation(void **state)
{
    begin_story();
    table.format = KIND_CHANGES_FORMAT - 1;
    add_vip(ADDRESS, true, false);
    table.format = KIND_CHANGES_FORMAT;
    assert_true(kind_change_is_committed(&table, &table.vips[0]));
    set_kind(false, false);
    assert_true(kind_change_is_pending(&table, &table.vips[0]));
}

static void test_a_full_list_forgets_the_oldest_deleted_address(void **state)
{
    char address[32];

    begin_story();
    for (int i = 0; i <= DELETED_ADDRESSES_MAX; i++) {
        snprintf(address, sizeof address, "10.1.%d.%d/16", i / 200, 1 + i % 200);
        add_vip(address, true, false);
        delete_vip();
    }
    assert_int_equal(table.kinds.n_deleted, DELETED_ADDRESSES_MAX);
    check_snapshot();
    add_vip("10.1.0.1/16", false, false);
    add_vip("10.1.0.2/16", false, false);
    assert_false(kind_change_is_pending(&table, &table.vips[0]));
    assert_true(kind_change_is_pending(&table, &table.vips[1]));
    confirm();
    assert_int_equal(table.kinds.n_deleted, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_when_a_vip_is_exclusive),
        cmocka_unit_test(test_only_a_confirmation_proves_that_a_vip_is_stateless),
        cmocka_unit_test(test_a_stateless_vip_of_format_8_needs_no_confirmation),
        cmocka_unit_test(test_a_full_list_forgets_the_oldest_deleted_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
