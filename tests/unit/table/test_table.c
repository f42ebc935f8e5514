/* The replicated table, command by command: what it changes, and what makes it void (L0). */

#include "table_bed.h"

static int empty(void **state)
{
    table_init(&table);
    return 0;
}

static void test_make_table_empty_has_the_result_of_table_init(void **state)
{
    struct table *expected = calloc(1, sizeof *expected), *used = calloc(1, sizeof *used);
    uint8_t *bytes = (uint8_t *)used;

    /* This leaves runs of pages that are resident and runs that are not, and writes both ends. */
    for (size_t offset = 0; offset < sizeof *used; offset += 100000) {
        bytes[offset] = 0xff;
    }
    bytes[sizeof *used - 1] = 0xff;
    table_init(expected);
    make_table_empty(used);
    assert_int_equal(memcmp(used, expected, sizeof *used), 0);
    free(expected);
    free(used);
}

static void founded(void **state)
{
    struct command command = founding();

    table_skip(&table, 4);
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_string_equal(table.cluster, "prod");
    assert_true(table.cluster_id == 7 && table.voters == 7 && table.voters_index == 5 && table.changed == 5);
    assert_int_equal(table_node_by_name(&table, "c"), 2);
    assert_int_equal(table_node_by_id(&table, 14), 3);
    assert_int_equal(table_node_by_name(&table, "e"), SLOT_NONE);
    assert_int_equal(table_node_by_id(&table, 0), SLOT_NONE);
    assert_int_equal(table.nodes[0].status, NODE_CLEARED);
    assert_true(table.nodes[0].fence == 5 && table.nodes[0].since == 5 && table.nodes[0].gen == 0);
    assert_int_equal(last_history()->kind, HISTORY_FOUND);
    command.found.cluster_id = 8;
    assert_void(apply(&command), OUTCOME_STALE);
}

static void bad_foundings(void **state)
{
    struct command command = founding();

    command.found.cluster_id = 0;
    assert_void(apply(&command), OUTCOME_INVALID);
    command = founding();
    founders[1].id = founders[0].id;
    assert_void(apply(&command), OUTCOME_INVALID);
    command = founding();
    strcpy(founders[1].name, "a");
    assert_void(apply(&command), OUTCOME_INVALID);
    command = founding();
    strcpy(founders[1].name, "a,b");
    assert_void(apply(&command), OUTCOME_INVALID);
    command = founding();
    command.found.n_nodes = 0;
    assert_void(apply(&command), OUTCOME_LIMIT);
    command = founding();
    command.found.timing.promise_ms = 399;
    assert_void(apply(&command), OUTCOME_INVALID);
    command = founding();
    command.found.timing.margin_ms = 250;
    assert_void(apply(&command), OUTCOME_INVALID);
    command = founding();
    command.found.timing.margin_ms = 249;
    command.found.timing.promise_ms = 400;
    assert_void(apply(&command), OUTCOME_INVALID);
    command = founding();
    command.found.timing.election_ms = 300;
    assert_void(apply(&command), OUTCOME_INVALID);
    command = founding();
    command.found.settings.announce_refresh_ms = 999;
    assert_void(apply(&command), OUTCOME_INVALID);
    command = command_of(COMMAND_SETTINGS);
    command.settings = (struct settings){.announce_count = 1, .announce_interval_ms = 10, .announce_refresh_ms = 0};
    assert_void(apply(&command), OUTCOME_INVALID); /* not founded */
}

static void eight_voters_are_too_many(void **state)
{
    struct command command = founding();

    for (int i = 0; i < 8; i++) {
        founders[i] = (struct found_node){.id = (uint64_t)i + 1, .name = {(char)('a' + i)}, .role = ROLE_VOTER};
    }
    command.found.n_nodes = 8;
    assert_void(apply(&command), OUTCOME_LIMIT);
    command.found.n_nodes = 7;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(majority_of(table.voters), 4);
    assert_int_equal(majority_of(0), 0);
    assert_int_equal(majority_of(1), 1);
    assert_int_equal(majority_of(3), 2);
}

/* ------------------------------------------------------------------ fence, clear, admit */

