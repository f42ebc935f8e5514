/* Tests the table's record of the last document (table/last_apply.h). */

#include "../support/table_bed.h"
#include "wire/snapshot.h"

#define SNAPSHOT_SIZE (1 << 20)

static void commit_document(bool is_watched, bool is_rollback)
{
    struct command command = command_of(COMMAND_APPLY);

    command.format = table.format;
    command.apply = (struct apply_command){.revision = table_get_definitions_index(&table),
                                           .source = "cluster.yaml",
                                           .is_rollback = is_rollback,
                                           .restores = table.last_apply.previous,
                                           .is_watched = is_watched,
                                           .watched = {.n_vip_words = 2, .vips = {1, UINT64_MAX}}};
    assert_int_equal(apply(&command), OUTCOME_DONE);
}

static void propose(uint64_t revision, enum undo_state state)
{
    struct command command = command_of(COMMAND_UNDO);

    command.undo = (struct undo_command){revision, state, "web", "VIP web is not served"};
    (void)apply(&command); /* The story's result shows whether it had an effect. */
}

/* The steps are: a and u apply a document without and with --undo, v adds a VIP, and r rolls back. k, d and
 * f are the leader's verdicts to keep, to undo and to give up, and o is one about an older document. */
static void play_step(char step)
{
    const struct last_apply *last = &table.last_apply;

    switch (step) {
    case 'a':
    case 'u':
        return commit_document(step == 'u', false);
    case 'r':
        return commit_document(false, true);
    case 'v':
        assert_int_equal(add("other", "10.0.0.51/24"), OUTCOME_DONE);
        return;
    case 'k':
        return propose(last->revision, UNDO_NONE);
    case 'd':
        return propose(last->revision, UNDO_DECIDED);
    case 'f':
        return propose(last->revision, UNDO_FAILED);
    default:
        return propose(last->previous, UNDO_DECIDED);
    }
}

/* A new leader may know nothing but a snapshot. */
static void check_snapshot(void)
{
    static uint8_t bytes[SNAPSHOT_SIZE];
    size_t len;

    assert_int_equal(snapshot_encode(&table, bytes, sizeof bytes, &len), 0);
    make_table_empty(&copy);
    assert_int_equal(snapshot_decode(bytes, len, &copy), 0);
    assert_true(table_digest(&copy) == table_digest(&table));
}

static void test_when_the_cluster_owes_an_undo(void **state)
{
    static const struct
    {
        const char *steps;
        enum undo_state state;
        bool is_open;
    } STORIES[] = {
        {"ad", UNDO_NONE, false},     {"u", UNDO_WATCHING, true},   {"ukd", UNDO_NONE, false},
        {"udk", UNDO_DECIDED, true},  {"udr", UNDO_DONE, false},    {"urd", UNDO_DONE, false},
        {"udf", UNDO_FAILED, false},  {"uf", UNDO_WATCHING, true},  {"uvd", UNDO_WATCHING, false},
        {"udv", UNDO_DECIDED, false}, {"uuo", UNDO_WATCHING, true}, {"uda", UNDO_NONE, false},
    };

    FOR_ALL(story, STORIES) {
        start(state);
        table.format = UNDO_FORMAT;
        for (const char *step = story->steps; *step != '\0'; step++) {
            play_step(*step);
            check_snapshot();
        }
        if (table.last_apply.state != story->state || last_apply_is_open(&table) != story->is_open) {
            fail_msg("the story %s ends in the state %d", story->steps, table.last_apply.state);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_when_the_cluster_owes_an_undo)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
