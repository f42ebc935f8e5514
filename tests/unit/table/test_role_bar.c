/* These tests cover the answers of role checks and the bar on stale primaries, for nodes and for backends. */

#include "table_bed.h"

#include "io/check/result.h"
#include "ownership/holder/damping.h"
#include "placement/plan.h"
#include "table/lookup.h"
#include "table/role.h"
#include "table/role_bar.h"

enum
{
    A = 1,
    B = 2,
    C = 4,
    D = 8,
};

/* ------------------------------------------------------------------ answers */

static void test_what_the_output_of_a_program_says(void **state)
{
    static const struct
    {
        const char *output;
        enum role_answer answer;
    } CASES[] = {
        {"replica", ROLE_ANSWER_REPLICA},
        {" replica: of 10.0.0.1", ROLE_ANSWER_REPLICA},
        {"unknown, too many clients", ROLE_ANSWER_UNKNOWN},
        {"replication is broken", ROLE_ANSWER_DOWN},
        {"replica-check: not found", ROLE_ANSWER_DOWN},
        {"no replica", ROLE_ANSWER_DOWN},
        {"", ROLE_ANSWER_DOWN},
    };

    FOR_ALL(row, CASES) {
        if (check_get_role_answer(check_classify_program_failure(row->output)) != row->answer) {
            fail_msg("%s", row->output);
        }
    }
}

static void test_what_a_series_of_runs_says(void **state)
{
    static const char LETTERS[] = "dur+"; /* in the order of enum role_answer */
    static const struct
    {
        const char *runs; /* `fall` is 3, and `rise` is 2. */
        char says;
    } CASES[] = {
        {"++dd", '+'}, {"++ddd", 'd'}, {"++uuu", 'u'}, {"++uud", 'u'}, {"++uuddd", 'd'}, {"++r", 'r'},
        {"r+", 'u'},   {"r++", '+'},   {"rd", 'u'},    {"rddd", 'd'},  {"dddr", 'r'},
    };

    FOR_ALL(row, CASES) {
        struct damping damping = {};

        for (const char *run = row->runs; *run != '\0'; run++) {
            (void)damping_add_role_answer(&damping, (enum role_answer)(strchr(LETTERS, *run) - LETTERS), 3, 2,
                                          0);
        }
        if (LETTERS[damping.verdict == DAMPING_PASSES ? ROLE_ANSWER_PRIMARY : damping.failure] != row->says) {
            fail_msg("%s", row->runs);
        }
    }
}

/* ------------------------------------------------------------------ nodes */

struct story
{
    const char *what;
    const char *steps; /* They begin when a passes, and owns the VIP. */
    uint64_t expected;
};