static void a_life_of_a_node(void **state)
{
    uint64_t gen = table.nodes[0].gen;

    assert_true(gen != 0 && gen == table.nodes[0].since);
    assert_int_equal(fence(0, NULL, 0), OUTCOME_DONE);
    assert_int_equal(table.nodes[0].status, NODE_FENCED);
    assert_true(table.nodes[0].fence == table.applied && table.nodes[0].since == table.applied);
    assert_true(table.nodes[0].gen == gen);
    assert_int_equal(last_history()->kind, HISTORY_FENCE);
    assert_int_equal(last_history()->to, 0);
    uint64_t at = table.nodes[0].fence;
    assert_int_equal(clear(0), OUTCOME_DONE);
    assert_int_equal(table.nodes[0].status, NODE_CLEARED);
    assert_true(table.nodes[0].fence == at && table.nodes[0].since == table.applied);
    assert_int_equal(admit(0), OUTCOME_DONE);
    assert_int_equal(table.nodes[0].status, NODE_ADMITTED);
    assert_true(table.nodes[0].gen == table.applied && table.nodes[0].since == table.applied);
    assert_true(table.nodes[0].since_ms == 1000 + (int64_t)table.applied - 1);
    assert_true(table.changed == table.applied);
    assert_int_equal(fence(0, NULL, 0), OUTCOME_DONE);
    assert_int_equal(admit(0), OUTCOME_DONE); /* without a clear */
}

static void stale_decisions_about_nodes(void **state)
{
    struct command late = command_of(COMMAND_FENCE);
    uint64_t since;

    late.fence.node = 0;
    late.fence.gen = table.nodes[0].gen;
    assert_void(on_node(COMMAND_ADMIT, 0, table.nodes[0].since), OUTCOME_STALE); /* is admitted */
    assert_void(on_node(COMMAND_CLEAR, 0, table.nodes[0].since), OUTCOME_STALE); /* is not fenced */
    assert_int_equal(fence(0, NULL, 0), OUTCOME_DONE);
    since = table.nodes[0].since;
    assert_void(apply(&late), OUTCOME_STALE); /* is fenced */
    assert_int_equal(admit(0), OUTCOME_DONE);
    assert_void(apply(&late), OUTCOME_STALE); /* another gen: the retry of a fence that was done */
    assert_int_equal(fence(0, NULL, 0), OUTCOME_DONE);
    assert_void(on_node(COMMAND_CLEAR, 0, since), OUTCOME_STALE); /* decided on the fence before */
    assert_void(on_node(COMMAND_ADMIT, 0, since), OUTCOME_STALE);
    assert_void(on_node(COMMAND_ADMIT, 63, 0), OUTCOME_NOT_FOUND);
}

/* ------------------------------------------------------------------ moves */

static void a_move_names_whom_to_wait_for(void **state)
{
    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(table.vips[0].owner, SLOT_NONE);
    assert_int_equal(table.vips[0].prev, SLOT_NONE);
    assert_true(table.vips[0].moved == table.applied);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    assert_int_equal(table.vips[0].owner, 0);
    assert_int_equal(table.vips[0].prev, SLOT_NONE);
    assert_int_equal(move_vip(0, 1, REASON_REBALANCE), OUTCOME_DONE);
    assert_int_equal(table.vips[0].owner, 1);
    assert_int_equal(table.vips[0].prev, 0);
    assert_true(table.vips[0].moved == table.applied && table.changed == table.applied);
    assert_true(table.vips[0].moved_ms == 1000 + (int64_t)table.applied - 1);
    assert_int_equal(last_history()->kind, HISTORY_MOVE);
    assert_int_equal(last_history()->reason, REASON_REBALANCE);
    assert_int_equal(last_history()->from, 0);
    assert_int_equal(last_history()->to, 1);
    assert_string_equal(last_history()->subject, "web");
    assert_int_equal(move_vip(0, SLOT_NONE, REASON_DISABLED), OUTCOME_DONE);
    assert_int_equal(table.vips[0].owner, SLOT_NONE);
    assert_int_equal(table.vips[0].prev, 1);
}

