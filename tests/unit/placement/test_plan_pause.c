/* Tests which causes move a paused VIP. */

#include "plan_bed.h"

enum
{
    A = 1,
    B = 2,
    C = 4,
};

/* The VIP is on the first node, and has one check. */
struct story
{
    const char *name;
    struct check check;
    bool prefers_b;
    bool is_pinned_to_b;
    uint64_t drained;
    uint64_t excluded;
    bool is_c_fenced;
    int paused_owner;
    int unpaused_owner;
};

static int find_owner(const struct story *story, bool is_paused)
{
    cluster(3);
    table.format = FORMAT_LAST;
    table.checks[0] = story->check;
    table.checks[0].changed = 1;
    strcpy(table.checks[0].spec.name, "server");
    table.checks_index = 1;
    struct vip *vip = vip_at(0);
    vip->settings.checks = 1;
    vip->pause_end_ms = is_paused ? 1000 : 0;
    if (story->prefers_b) {
        vip->settings.prefers[0] = (struct prefer){.node = 1, .weight = 100};
        vip->settings.n_prefers = 1;
    }
    if (story->is_pinned_to_b) {
        vip->settings.pinned = 1;
    }
    if (story->is_c_fenced) {
        table.nodes[2].status = NODE_FENCED;
    }
    table_index(&table);
    input.drained = story->drained;
    input.excluded = story->excluded;
    return owner_after(plan(), 0);
}

static void test_owners_with_and_without_a_pause(void **state)
{
    const struct check_spec role = {.role = true, .release = true};
    const struct story stories[] = {
        {"a check fails", {.failing = A | C, .passing = B}, .paused_owner = 0, .unpaused_owner = 1},
        {"a releasing check fails everywhere",
         {.spec.release = true, .failing = A | B | C},
         .paused_owner = 0,
         .unpaused_owner = SLOT_NONE},
        {"a weighted check fails",
         {.spec.weight = 10, .failing = A, .passing = B | C},
         .prefers_b = true,
         .paused_owner = 0,
         .unpaused_owner = 1},
        {"the primary stops",
         {.spec = role, .failing = A | B | C, .bar.primary = A},
         .paused_owner = 0,
         .unpaused_owner = SLOT_NONE},
        {"the primary stops beside a stale one",
         {.spec = role, .failing = A | C, .passing = B, .bar = {.primary = A, .barred = B}},
         .paused_owner = 0,
         .unpaused_owner = SLOT_NONE},
        {"the primary stops while another node's role is unknown",
         {.spec = role, .failing = A | B | C, .bar.primary = A},
         .is_c_fenced = true,
         .paused_owner = SLOT_NONE,
         .unpaused_owner = SLOT_NONE},
        {"the primary becomes a replica",
         {.spec = role, .failing = A | B | C, .replicas = A, .bar.primary = A},
         .paused_owner = SLOT_NONE,
         .unpaused_owner = SLOT_NONE},
        {"a replica is promoted",
         {.spec = role, .failing = A | C, .passing = B, .bar.primary = B},
         .paused_owner = 1,
         .unpaused_owner = 1},
        {"the primary of a weighted role check stops",
         {.spec = {.role = true, .weight = 10}, .failing = A | B | C, .bar.primary = A},
         .prefers_b = true,
         .paused_owner = 0,
         .unpaused_owner = 0},
        {"a replica of a weighted role check is promoted",
         {.spec = {.role = true, .weight = 10}, .failing = A | C, .passing = B, .bar.primary = B},
         .prefers_b = true,
         .paused_owner = 1,
         .unpaused_owner = 1},
        {"the owner is barred",
         {.spec = role, .failing = B | C, .passing = A, .bar = {.primary = B, .barred = A}},
         .paused_owner = SLOT_NONE,
         .unpaused_owner = SLOT_NONE},
        {"the node fails",
         {.failing = A | B, .passing = C},
         .excluded = A,
         .paused_owner = 2,
         .unpaused_owner = 2},
        {"the node is drained",
         {.failing = A | B, .passing = C},
         .drained = A,
         .paused_owner = 2,
         .unpaused_owner = 2},
        {"the VIP is moved",
         {.passing = A | B | C},
         .is_pinned_to_b = true,
         .paused_owner = 1,
         .unpaused_owner = 1},
    };

    FOR_ALL(story, stories) {
        if (find_owner(story, true) != story->paused_owner ||
            find_owner(story, false) != story->unpaused_owner) {
            fail_msg("%s: %d when paused, and otherwise %d", story->name, find_owner(story, true),
                     find_owner(story, false));
        }
    }
}

static bool is_release_excused(struct check check, bool is_paused)
{
    check.spec = (struct check_spec){.role = true, .release = true};
    (void)find_owner(&(struct story){.check = check, .is_c_fenced = true}, is_paused);
    table.vips[0].owner = SLOT_NONE;
    table.vips[0].prev = 0;
    return pause_excuses_release(&table, &table.vips[0]);
}

static void test_a_release_is_excused_while_it_waits_for_the_last_owner(void **state)
{
    const struct check stopped = {.failing = A | B, .bar.primary = A};

    assert_false(is_release_excused(stopped, false));
    assert_false(is_release_excused((struct check){.failing = A, .passing = B, .bar.primary = B}, true));
    assert_false(is_release_excused((struct check){.failing = B, .passing = A, .bar.barred = A}, true));
    assert_true(is_release_excused(stopped, true));
    table.nodes[0].status = NODE_FENCED;
    assert_false(pause_excuses_release(&table, &table.vips[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_owners_with_and_without_a_pause),
        cmocka_unit_test(test_a_release_is_excused_while_it_waits_for_the_last_owner)};

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
