/* Tests which nodes may serve a stateless VIP without a quorum, and in which order (stateless_scan.c,
 * stateless_scope.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buffer.h"
#include "core_bed.h"
#include "ownership/holder/stateless/stateless_decision.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/stateless/stateless_scope.h"
#include "table/vip/vip_texts.h"

#define NODE_A 0 /* The core under test is this node's. */
#define NODE_B 1
#define NODE_C 2
#define NODES_N 3
#define ONLY_A (1u << NODE_A)
#define ONLY_B (1u << NODE_B)
#define ONLY_C (1u << NODE_C)
#define CHECK_BIT 1u
#define STEP_NS (10 * MS)
#define STEPS_N 300 /* The last candidate has had its turn by then. */

enum verdict
{
    NO_CANDIDATE,
    UNFIT,
    LAST_RESORT, /* The node cannot serve the VIP, and holds it only if no better node does. */
    SERVES_DRAINED,
    SERVES,
};

enum check_use
{
    CHECK_UNUSED,
    CHECK_WEIGHTED,
    CHECK_REQUIRED,
    CHECK_REQUIRED_BY_GROUP,
    CHECK_REQUIRED_BY_OTHER_VIP,
};

/* How node a and the VIP differ from a healthy node and a plain VIP. */
struct situation
{
    bool is_no_member;
    bool is_witness;
    bool is_being_removed;
    bool is_drained;
    bool are_others_drained;
    bool is_holding_owner;
    bool does_check_release;
    bool is_shutting_down;
    bool is_yielding;
    bool has_met_host;
    bool is_managed;
    uint64_t allowed_nodes;
    bool lacks_link;
    bool is_link_down;
    const char *track; /* The node reports the interfaces up0, up1 and down0. */
    enum check_use check;
    bool does_check_pass;
    bool does_check_fail;
};

static struct vip *add_vip(struct bed *bed)
{
    struct vip *vip = &bed->table->vips[bed_vip(bed, 0)];

    bed_applied(bed);
    vip->settings.stateless = true;
    return vip;
}

static void arrange_node(struct bed *bed, const struct situation *situation)
{
    static const struct tracked_link TRACKED[] = {{"down0", false}, {"up0", true}, {"up1", true}};
    struct node *node = &bed->table->nodes[NODE_A];
    struct report *report = &bed->core->agent.report;

    node->witness = situation->is_witness;
    node->removing = situation->is_being_removed;
    node->draining = situation->is_drained;
    bed->table->nodes[NODE_B].draining = situation->are_others_drained;
    bed->table->nodes[NODE_C].draining = situation->are_others_drained;
    bit_put(bed->core->agent.present, 0, situation->is_holding_owner);
    bed->core->slot = situation->is_no_member ? SLOT_NONE : NODE_A;
    bed->core->shutdown.has_begun = situation->is_shutting_down;
    bed->core->pair.yield_at = situation->is_yielding ? bed->now : 0;
    bed->core->health.passing = situation->does_check_pass ? CHECK_BIT : 0;
    bed->core->health.failing = situation->does_check_fail ? CHECK_BIT : 0;
    report->n_links = situation->lacks_link ? 0 : 1;
    report->links[0].up = !situation->is_link_down;
    report->n_tracked = sizeof TRACKED / sizeof TRACKED[0];
    memcpy(report->tracked, TRACKED, sizeof TRACKED);
}

static void arrange_check(struct table *table, struct vip *vip, enum check_use use)
{
    switch (use) {
    case CHECK_UNUSED:
        break;
    case CHECK_WEIGHTED:
        vip->settings.checks = CHECK_BIT;
        break;
    case CHECK_REQUIRED:
        vip->settings.checks = CHECK_BIT;
        table->required = CHECK_BIT;
        break;
    case CHECK_REQUIRED_BY_GROUP:
        vip->group = 0;
        table->groups[0].checks = CHECK_BIT;
        table->required = CHECK_BIT;
        break;
    case CHECK_REQUIRED_BY_OTHER_VIP:
        table->required = CHECK_BIT;
        break;
    }
}

static void arrange_vip(struct table *table, struct vip *vip, const struct situation *situation)
{
    struct vip_texts texts = {0};

    TEXT_COPY(texts.track, situation->track != NULL ? situation->track : "");
    TEXT_COPY(texts.managed_by, situation->is_managed ? "kubernetes" : "");
    (void)table_set_vip_strings(table, (int)(vip - table->vips), &texts, VIP_SET_TRACK | VIP_SET_MANAGED_BY);
    vip->first_probe = situation->has_met_host ? FIRST_PROBE_MET_HOST : FIRST_PROBE_UNGUARDED;
    vip->settings.nodes = situation->allowed_nodes;
    vip->owner = situation->is_holding_owner ? NODE_A : NODE_B;
    table->checks[0].spec.release = situation->does_check_release;
    arrange_check(table, vip, situation->check);
}