/* L1: one entry; the fenced node is not cleared, so it is to be waited for. */
static void a_fence_with_its_moves(void **state)
{
    struct move with[2];

    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(add("y", "10.0.0.51/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    assert_int_equal(move_vip(1, 0, REASON_NEW), OUTCOME_DONE);
    with[0] = move_of(0, 1, REASON_CRASH);
    with[1] = move_of(1, 2, REASON_CRASH);
    with[1].moved--; /* void: decided on an older state */
    assert_int_equal(fence(0, with, 2), OUTCOME_DONE);
    assert_int_equal(table.vips[0].owner, 1);
    assert_int_equal(table.vips[0].prev, 0);
    assert_true(table.vips[0].moved == table.applied);
    assert_int_equal(table.vips[1].owner, 0);
    assert_int_equal(admit(0), OUTCOME_DONE);
    assert_int_equal(table.vips[0].prev, 0); /* kept: its own report settles it */
    assert_int_equal(fence(0, NULL, 0), OUTCOME_DONE);
    assert_int_equal(clear(0), OUTCOME_DONE);
    assert_int_equal(table.vips[0].prev, SLOT_NONE);
    assert_int_equal(move_vip(1, 2, REASON_CRASH), OUTCOME_DONE);
    assert_int_equal(table.vips[1].prev, SLOT_NONE); /* away from a cleared owner */
}

static void a_void_fence_does_not_move(void **state)
{
    struct move with;

    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    assert_int_equal(fence(0, NULL, 0), OUTCOME_DONE);
    with = move_of(0, 1, REASON_CRASH);
    assert_void(fence(0, &with, 1), OUTCOME_STALE);
}

static void void_moves(void **state)
{
    struct move late;

    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(add("y", "10.0.0.51/24"), OUTCOME_DONE);
    late = move_of(0, 0, REASON_NEW);
    assert_int_equal(move_vip(0, 1, REASON_NEW), OUTCOME_DONE);
    assert_void(move_moves(&late, 1), OUTCOME_STALE);
    assert_void(move_vip(0, 9, REASON_NEW), OUTCOME_STALE); /* no such node */
    table.nodes[2].witness = true;
    assert_void(move_vip(0, 2, REASON_NEW), OUTCOME_STALE);
    assert_void(move_vip(5, 0, REASON_NEW), OUTCOME_STALE); /* no such VIP */
    late.vip = VIPS_MAX;
    assert_void(move_moves(&late, 1), OUTCOME_STALE);
    moves[0] = move_of(0, 2, REASON_NEW);
    moves[1] = move_of(1, 0, REASON_NEW);
    assert_int_equal(move_moves(moves, 2), OUTCOME_DONE); /* the others count */
    assert_int_equal(table.vips[0].owner, 1);
    assert_int_equal(table.vips[1].owner, 0);
    assert_int_equal(del(COMMAND_VIP_DELETE, 1, 0), OUTCOME_DONE);
    assert_void(move_vip(1, 1, REASON_NEW), OUTCOME_STALE); /* deleted */
}

/* To where it is already: whom it waits for must not be forgotten. */
static void a_move_to_the_owner_keeps_prev(void **state)
{
    uint64_t moved;

    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 1, REASON_NEW), OUTCOME_DONE);
    moved = table.vips[0].moved;
    assert_int_equal(move_vip(0, 1, REASON_MANUAL), OUTCOME_DONE);
    assert_int_equal(table.vips[0].prev, 0);
    assert_true(table.vips[0].moved == moved);
    assert_int_equal(table.vips[0].settings.pinned, 1);
}

static enum outcome_code report_obstacles(int node, uint64_t id, int vip, uint64_t moved, struct obstacles obstacles)
{
    const struct conflict_item item = {.vip = (uint16_t)vip, .moved = moved, .obstacles = obstacles};
    struct command command = command_of(COMMAND_CONFLICT);

    command.conflict.node = (int8_t)node;
    command.conflict.id = id;
    command.conflict.n_items = 1;
    command.conflict.items = &item;
    return apply(&command);
}

static enum outcome_code report_conflict(int node, uint64_t id, int vip, uint64_t moved, enum conflict_kind kind)
{
    return report_obstacles(node, id, vip, moved, (struct obstacles){.conflict = {.kind = kind, .mac = {2, 0x66, 0, 0, 0, (uint8_t)kind}}});
}