static void report_result(int node, char answer)
{
    struct command command = command_of(COMMAND_HEALTH);

    command.health.node = (int8_t)node;
    command.health.id = table.nodes[node].id;
    command.health.checks = table.checks_index;
    command.health.passing = answer == '+';
    command.health.failing = answer != '+' && answer != '?';
    command.health.replicas = answer == 'r';
    command.health.unknown = answer == 'u';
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

static void unbar(int node)
{
    struct command command = command_of(COMMAND_UNBAR);

    TEXT_COPY(command.unbar.check, "primary");
    command.unbar.node = (int8_t)node;
    command.unbar.id = table.nodes[node].id;
    assert_int_equal(apply(&command), OUTCOME_DONE);
}

static void allow_nodes(uint64_t nodes)
{
    struct command command = set_of(0, VIP_SET_NODES);

    command.vip_set.spec.settings.nodes = nodes;
    assert_int_equal(apply(&command), OUTCOME_DONE);
}

static void upgrade(void)
{
    struct command command = command_of(COMMAND_FORMAT);

    command.format = FORMAT_LAST;
    command.upgrade.was = table.format;
    command.upgrade.format = FORMAT_LAST;
    assert_int_equal(apply(&command), OUTCOME_DONE);
}

/* Runs one step of a story, which is a letter for the event and the name of its node. */
static void run_step(char event, int node)
{
    switch (event) {
    case '+': /* The node says `primary`. */
    case 'r': /* It says `replica`. */
    case 'u': /* It says `unknown`. */
    case '-': /* It says `down`. */
    case '?': /* Its daemon has restarted, and has no result yet. */
        report_result(node, event);
        break;
    case 'O': /* It becomes the owner. */
        assert_int_equal(move_vip(0, node, REASON_HEALTH), OUTCOME_DONE);
        break;
    case 'F':
        assert_int_equal(fence(node, nullptr, 0), OUTCOME_DONE);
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
    case 'U':
        unbar(node);
        break;
    case 'X': /* The VIP no longer allows the node. */
        allow_nodes((A | B | C | D) & ~(1u << node));
        break;
    case 'I': /* It allows all nodes again. */
        allow_nodes(0);
        break;
    case 'G': /* The node is the last one to be upgraded. */
        upgrade();
        break;
    default:
        fail();
    }
}

/* Makes the moves that the leader would propose. Returns the VIP's owner as a set, unless it is fenced. */
static uint64_t follow_planner(void)
{
    static struct plan_scratch scratch;
    struct plan_input input = {.table = &table};

    FOR_EACH_NODE(slot, node, &table) {
        input.usable |= (uint64_t)(node->status == NODE_ADMITTED) << slot;
    }
    uint32_t n_moves = plan_moves(&input, &scratch, moves, VIPS_MAX);
    if (n_moves > 0) {
        assert_int_equal(move_moves(moves, n_moves), OUTCOME_DONE);
    }
    return table.vips[0].owner != SLOT_NONE ? input.usable & UINT64_C(1) << table.vips[0].owner : 0;
}

static void begin_story(enum check_kind kind, uint32_t format)
{
    assert_int_equal(start(nullptr), 0);
    table.format = format;
    table.checks[0] = (struct check){.spec = {.name = "primary", .kind = kind, .role = true, .release = true},
                                     .changed = 1};
    table.checks_index = 1;
    lookup_checks(&table);
    assert_int_equal(add("db", "10.0.0.50/24"), OUTCOME_DONE);
    table.vips[0].settings.checks = 1;
    run_step('+', 0);
    run_step('O', 0);
}

static void expect_eligible_nodes(const struct story *story, enum check_kind kind, uint32_t format)
{
    uint64_t eligible = 0;

    begin_story(kind, format);
    for (size_t i = 0; i < strlen(story->steps); i += 3) {
        run_step(story->steps[i], story->steps[i + 1] - 'a');
    }
    table_copy(&copy, &table); /* A dry run must see the bars too. */
    FOR_NODES(node, &copy) {
        eligible |= (uint64_t)table_may_own(&copy, node, &copy.vips[0]) << node;
    }
    if (eligible != story->expected) {
        fail_msg("%s: in format %u, the eligible nodes are %ju", story->what, format, eligible);
    }
}

static void expect_owner(const struct story *story, enum check_kind kind, uint32_t format)
{
    uint64_t owner = A;

    begin_story(kind, format);
    for (size_t i = 0; i < strlen(story->steps); i += 3) {
        run_step(story->steps[i], story->steps[i + 1] - 'a');
        owner = follow_planner();
    }
    if (owner != story->expected) {
        fail_msg("%s: the owner is %ju", story->what, owner);
    }
}

/* In format 10, these rules hold for programs too. */
static void test_which_nodes_may_have_the_vip_without_a_program(void **state)
{
    static const struct story CASES[] = {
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
        {"a former primary is not barred", "-a +b Ob -b +a", A},
    };

    FOR_ALL(story, CASES) {
        expect_eligible_nodes(story, CHECK_HTTP, FORMAT_LAST);
        expect_eligible_nodes(story, CHECK_EXEC, ROLE_BAR_FORMAT);
    }
}

static void test_which_node_gets_the_vip_with_a_program(void **state)
{
    static const struct story CASES[] = {
        {"a former primary that boots while the real one is down", "Fa +b Fb Aa ?a +a", 0},
        {"or that is restarted", "-a +b -b +a", 0},
        {"the real one gets the VIP back", "-a +b -b +a +b", B},
        {"time ends no bar", "-a +b Ea -b +a", 0},
        {"nor does the answer unknown", "-a +b ua -b +a", 0},
        {"the answer replica does", "-a +b ra -b +a", A},
        {"but not one from before the promotion", "rb -a +b ra -b +a -a +b", 0},
        {"a primary without a successor may return", "-a rb +a", A},
        {"a switchover with an overlap", "rb +b ra", B},
        {"and back", "rb +b ra +a rb", A},
        {"a long overlap bars the newcomer", "+b Bb -a", 0},
        {"a restart of the primary's daemon changes nothing", "?a +b", A},
        {"but a primary that was down has no claim", "-a ?a +b", B},
        {"unknown releases nothing", "rb ua", A},
        {"not after a restart either", "ua ?a ua", A},
        {"until another server passes", "ua +b", B},
        {"which bars the busy one", "ua +b -b +a", 0},
        {"or until it is down", "ua -a", 0},
        {"unknown gains nothing", "-a ua", 0},
        {"unbar lets a former primary return", "-a +b -b +a Ua", A},
        {"and bars the one that it replaces", "-a +b -b +a Ua -a +b", 0},
        {"but takes nothing from a primary", "-a +b +a Ua", B},
        {"a move does", "-a +b +a Ma", A},
        {"and bars the other", "-a +b +a Ma -a", 0},
        {"a move to a stopped server displaces nobody", "-a +b Ma", B},
        {"a primary is remembered while the VIP excludes it", "-a Xa ?a +b Ia -b +a", 0},
    };

    FOR_ALL(story, CASES) {
        expect_owner(story, CHECK_EXEC, FORMAT_LAST);
    }
    expect_owner(&(struct story){"a timeout of any check releases nothing", "ua", A}, CHECK_HTTP,
                 FORMAT_LAST);
}

static void test_the_upgrade_keeps_the_owner_and_the_bars(void **state)
{
    static const struct story CASES[] = {
        {"a bar stays", "+b Bb Ga -a", 0},
        {"the owner stays beside a contender", "-a +b +a Ga", B},
        {"also without a result", "-a +b +a ?b Gb +b", B},
        {"it is barred when it gets a successor", "?a Ga +a -a +b -b +a", 0},
        {"earlier primaries are not", "-a +b Ga -b +a", A},
    };

    FOR_ALL(story, CASES) {
        expect_owner(story, CHECK_EXEC, ROLE_BAR_FORMAT);
    }
}

static void test_vips_on_separate_nodes_have_their_own_primaries(void **state)
{
    struct vip_spec other = spec_of("10.0.0.51/24");

    begin_story(CHECK_EXEC, FORMAT_LAST);
    allow_nodes(A | B);
    other.settings.nodes = C | D;
    other.settings.checks = 1;
    assert_int_equal(add_spec(&other), OUTCOME_DONE);
    run_step('+', 2);
    run_step('-', 0);
    run_step('+', 1);
    assert_int_equal(table.checks[0].bar.primary, B | C);
    assert_int_equal(table.checks[0].bar.barred, A);
}

static void test_a_barred_owner_loses_the_vip_while_it_is_away(void **state)
{
    begin_story(CHECK_EXEC, FORMAT_LAST);
    table.checks[0].spec.release = false;
    table.nodes[1].draining = true;
    run_step('F', 0);
    run_step('+', 1);
    assert_int_equal(follow_planner(), 0);
    assert_int_equal(table.vips[0].owner, SLOT_NONE);
}

static void test_a_dead_replica_needs_a_program_that_knows_replicas(void **state)
{
    begin_story(CHECK_EXEC, FORMAT_LAST);
    run_step('-', 1);
    assert_int_equal(role_find_dead_replicas(&table.checks[0]), 0);
    assert_true(role_can_move_vip(&table, &table.vips[0], B));
    run_step('r', 1);
    run_step('-', 1);
    assert_int_equal(role_find_dead_replicas(&table.checks[0]), B);
    assert_false(role_can_move_vip(&table, &table.vips[0], B));
}

/* The oracle knows only who has had the VIP, and who has said `replica`. */
static void test_no_random_story_leads_to_a_former_primary(void **state)
{
    static const char EVENTS[] = "+++rru--?FB";
    unsigned seed = 1;
    unsigned n_changes = 0;
    uint64_t last_owner = A;
    uint64_t stale = 0;

    begin_story(CHECK_EXEC, FORMAT_LAST);
    for (int step = 0; step < 5000; step++) {
        int node = rand_r(&seed) % 3;
        char event = EVENTS[(size_t)rand_r(&seed) % strlen(EVENTS)];

        if (table.nodes[node].status != NODE_ADMITTED) {
            event = 'A';
        }
        run_step(event, node);
        uint64_t owner = follow_planner();
        if (owner != 0 && owner != last_owner) {
            stale |= last_owner;
            last_owner = owner;
            n_changes++;
        }
        stale &= ~table.checks[0].replicas;
        if ((owner & stale) != 0) {
            fail_msg("step %d gives the VIP to a former primary", step);
        }
    }
    assert_true(n_changes > 100);
}

/* ------------------------------------------------------------------ backends */

struct backends_case
{
    const char *what;
    struct role_state state;
    struct service_health health;
    uint32_t used; /* These get new clients, and keep their connections. */
    uint64_t primary, barred;
    struct role_evidence evidence;
};

static struct service make_service(enum check_kind kind, const struct role_state *state)
{
    struct service service = {.n_backends = 3, .refuse = true, .check = {.kind = kind, .role = true}};

    (void)role_bar_set_state_of_backends(&service, state);
    return service;
}

static void expect_backends(const struct backends_case *row, enum check_kind kind)
{
    const struct service service = make_service(kind, &row->state);
    const struct role_decision decision = role_bar_decide_backends(&service, &row->health, FORMAT_LAST);
    uint32_t checked = row->health.passing | row->health.failing;

    if (service_select_backends_for_new_flows(&service, &row->health, nullptr) != row->used ||
        (service_select_backends_keeping_flows(&service, &row->health) & checked) != row->used ||
        decision.state.primary != row->primary || decision.state.barred != row->barred ||
        memcmp(&decision.evidence, &row->evidence, sizeof row->evidence) != 0) {
        fail_msg("%s", row->what);
    }
}

/* clang-format off */
static void test_which_backends_get_clients_without_a_program(void **state)
{
    static const struct backends_case CASES[] = {
        {"the first to pass is the primary", {}, {.passing = B, .failing = A | C}, B, B, 0, {}},
        {"a second one gets nothing", {.primary = B}, {.passing = A | B, .failing = C}, B, B, 0, {.overlapping = A}},
        {"nor while the primary has no result", {.primary = B}, {.passing = A, .failing = C}, 0, B, 0, {}},
        {"it follows a primary that fails", {.primary = B}, {.passing = A, .failing = B | C}, A, A, 0, {}},
        {"unless it is barred", {.primary = B, .barred = A}, {.passing = A, .failing = B | C}, 0, B, A, {}},
        {"a third one can still follow", {.primary = B, .barred = A}, {.passing = A | C, .failing = B}, C, C, A, {}},
        {"a barred one is demoted", {.primary = B, .barred = A}, {.passing = B, .failing = A | C}, B, B, A, {.demoted = A}},
        {"but not without a primary", {.primary = B, .barred = A}, {.failing = A | B | C}, 0, B, A, {}},
        {"a timeout releases nothing", {.primary = B}, {.failing = A | B | C, .unknown = A | B}, B, B, 0, {}},
        {"and regains nothing", {.primary = B, .retired = B}, {.failing = A | B | C, .unknown = B}, 0, B, 0, {}},
    };

    FOR_ALL(row, CASES) {
        expect_backends(row, CHECK_HTTP);
    }
}

static void test_which_backends_get_clients_with_a_program(void **state)
{
    static const struct backends_case CASES[] = {
        {"a successor bars the primary", {.primary = B}, {.passing = A, .failing = B | C}, A, A, B, {}},
        {"also a busy one", {.primary = B}, {.passing = A, .failing = B | C, .unknown = B}, A, A, B, {}},
        {"but no replica", {.primary = B}, {.passing = A, .failing = B | C, .replicas = B}, A, A, 0, {}},
        {"a stopped server is not demoted", {.primary = B, .barred = A}, {.passing = B, .failing = A | C}, B, B, A, {}},
        {"a replica is", {.primary = B, .barred = A}, {.failing = A | B | C, .replicas = A}, 0, B, 0, {}},
    };

    FOR_ALL(row, CASES) {
        expect_backends(row, CHECK_EXEC);
    }
}
/* clang-format on */

static void test_only_a_working_backend_displaces_the_primary_by_force(void **state)
{
    const struct role_state before = {.primary = B, .barred = A};
    struct service service = make_service(CHECK_EXEC, &before);

    role_bar_lift_from_backend(&service, 0, FORMAT_LAST);
    assert_true(service.backends[0].owns_role);
    assert_int_equal(role_bar_get_barred_backends(&service), B);

    service = make_service(CHECK_EXEC, &before);
    service.backends[0].has_failed = true;
    role_bar_lift_from_backend(&service, 0, FORMAT_LAST);
    assert_true(service.backends[1].owns_role);
    assert_int_equal(role_bar_get_barred_backends(&service), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_the_output_of_a_program_says),
        cmocka_unit_test(test_what_a_series_of_runs_says),
        cmocka_unit_test(test_which_nodes_may_have_the_vip_without_a_program),
        cmocka_unit_test(test_which_node_gets_the_vip_with_a_program),
        cmocka_unit_test(test_the_upgrade_keeps_the_owner_and_the_bars),
        cmocka_unit_test(test_vips_on_separate_nodes_have_their_own_primaries),
        cmocka_unit_test(test_a_barred_owner_loses_the_vip_while_it_is_away),
        cmocka_unit_test(test_a_dead_replica_needs_a_program_that_knows_replicas),
        cmocka_unit_test(test_no_random_story_leads_to_a_former_primary),
        cmocka_unit_test(test_which_backends_get_clients_without_a_program),
        cmocka_unit_test(test_which_backends_get_clients_with_a_program),
        cmocka_unit_test(test_only_a_working_backend_displaces_the_primary_by_force),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