/* Runs only the rule, on a link on which nobody answers. */
static enum verdict get_verdict(struct bed *bed)
{
    struct core *core = bed->core;

    link_decision_table_changed(core);
    core->due.vips = true;
    for (int i = 0; i < STEPS_N; i++) {
        bed->now += STEP_NS;
        bed->actions->n = bed->actions->n_logs = 0;
        link_decision_step(core, bed->now, bed->actions);
    }
    if (!core_holds_by_link(core, 0)) {
        return core->link.watches[0].stage == LINK_EXCLUDED ? UNFIT : NO_CANDIDATE;
    }
    enum link_fitness fitness = link_reports_get_fitness(core, NODE_A, 0);
    if (fitness >= LINK_FAILING) {
        return LAST_RESORT;
    }
    return fitness == LINK_DRAINED ? SERVES_DRAINED : SERVES;
}

static void test_each_reason_keeps_a_node_from_serving(void **state)
{
    static const struct
    {
        const char *name;
        enum verdict verdict;
        struct situation situation;
    } ROWS[] = {
        {"healthy", SERVES, {0}},
        {"no member", NO_CANDIDATE, {.is_no_member = true}},
        {"witness", NO_CANDIDATE, {.is_witness = true}},
        {"being removed", NO_CANDIDATE, {.is_being_removed = true}},
        {"shutting down", NO_CANDIDATE, {.is_shutting_down = true}},
        {"yielding to another branch", NO_CANDIDATE, {.is_yielding = true}},
        {"first probe met a host", NO_CANDIDATE, {.has_met_host = true}},
        {"not among the VIP's nodes", NO_CANDIDATE, {.allowed_nodes = ONLY_B | ONLY_C}},
        {"among the VIP's nodes", SERVES, {.allowed_nodes = ONLY_A | ONLY_C}},
        {"drained", SERVES_DRAINED, {.is_drained = true}},
        {"all drained", NO_CANDIDATE, {.is_drained = true, .are_others_drained = true}},
        {"all drained, and holding",
         SERVES_DRAINED,
         {.is_drained = true, .are_others_drained = true, .is_holding_owner = true}},
        {"drained, the VIP's only node", NO_CANDIDATE, {.is_drained = true, .allowed_nodes = ONLY_A}},
        {"drained, managed VIP", SERVES_DRAINED, {.is_drained = true, .is_managed = true}},
        {"drained, VIP bound here",
         SERVES,
         {.is_drained = true, .is_managed = true, .allowed_nodes = ONLY_A}},
        {"drained, VIP bound to b",
         NO_CANDIDATE,
         {.is_drained = true, .is_managed = true, .allowed_nodes = ONLY_B}},
        {"no interface in the subnet", UNFIT, {.lacks_link = true}},
        {"interface down", UNFIT, {.is_link_down = true}},
        {"tracked interfaces up", SERVES, {.track = "up0,up1"}},
        {"tracked interface down", LAST_RESORT, {.track = "down0"}},
        {"second tracked interface down", LAST_RESORT, {.track = "up0,down0"}},
        {"tracked interface unreported", LAST_RESORT, {.track = "missing0"}},
        {"required check passes", SERVES, {.check = CHECK_REQUIRED, .does_check_pass = true}},
        {"required check fails", LAST_RESORT, {.check = CHECK_REQUIRED, .does_check_fail = true}},
        {"releasing check fails",
         UNFIT,
         {.check = CHECK_REQUIRED, .does_check_fail = true, .does_check_release = true}},
        {"required check without a result", LAST_RESORT, {.check = CHECK_REQUIRED}},
        {"the same on the holder", SERVES, {.check = CHECK_REQUIRED, .is_holding_owner = true}},
        {"group's check fails", LAST_RESORT, {.check = CHECK_REQUIRED_BY_GROUP, .does_check_fail = true}},
        {"other VIP's check fails", SERVES, {.check = CHECK_REQUIRED_BY_OTHER_VIP, .does_check_fail = true}},
        {"weighted check fails", SERVES, {.check = CHECK_WEIGHTED, .does_check_fail = true}},
    };

    FOR_ALL(row, ROWS) {
        struct bed *bed = bed_open_up(NODES_N);
        struct vip *vip = add_vip(bed);

        arrange_node(bed, &row->situation);
        arrange_vip(bed->table, vip, &row->situation);
        enum verdict verdict = get_verdict(bed);
        bed_close(bed);
        if (verdict != row->verdict) {
            fail_msg("%s: the verdict is %d instead of %d", row->name, verdict, row->verdict);
        }
    }
}