static enum outcome_code report_refusal(int node, bool is_long)
{
    struct obstacles obstacles = {.refusal = {.kind = REFUSAL_KERNEL, .is_long = is_long}};

    return report_obstacles(node, table.nodes[node].id, 0, table.vips[0].moved, obstacles);
}

static void a_vip_from_nobody_is_fresh(void **state)
{
    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_false(table.vips[0].fresh);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    assert_true(table.vips[0].fresh);
    assert_int_equal(move_vip(0, 1, REASON_DRAIN), OUTCOME_DONE);
    assert_false(table.vips[0].fresh);
    assert_int_equal(move_vip(0, SLOT_NONE, REASON_DISABLED), OUTCOME_DONE);
    assert_false(table.vips[0].fresh);
    assert_int_equal(move_vip(0, 1, REASON_NEW), OUTCOME_DONE);
    assert_true(table.vips[0].fresh);
}

/* L0: by its owner, about the move by which that owned it. */
static void conflicts_begin_and_end(void **state)
{
    uint64_t id = table.nodes[0].id, changed;
    struct vip *vip = &table.vips[0];

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 0, REASON_NEW), OUTCOME_DONE);
    changed = table.changed;
    assert_void(report_conflict(1, table.nodes[1].id, 0, vip->moved, CONFLICT_TAKEN), OUTCOME_STALE);
    assert_void(report_conflict(0, id + 70, 0, vip->moved, CONFLICT_TAKEN), OUTCOME_STALE);
    assert_void(report_conflict(0, id, 0, vip->moved - 1, CONFLICT_TAKEN), OUTCOME_STALE);
    assert_void(report_conflict(0, id, 1, vip->moved, CONFLICT_TAKEN), OUTCOME_STALE);
    assert_void(report_conflict(0, id, VIPS_MAX, vip->moved, CONFLICT_TAKEN), OUTCOME_STALE);
    assert_void(report_conflict(0, id, 0, vip->moved, CONFLICT_NONE), OUTCOME_STALE);
    assert_int_equal(report_conflict(0, id, 0, vip->moved, CONFLICT_DEFENDED), OUTCOME_DONE);
    assert_int_equal(vip->obstacles.conflict.kind, CONFLICT_DEFENDED);
    assert_int_equal(vip->obstacles.conflict.mac[5], CONFLICT_DEFENDED);
    assert_int_equal(last_history()->kind, HISTORY_DEFENDED);
    assert_int_equal(last_history()->to, 0);
    assert_int_equal(last_history()->mac[1], 0x66);
    assert_void(report_conflict(0, id, 0, vip->moved, CONFLICT_DEFENDED), OUTCOME_STALE);
    assert_int_equal(report_conflict(0, id, 0, vip->moved, CONFLICT_NONE), OUTCOME_DONE);
    assert_int_equal(vip->obstacles.conflict.kind, CONFLICT_NONE);
    assert_int_equal(last_history()->kind, HISTORY_CONFLICT_END);
    assert_true(table.changed == changed); /* nobody need plan anew for it */
    assert_int_equal(report_conflict(0, id, 0, vip->moved, CONFLICT_YIELDED), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 1, REASON_MANUAL), OUTCOME_DONE);
    assert_int_equal(vip->obstacles.conflict.kind, CONFLICT_NONE);
    assert_int_equal(last_history()->mac[1], 0);
}

/* Which kernels refused a VIP outlasts its moves; it ends when something changes there, or somebody asks for it. */
static void refusals_are_remembered(void **state)
{
    struct vip *vip = &table.vips[0];
    struct command command = command_of(COMMAND_VIP_SET);

    assert_int_equal(add("web", "10.0.0.50/24"), OUTCOME_DONE);
    for (int node = 0; node < 3; node++) {
        assert_int_equal(move_vip(0, node, REASON_HEALTH), OUTCOME_DONE);
        assert_int_equal(report_refusal(node, false), OUTCOME_DONE);
        assert_int_equal(last_history()->kind, HISTORY_REFUSED);
        assert_true(table.changed == table.applied); /* there may be a better place */
        assert_true(vip->refused == (2ull << node) - 1);
    }
    assert_int_equal(report_refusal(2, true), OUTCOME_DONE);
    assert_true(vip->refused == 4); /* the others are asked again */
    vip->refused = 7;
    command.vip_set.vip = 0;
    command.vip_set.set = VIP_SET_PINNED;
    strcpy(command.vip_set.name, "web");
    command.vip_set.spec.settings.pinned = 0;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(vip->refused == 6);
    command.vip_set.spec.settings.pinned = 2; /* the owner, which still refuses it */
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(vip->refused == 6);
    assert_int_equal(report_conflict(2, table.nodes[2].id, 0, vip->moved, CONFLICT_NONE), OUTCOME_DONE);
    assert_true(vip->refused == 2);
    assert_int_equal(vip->obstacles.refusal.kind, REFUSAL_NONE);
}

