/* Commands about nodes and about the cluster as a whole. */

#include <string.h>

#include "base/buffer.h"
#include "table/apply/apply.h"
#include "table/branch.h"
#include "table/vip/blocked.h"
#include "table/condition.h"
#include "table/detail.h"
#include "table/vip/fallback.h"
#include "table/format.h"
#include "table/lookup.h"
#include "table/bgp.h"
#include "table/stored/defaults.h"
#include "table/role.h"
#include "table/vip/track.h"
#include "table/upgrade.h"

/* ------------------------------------------------------------------ the founding */

static bool check_founders(const struct apply *apply)
{
    const struct found_node *nodes = apply->command->found.nodes;
    unsigned n = apply->command->found.n_nodes;
    unsigned voters = 0;

    for (unsigned i = 0; i < n; i++) {
        if (!check_name(apply, "node", nodes[i].name)) {
            return false;
        }
        voters += nodes[i].role == ROLE_VOTER;
        FOR_FIRST(node, nodes, i) {
            if (node->id == nodes[i].id || streq(node->name, nodes[i].name)) {
                return refuse(apply, OUTCOME_INVALID, "node %s is listed twice", nodes[i].name);
            }
        }
        if (nodes[i].id == 0) {
            return refuse(apply, OUTCOME_INVALID, "node %s has no id", nodes[i].name);
        }
    }
    if (voters < 1 || voters > VOTERS_MAX || n > NODES_MAX) {
        return refuse(apply, OUTCOME_LIMIT, "a cluster must have 1 to 7 voters and at most 64 nodes");
    }
    return true;
}

static void found_node(const struct apply *apply, int slot, const struct found_node *from)
{
    struct node *node = &apply->table->nodes[slot];

    node_clear(node);
    node->used = true;
    node->id = from->id;
    memcpy(node->name, from->name, sizeof node->name);
    node->at = from->at;
    node->listed = true;
    node->status = NODE_CLEARED; /* until it reports that it stands at its addition (L4) */
    node->fence = node->since = node->added = apply->index;
    node->since_ms = apply->command->at_ms;
    if (from->role == ROLE_VOTER) {
        apply->table->voters |= 1ull << slot;
    }
    if (from->id >= apply->table->next_id) {
        apply->table->next_id = from->id + 1;
    }
    apply_role(apply->table, slot);
}

/* As many voters as were founded, made odd. */
static uint8_t voters_wanted(uint64_t voters)
{
    int n = __builtin_popcountll(voters) | 1;

    return (uint8_t)MAX(n, 3);
}

void apply_found(const struct apply *apply)
{
    const struct command *command = apply->command;
    struct table *table = apply->table;

    if (table->cluster_id != 0) {
        refuse(apply, OUTCOME_STALE, "cluster %s has already been bootstrapped", table->cluster);
        return;
    }
    if (command->found.cluster_id == 0) {
        refuse(apply, OUTCOME_INVALID, "the cluster id must not be zero");
        return;
    }
    if (!check_name(apply, "cluster", command->found.cluster) || !check_timing(apply, &command->found.timing) ||
        !check_settings(apply, &command->found.settings) || !check_founders(apply)) {
        return;
    }
    memcpy(table->cluster, command->found.cluster, sizeof table->cluster);
    table->cluster_id = command->found.cluster_id;
    table->format = command->format ? command->format : FORMAT_FIRST; /* the founding's own */
    table->timing = command->found.timing;
    table->settings = command->found.settings;
    defaults_fill_missing(&table->settings, command->format);
    table->settings.timing = table->timing;
    for (int i = 0; i < command->found.n_nodes; i++) {
        found_node(apply, i, &command->found.nodes[i]);
    }
    table->voters_index = apply->index;
    table->voters_told = table->voters;
    table->voting = (struct voting){.count = voters_wanted(table->voters), .replace_ms = VOTER_REPLACE_MS};
    table->next_slot = (int8_t)(command->found.n_nodes % NODES_MAX);
    apply_add_simple_history_event(apply, HISTORY_FOUND, table->cluster);
    apply_mark_table_changed(apply);
}

/* ------------------------------------------------------------------ fence, clear, admit */