struct order_row
{
    const char *order;
    int owner;
    uint16_t weights[NODES_N];
    uint16_t group_weights[NODES_N];
    uint64_t failing_nodes; /* A check of the weight 60 fails there. */
    bool is_apart_from_c;   /* It must be apart from a VIP of node c. */
    uint64_t closed_nodes;  /* A port fails there. */
};

static uint8_t list_prefers(const uint16_t weights[NODES_N], struct prefer *ret_prefers)
{
    uint8_t n_prefers = 0;

    for (int node = 0; node < NODES_N; node++) {
        if (weights[node] != 0) {
            ret_prefers[n_prefers] = (struct prefer){.node = (int8_t)node, .weight = weights[node]};
            n_prefers++;
        }
    }
    return n_prefers;
}

static void arrange_order(struct table *table, struct vip *vip, const struct order_row *row)
{
    vip->owner = (int8_t)row->owner;
    vip->group = 0;
    vip->settings.n_prefers = list_prefers(row->weights, vip->settings.prefers);
    table->groups[0].n_prefers = list_prefers(row->group_weights, table->groups[0].prefers);
    vip->settings.checks = CHECK_BIT;
    table->checks[0].spec.weight = 60;
    table->checks[0].failing = row->failing_nodes;
    table->learnt_ports.n = 1;
    table->learnt_ports.items[0] = (struct learnt_port){.number = 80, .sign_bits[2] = row->closed_nodes};
}

static bool goes_before(const struct bed *bed, unsigned vip, int node, int other)
{
    return link_scope_get_order(bed->core, vip, node) < link_scope_get_order(bed->core, vip, other);
}

static void test_the_owner_goes_first_and_then_the_preferred_nodes(void **state)
{
    static const struct order_row ROWS[] = {
        {"abc", .owner = SLOT_NONE},
        {"cab", .owner = NODE_C},
        {"cba", .owner = SLOT_NONE, .weights = {0, 50, 100}},
        {"bca", .owner = SLOT_NONE, .weights = {10, 50, 50}},
        {"acb", .owner = NODE_A, .weights = {0, 50, 100}},
        {"bac", .owner = SLOT_NONE, .weights = {0, 0, 100}, .group_weights = {0, 10, 0}},
        {"abc", .owner = NODE_A, .weights = {0, 50, 100}, .failing_nodes = ONLY_C},
        {"acb", .owner = NODE_A, .weights = {0, 30, 100}, .failing_nodes = ONLY_C},
        {"abc", .owner = NODE_A, .weights = {0, 50, 100}, .is_apart_from_c = true},
        {"abc", .owner = NODE_A, .weights = {0, 50, 100}, .closed_nodes = ONLY_C},
        {"cab", .owner = NODE_C, .closed_nodes = ONLY_C},
    };

    FOR_ALL(row, ROWS) {
        struct bed *bed = bed_open_up(NODES_N);
        struct vip *vip = add_vip(bed);
        char order[] = "???";

        if (row->is_apart_from_c) {
            struct vip *other = &bed->table->vips[bed_vip(bed, 1)];

            other->owner = NODE_C;
            other->settings.n_apart = 1;
            other->settings.apart[0] = 0;
        }
        arrange_order(bed->table, vip, row);
        link_scope_update(bed->core);
        for (int node = 0; node < NODES_N; node++) {
            int place = 0;
            for (int other = 0; other < NODES_N; other++) {
                place += goes_before(bed, 0, other, node);
            }
            assert_in_range(place, 0, NODES_N - 1);
            order[place] = (char)('a' + node);
        }
        assert_string_equal(order, row->order);
        bed_close(bed);
    }
}

static void test_the_vips_of_one_owner_have_different_successors(void **state)
{
    struct bed *bed = bed_open_up(NODES_N);
    struct vip *first = add_vip(bed);
    struct vip *second = &bed->table->vips[bed_vip(bed, 1)];

    first->owner = NODE_B;
    second->owner = NODE_B;
    link_scope_update(bed->core);
    assert_true(goes_before(bed, 0, NODE_A, NODE_C));
    assert_true(goes_before(bed, 1, NODE_C, NODE_A));
    bed_close(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_reason_keeps_a_node_from_serving),
        cmocka_unit_test(test_the_owner_goes_first_and_then_the_preferred_nodes),
        cmocka_unit_test(test_the_vips_of_one_owner_have_different_successors),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