static void a_pin_lasts_as_long_as_the_node_can(void **state)
{
    assert_int_equal(add("x", "10.0.0.50/24"), OUTCOME_DONE);
    assert_int_equal(move_vip(0, 0, REASON_MANUAL), OUTCOME_DONE);
    assert_int_equal(table.vips[0].settings.pinned, 0);
    assert_int_equal(move_vip(0, 1, REASON_REBALANCE), OUTCOME_DONE);
    assert_int_equal(table.vips[0].settings.pinned, 0);
    assert_int_equal(move_vip(0, 0, REASON_MANUAL), OUTCOME_DONE);
    struct move with = move_of(0, 1, REASON_CRASH);
    assert_int_equal(fence(0, &with, 1), OUTCOME_DONE);
    assert_int_equal(table.vips[0].settings.pinned, SLOT_NONE);
}

static void reports(void **state)
{
    struct command command = report_of(0);
    uint64_t changed, history;

    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.nodes[0].identity == 77 && table.changed == table.applied);
    assert_string_equal(table.nodes[0].version, "0.1.0");
    changed = table.changed;
    history = table.n_history;
    assert_int_equal(apply(&command), OUTCOME_DONE); /* nothing new */
    assert_true(table.changed == changed && table.n_history == history);
    report_links[0].n_prefixes = 2;
    report_links[0].prefixes[1] = prefix_of("2001:db8::1/64");
    assert_int_equal(apply(&command), OUTCOME_DONE); /* a change, but none of up or down */
    assert_true(table.changed == table.applied && table.n_history == history);
    report_links[0].up = false;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(last_history()->kind, HISTORY_LINKS);
    assert_string_equal(last_history()->subject, "a");
    assert_true(table.n_history == history + 1);
    command.report.witness = true;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.nodes[0].witness);
    command.report.identity = 78;
    assert_void(apply(&command), OUTCOME_INVALID);
    command.report.identity = 77;
    command.report.id++;
    assert_void(apply(&command), OUTCOME_STALE);
}

static void drain_leave_and_return(void **state)
{
    struct command command = command_of(COMMAND_DRAIN);

    command.drain.node = 1;
    command.drain.id = table.nodes[1].id;
    command.drain.on = true;
    strcpy(command.who, "uid 0 on a");
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.nodes[1].draining);
    assert_int_equal(last_history()->kind, HISTORY_DRAIN);
    assert_string_equal(last_history()->who, "uid 0 on a");
    uint64_t changed = table.changed;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.changed == changed);
    command.drain.on = false;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_int_equal(last_history()->kind, HISTORY_UNDRAIN);
    command.drain.id++;
    assert_void(apply(&command), OUTCOME_STALE);
    command = command_of(COMMAND_LEAVE);
    command.leave.node = 1;
    command.leave.id = table.nodes[1].id;
    command.leave.run = 5;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.nodes[1].leaving && table.nodes[1].leaving_run == 5);
    assert_int_equal(last_history()->kind, HISTORY_LEAVE);
    command = report_of(1);
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.nodes[1].leaving); /* the same run */
    command.report.run = 6;
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_false(table.nodes[1].leaving);
    assert_int_equal(last_history()->kind, HISTORY_RETURN);
}