static void set_status(const struct apply *apply, int slot, enum node_status status, enum history_kind kind)
{
    struct node *node = &apply->table->nodes[slot];

    node->status = status;
    node->since = apply->index;
    node->since_ms = apply->command->at_ms;
    apply_role(apply->table, slot);
    apply_record_node_change(apply, kind, REASON_NEW, slot);
}

static void stale_node(const struct apply *apply, int slot)
{
    refuse(apply, OUTCOME_STALE, "the status of node %s changed in the meantime", apply->table->nodes[slot].name);
}

/* The moves that follow from a fence are in the same entry (L1), and see the node as fenced. */
void apply_fence(const struct apply *apply)
{
    int slot = apply->command->fence.node;

    if (!check_node(apply, slot)) {
        return;
    }
    struct node *node = &apply->table->nodes[slot];
    if (node->status != NODE_ADMITTED || (RULE(L0) && node->gen != apply->command->fence.gen)) {
        return stale_node(apply, slot);
    }
    apply_takeover_to_history(apply); /* The takeover is the cause of this fence, so it comes first. */
    bgp_record_stale_routes(apply->table, slot);
    set_status(apply, slot, NODE_FENCED, HISTORY_FENCE);
    node->fence = apply->index;
    (void)apply_moves(apply, apply->command->fence.moves, apply->command->fence.n_moves);
}

void apply_clear(const struct apply *apply)
{
    int slot = apply->command->node.node;
    struct table *table = apply->table;

    if (!check_node(apply, slot)) {
        return;
    }
    if (table->nodes[slot].status != NODE_FENCED ||
        (RULE(L0) && table->nodes[slot].since != apply->command->node.since)) {
        return stale_node(apply, slot);
    }
    set_status(apply, slot, NODE_CLEARED, HISTORY_CLEAR);
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (vip->used && vip->prev == slot) {
            vip->prev = SLOT_NONE;
        }
    }
}

/* A fenced node may come back without a clear: where `prev` names it, its own `released` settles the move. */
void apply_admit(const struct apply *apply)
{
    int slot = apply->command->node.node;

    if (!check_node(apply, slot)) {
        return;
    }
    struct node *node = &apply->table->nodes[slot];
    if (node->status == NODE_ADMITTED || (RULE(L0) && node->since != apply->command->node.since)) {
        return stale_node(apply, slot);
    }
    set_status(apply, slot, NODE_ADMITTED, HISTORY_ADMIT);
    bgp_forget_stale_routes(apply->table, slot);
    apply_forget_refusals(apply, slot);
    node->gen = RULE(L4_GEN) || node->gen == 0 ? apply->index : node->gen;
}

/* ------------------------------------------------------------------ what a node says of itself */

/* Those that VIPs track. */
static void report_tracked(const struct apply *apply, int slot)
{
    const struct command *command = apply->command;
    struct node *node = &apply->table->nodes[slot];
    unsigned n = MIN(command->report.n_tracked, TRACKED_MAX);

    if (tracked_links_equal(node->tracked, node->n_tracked, command->report.tracked, n)) {
        return;
    }
    memset(node->tracked, 0, sizeof node->tracked);
    memcpy(node->tracked, command->report.tracked, n * sizeof node->tracked[0]);
    node->n_tracked = (uint8_t)n;
    apply_mark_table_changed(apply);
}

/* What failed there may work now. That the node is answered for the first time, or no more, is no reason to think so. */
/* Whether all that are up of `a` are up in `b`. */
static bool stay_up(const struct link *a, unsigned n_a, const struct link *b, unsigned n_b)
{
    FOR_FIRST(link, a, n_a) {
        const struct link *same = link_named(b, n_b, link->name);
        if (link->up && (same == NULL || !same->up)) {
            return false;
        }
    }
    return true;
}

static bool may_hold_now(const struct node *node, const struct link *now, unsigned n)
{
    if (n != node->n_links) {
        return true;
    }
    for (unsigned i = 0; i < n; i++) {
        const struct link *before = &node->links[i];
        struct link link = now[i];

        if (before->alone_ms != 0 && link.alone_ms == 0) {
            return true;
        }
        link.answered = before->answered;
        link.alone_ms = before->alone_ms;
        if (!links_equal(before, 1, &link, 1, true)) {
            return true;
        }
    }
    return false;
}

static void report_neighbors(const struct apply *apply, int slot)
{
    const struct command *command = apply->command;
    struct node *node = &apply->table->nodes[slot];

    /* No plan depends on the details, which change with each route. */
    if (!neighbors_equal_without_details(node->neighbors, node->n_neighbors, command->report.neighbors, command->report.n_neighbors)) {
        apply_mark_table_changed(apply);
    }
    memset(node->neighbors, 0, sizeof node->neighbors);
    memcpy(node->neighbors, command->report.neighbors, command->report.n_neighbors * sizeof node->neighbors[0]);
    node->n_neighbors = command->report.n_neighbors;
}

static bool loses_routers(const struct node *node, const struct link *now, unsigned n)
{
    unsigned had = 0, has = 0;

    FOR_FIRST(link, node->links, node->n_links) {
        had |= link->bgp;
    }
    FOR_FIRST(link, now, n) {
        has |= link->bgp;
    }
    return (had & ~has) != 0;
}

static void report_links(const struct apply *apply, int slot)
{
    const struct command *command = apply->command;
    struct node *node = &apply->table->nodes[slot];

    if (links_equal(node->links, node->n_links, command->report.links, command->report.n_links, true)) {
        return;
    }
    if (node->identity != 0 &&
        !(stay_up(node->links, node->n_links, command->report.links, command->report.n_links) &&
          stay_up(command->report.links, command->report.n_links, node->links, node->n_links))) {
        apply_add_history_event(apply, HISTORY_LINKS, REASON_NEW, SLOT_NONE, slot, node->name);
    } else if (apply->table->format >= LOST_ROUTERS_FORMAT && apply->table->settings.bgp_as != 0 && loses_routers(node, command->report.links, command->report.n_links)) {
        apply_add_history_event(apply, HISTORY_LINKS, REASON_HEALTH, SLOT_NONE, slot, node->name);
    }
    bool is_reason = may_hold_now(node, command->report.links, command->report.n_links);
    links_assign(node->links, &node->n_links, command->report.links, command->report.n_links);
    if (is_reason) {
        apply_forget_refusals(apply, slot);
    }
    apply_mark_table_changed(apply);
}

static void report_faults(const struct apply *apply, int slot)
{
    const struct node_faults *reported = &apply->command->report.faults;
    struct node *node = &apply->table->nodes[slot];

    if (node_faults_equal(&node->faults, reported)) {
        return;
    }
    FOR_FIRST(type, NODE_FAULT_TYPES, NODE_FAULTS_N) {
        bool has_fault = node_faults_include(reported, type);
        bool is_harmless = apply->command->report.witness && condition_has_effect(type->condition, EFFECT_BARS_HOLDING);

        if (!is_harmless && has_fault != node_faults_include(&node->faults, type)) {
            apply_add_history_event(apply, has_fault ? type->begin_event : type->end_event, REASON_NEW, SLOT_NONE, slot, node->name);
        }
    }
    blocked_clear_refusals(apply->table, slot);
    node->faults = *reported;
    apply_mark_table_changed(apply);
}