static void settings_have_ranges(void **state)
{
    static const struct settings BAD[] = {
        {.announce_count = 0, .announce_interval_ms = 200, .announce_refresh_ms = 0}, {.announce_count = 101, .announce_interval_ms = 200, .announce_refresh_ms = 0}, {.announce_count = 5, .announce_interval_ms = 9, .announce_refresh_ms = 0}, {.announce_count = 5, .announce_interval_ms = 60001, .announce_refresh_ms = 0}, {.announce_count = 5, .announce_interval_ms = 200, .announce_refresh_ms = 999}, {.announce_count = 5, .announce_interval_ms = 200, .announce_refresh_ms = 1},
    };
    struct command command = command_of(COMMAND_SETTINGS);

    for (size_t i = 0; i < sizeof BAD / sizeof BAD[0]; i++) {
        command.settings = BAD[i];
        assert_void(apply(&command), OUTCOME_INVALID);
    }
    command.settings = (struct settings){.announce_count = 100, .announce_interval_ms = 10, .announce_refresh_ms = 0};
    assert_int_equal(apply(&command), OUTCOME_DONE);
    assert_true(table.settings.announce_count == 100 && table.changed == table.applied);
    assert_int_equal(last_history()->kind, HISTORY_SETTINGS);
}

static void who_may_own(void **state)
{
    struct vip_spec spec = spec_of("10.0.0.50/24");

    assert_int_equal(add_spec(&spec), OUTCOME_DONE);
    struct vip *vip = &table.vips[0];
    assert_true(table_may_own(&table, 0, vip));
    assert_string_equal(table_link_for(&table, 0, vip)->name, "eth0");
    vip->settings.nodes = 2;
    assert_false(table_may_own(&table, 0, vip));
    vip->settings.nodes = 1;
    table.nodes[0].links[0].up = false;
    assert_false(table_may_own(&table, 0, vip));
    table.nodes[0].links[0].up = true;
    table.nodes[0].draining = true;
    assert_false(table_may_own(&table, 0, vip));
    table.nodes[0].draining = false;
    table.nodes[0].leaving = true;
    assert_false(table_may_own(&table, 0, vip));
    table.nodes[0].leaving = false;
    table.nodes[0].witness = true;
    assert_false(table_may_own(&table, 0, vip));
    table.nodes[0].witness = false;
    table.nodes[0].status = NODE_FENCED;
    assert_false(table_may_own(&table, 0, vip));
    table.nodes[0].status = NODE_ADMITTED;
    assert_true(table_may_own(&table, 0, vip));
    table.nodes[0].links[0].prefixes[0] = prefix_of("10.0.1.1/24");
    assert_null(table_link_for(&table, 0, vip));
    assert_false(table_may_own(&table, 0, vip));
    strcpy(vip->settings.dev, "eth0"); /* asked for by name: the subnet does not matter */
    assert_true(table_may_own(&table, 0, vip));
    assert_false(table_may_own(&table, 40, vip));
}

static void takeover_precedes_its_fence_in_the_history(void **state)
{
    uint64_t first = table.n_history;

    table.takeover = (struct takeover){.number = 1, .index = table.applied, .node = table.nodes[0].id};
    assert_int_equal(fence(1, NULL, 0), OUTCOME_DONE);
    assert_int_equal(table.history[first % HISTORY_MAX].kind, HISTORY_TAKEOVER);
    assert_int_equal(last_history()->kind, HISTORY_FENCE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(takeover_precedes_its_fence_in_the_history),
        cmocka_unit_test(test_make_table_empty_has_the_result_of_table_init),
        cmocka_unit_test_setup(founded, empty),
        cmocka_unit_test_setup(bad_foundings, empty),
        cmocka_unit_test_setup(eight_voters_are_too_many, empty),
        T(a_life_of_a_node),
        T(stale_decisions_about_nodes),
        T(a_move_names_whom_to_wait_for),
        T(a_fence_with_its_moves),
        T(a_void_fence_does_not_move),
        T(void_moves),
        T(a_move_to_the_owner_keeps_prev),
        T(a_vip_from_nobody_is_fresh),
        T(conflicts_begin_and_end),
        T(refusals_are_remembered),
        T(a_pin_lasts_as_long_as_the_node_can),
        T(reports),
        T(drain_leave_and_return),
        T(settings_have_ranges),
        T(who_may_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