void apply_report(const struct apply *apply)
{
    const struct command *command = apply->command;
    int slot = command->report.node;

    if (!check_node_id(apply, slot, command->report.id)) {
        return;
    }
    struct node *node = &apply->table->nodes[slot];
    if (command->report.identity == 0 || (node->identity != 0 && node->identity != command->report.identity)) {
        refuse(apply, OUTCOME_INVALID, "node %s is not using the data directory with which it joined", node->name);
        return;
    }
    if (!node_may_have(node, command->report.credential)) { /* format 1 has none */
        refuse(apply, OUTCOME_INVALID, "node %s is not using the credential with which it joined", node->name);
        return;
    }
    if (command->report.n_links > link_names_limit(apply->table->format)) {
        refuse(apply, OUTCOME_LIMIT, "node %s reports more than %u interfaces", node->name, link_names_limit(apply->table->format));
        return;
    }
    if (node->links_full != command->report.links_full) {
        node->links_full = command->report.links_full;
        apply_mark_table_changed(apply);
    }
    if (apply->table->format >= BRANCH_FORMAT && node->yielded_ms != command->report.yielded_ms) {
        node->yielded_ms = command->report.yielded_ms;
        apply_record_node_change(apply, HISTORY_YIELDED_BRANCH, REASON_NEW, slot);
    }
    node->kernel_errors = command->report.kernel_errors; /* They are only shown, so no plan becomes outdated. */
    report_links(apply, slot);
    report_faults(apply, slot);
    report_tracked(apply, slot);
    report_neighbors(apply, slot);
    if (node->identity == 0 || node->witness != command->report.witness ||
        node->reads_first != command->report.reads_first || node->reads_last != command->report.reads_last ||
        !streq(node->version, command->report.version) ||
        memcmp(node->credential, command->report.credential, CREDENTIAL_SIZE) != 0) {
        memcpy(node->credential, command->report.credential, CREDENTIAL_SIZE);
        node->reads_first = command->report.reads_first;
        node->reads_last = command->report.reads_last;
        node->identity = command->report.identity;
        node->witness = command->report.witness;
        memcpy(node->version, command->report.version, sizeof node->version);
        apply_mark_table_changed(apply);
    }
    if (node->leaving && node->leaving_run != command->report.run) {
        node->leaving = false;
        node->leaving_run = 0;
        apply_record_node_change(apply, HISTORY_RETURN, REASON_NEW, slot);
    }
}

/* ------------------------------------------------------------------ drain, leave */

void apply_drain(const struct apply *apply)
{
    int slot = apply->command->drain.node;
    bool on = apply->command->drain.on;

    if (!check_node_id(apply, slot, apply->command->drain.id)) {
        return;
    }
    struct node *node = &apply->table->nodes[slot];
    if (node->removing && !on) {
        refuse(apply, OUTCOME_CONFLICT, "node %s is being removed", node->name);
        return;
    }
    if (on && (!node->draining || fallback_does_repeated_drain_retry(apply->table, slot))) {
        fallback_apply_drain(apply->table, slot);
        apply_mark_table_changed(apply);
    }
    if (on) {
        apply_record_forced_drain(apply, slot);
    }
    if (node->draining != on) {
        node->draining = on;
        apply_record_drain_time_and_user(apply, node);
        apply_record_node_change(apply, on ? HISTORY_DRAIN : HISTORY_UNDRAIN, REASON_DRAIN, slot);
    }
}

void apply_leave(const struct apply *apply)
{
    int slot = apply->command->leave.node;

    if (!check_node_id(apply, slot, apply->command->leave.id)) {
        return;
    }
    struct node *node = &apply->table->nodes[slot];
    if (!node->leaving || node->leaving_run != apply->command->leave.run) {
        node->leaving = true;
        node->leaving_run = apply->command->leave.run;
        apply_record_node_change(apply, HISTORY_LEAVE, REASON_DRAIN, slot);
    }
}

/* ------------------------------------------------------------------ format */

/* Also where this node does not read the new one: its table stands as everybody's does, and whoever applies it stops. */
void apply_format(const struct apply *apply)
{
    struct table *table = apply->table;
    uint32_t format = apply->command->upgrade.format;
    int slot;
    /* A node that can decode the entry reads the entry's own format, whatever it has last reported. */
    uint32_t readable = MAX(format_common(table, &slot), apply->command->format);

    if (apply->command->upgrade.was != table->format || format <= table->format || readable < format) {
        refuse(apply, OUTCOME_STALE, "not every node supports that data format");
        return;
    }
    if (table->format < ROLE_BAR_FORMAT && format >= ROLE_BAR_FORMAT) {
        role_switch_to_safe_defaults(table);
    }
    defaults_switch_format(table, format);
    if (format >= SESSIONS_FORMAT) {
        apply_migrate_requests_to_sessions(apply);
    }
    apply_add_simple_history_event(apply, HISTORY_FORMAT, FORMAT_TEMP("%u", format));
    apply_mark_table_changed(apply);
}
