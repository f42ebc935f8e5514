/* Who is a member, who gets the log, who votes (L5). docs/design/membership.md has the whole. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/apply/former.h"
#include "table/vip/readiness.h"
#include "table/detail.h"
#include "table/vip/fallback.h"
#include "table/format.h"
#include "table/managed.h"

/* ------------------------------------------------------------------ roles */

void apply_role(struct table *table, int node)
{
    struct node *at = &table->nodes[node];

    if (has_bit(table->voters, node)) {
        at->role = ROLE_VOTER;
    } else {
        bool ready = at->status == NODE_ADMITTED && at->listed && !at->removing && at->wish != WISH_SPARE;
        at->role = ready ? ROLE_STANDBY : ROLE_SPARE;
    }
}

/* The set of slots that the configuration's servers are in; *ret_voters: of its voters. A sound leader names no server that is not in the table; a
 * faulty one may, and ends nobody by that. */
static uint64_t slots_of(const struct table *table, const struct server *servers, unsigned n, uint64_t *ret_voters)
{
    uint64_t listed = 0;

    *ret_voters = 0;
    for (unsigned i = 0; i < n; i++) {
        int slot = table_node_by_id(table, servers[i].id);

        if (slot != SLOT_NONE) {
            listed |= 1ull << slot;
            *ret_voters |= (uint64_t)servers[i].voter << slot;
        }
    }
    return listed;
}

void table_configure(struct table *table, uint64_t index, const struct server *servers, unsigned n)
{
    uint64_t voters, listed;

    table_skip(table, index);
    if (table->cluster_id == 0) {
        return;
    }
    listed = slots_of(table, servers, n, &voters);
    if (voters != table->voters) {
        table->voters = voters;
        table->voters_index = table->changed = index;
        apply_takeover_to_table(table);
    }
    FOR_EACH_NODE(slot, node, table) {
        if (node->listed != has_bit(listed, slot)) {
            table->nodes[slot].listed = !node->listed;
            table->changed = index;
        }
        apply_role(table, slot);
    }
}

/* Whether the last leader that history was told of, as far as it remembers, is another one. */
static bool leads_anew(const struct table *table, int slot)
{
    for (uint64_t n = table->n_history; n > 0 && n + HISTORY_MAX > table->n_history; n--) {
        const struct history *entry = &table->history[(n - 1) % HISTORY_MAX];
        if (entry->kind == HISTORY_LEADER) {
            return entry->to != slot;
        }
    }
    return true;
}

/* A configuration has neither time nor author; this entry behind it has, and says what it changed. */
void apply_voters(const struct apply *apply)
{
    struct table *table = apply->table;
    uint64_t news = table->voters ^ table->voters_told;
    int leader = table_node_by_id(table, apply->command->voters.leader);

    apply_takeover_to_history(apply);
    if (leader != SLOT_NONE && leads_anew(table, leader)) {
        apply_add_history_event(apply, HISTORY_LEADER, REASON_NEW, SLOT_NONE, leader, table->nodes[leader].name);
        if (news == 0) {
            apply_mark_table_changed(apply);
            return;
        }
    }
    if (apply->command->voters.index != table->voters_index || news == 0) {
        refuse(apply, OUTCOME_STALE, "the voters were changed in the meantime");
        return;
    }
    FOR_BITS(slot, news) {
        bool votes = has_bit(table->voters, slot);
        apply_add_history_event(apply, votes ? HISTORY_VOTER : HISTORY_NO_VOTER, REASON_NEW, SLOT_NONE, slot,
                      table->nodes[slot].name);
    }
    table->voters_told = table->voters;
    apply_mark_table_changed(apply);
}

void apply_voting(const struct apply *apply)
{
    const struct voting *voting = &apply->command->voting;
    struct voting *now = &apply->table->voting;

    if (check_voting(apply, voting) && (now->count != voting->count || now->replace_ms != voting->replace_ms)) {
        *now = *voting;
        apply_add_simple_history_event(apply, HISTORY_SETTINGS, "settings");
        apply_mark_new_revision(apply);
    }
}

/* ------------------------------------------------------------------ a node comes */

/* Where a node can be: nowhere where another one is, nor a VIP, which would have two holders; and as the others' connections
 * are, IPv4 or IPv6. */
static bool check_endpoint(const struct apply *apply, const struct endpoint *at, int self)
{
    int vip = table_vip_by_addr(apply->table, &at->addr);

    if (at->addr.family == 0 || at->port == 0) {
        return refuse(apply, OUTCOME_INVALID, "a node's address must include a port, like 10.1.0.4:7400");
    }
    if (vip != SLOT_NONE) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_ADDRESS_IN_USE, "that address is in use by VIP %s", apply->table->vips[vip].name);
    }
    FOR_EACH_NODE(slot, node, apply->table) {
        if (slot == self) {
            continue;
        }
        if (endpoint_equal(&node->at, at)) {
            return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_ADDRESS_IN_USE, "that address is in use by node %s", node->name);
        }
        if (node->at.addr.family != at->addr.family) {
            return refuse(apply, OUTCOME_INVALID, "all nodes must use the same address family (IPv4 or IPv6), and node %s uses the other one", node->name);
        }
    }
    return true;
}

static int free_slot(const struct table *table)
{
    for (int i = 0; i < NODES_MAX; i++) {
        int slot = (table->next_slot + i) % NODES_MAX;

        if (!table->nodes[slot].used) {
            return slot;
        }
    }
    return SLOT_NONE;
}

/* It holds nothing and votes nowhere until it has been admitted (L4). */
void apply_node_add(const struct apply *apply)
{
    struct table *table = apply->table;
    const char *name = apply->command->node_add.name;
    int slot = free_slot(table);

    if (!check_name(apply, "node", name) || !check_endpoint(apply, &apply->command->node_add.at, SLOT_NONE)) {
        return;
    }
    if (table_node_by_name(table, name) != SLOT_NONE) {
        detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_NAME_IN_USE, "node %s already exists; if its disk was lost, remove it first with vipctl node remove", name);
        return;
    }
    if (slot == SLOT_NONE || table->next_id == 0 || table_node_by_id(table, table->next_id) != SLOT_NONE) {
        refuse(apply, OUTCOME_LIMIT, "a cluster can have at most 64 nodes");
        return;
    }
    if (former_restore_lists(table, slot, name)) {
        apply_mark_new_revision(apply);
    }
    struct node *node = &table->nodes[slot];
    node_clear(node);
    node->used = true;
    node->id = table->next_id++;
    memcpy(node->name, name, sizeof node->name);
    node->at = apply->command->node_add.at;
    memcpy(node->credential, apply->command->node_add.credential, sizeof node->credential);
    node->status = NODE_CLEARED;
    node->fence = node->since = node->added = apply->index;
    node->since_ms = apply->command->at_ms;
    table->next_slot = (int8_t)((slot + 1) % NODES_MAX);
    apply_role(table, slot);
    apply_record_node_change(apply, HISTORY_NODE_ADD, REASON_NEW, slot);
}

static bool may_be_called(const struct apply *apply, int slot, const char *name)
{
    int other = table_node_by_name(apply->table, name);

    if (other != SLOT_NONE && other != slot) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_NAME_IN_USE, "node %s already exists", name);
    }
    return check_name(apply, "node", name);
}

bool command_node_is_so(const struct node *node, const struct command *command)
{
    uint32_t set = command->node_set.set;
    const struct endpoint *at = &command->node_set.at;

    return ((set & NODE_SET_AT) == 0 || (node->at.port == at->port && addr_equal(&node->at.addr, &at->addr))) &&
           ((set & NODE_SET_WISH) == 0 || node->wish == command->node_set.wish) &&
           ((set & NODE_SET_NAME) == 0 || streq(node->name, command->node_set.name));
}

void apply_node_set(const struct apply *apply)
{
    const struct command *command = apply->command;
    int slot = command->node_set.node;
    bool moves = (command->node_set.set & NODE_SET_AT) != 0, renames = (command->node_set.set & NODE_SET_NAME) != 0;

    if (!check_node_id(apply, slot, command->node_set.id) ||
        (moves && !check_endpoint(apply, &command->node_set.at, slot)) ||
        (renames && !may_be_called(apply, slot, command->node_set.name))) {
        return;
    }
    struct node *node = &apply->table->nodes[slot];
    if (node->removing) {
        refuse(apply, OUTCOME_CONFLICT, "node %s is being removed", node->name);
        return;
    }
    if (apply->table->format >= NODE_RENAMING_FORMAT && command_node_is_so(node, command)) {
        return;
    }
    if (moves && !apply_move_backends_of_node(apply, slot, &command->node_set.at.addr)) {
        return;
    }
    if (moves) {
        node->at = command->node_set.at;
    }
    if (renames) {
        text_copy_padded(node->name, sizeof node->name, command->node_set.name, strlen(command->node_set.name));
    }
    if ((command->node_set.set & NODE_SET_WISH) != 0) {
        node->wish = command->node_set.wish;
        apply_role(apply->table, slot);
    }
    apply_record_node_change(apply, HISTORY_NODE_SET, REASON_NEW, slot);
}

/* ------------------------------------------------------------------ a node goes */

/* The nodes that will stay. */
static uint64_t staying(const struct table *table, int without)
{
    uint64_t nodes = 0;

    FOR_EACH_NODE(slot, node, table) {
        if (!node->removing && slot != without) {
            nodes |= 1ull << slot;
        }
    }
    return nodes;
}

/* A VIP that may be on this node only would be one that may be anywhere. That is accepted for a bound VIP, because its manager chooses the next node. */
static bool check_nobodys_only(const struct apply *apply, int node)
{
    uint64_t nodes = staying(apply->table, node);

    FOR_FIRST(vip, apply->table->vips, apply->table->vips_end) {
        if (vip_is_there(vip) && vip->settings.nodes != 0 && (vip->settings.nodes & nodes) == 0 && !managed_is_vip_bound(apply->table, vip)) {
            return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_STILL_IN_USE, "VIP %s is allowed on that node only: first allow another node with vipctl vip set --nodes", vip->name);
        }
    }
    return true;
}

void apply_node_remove(const struct apply *apply)
{
    int slot = apply->command->node_remove.node;

    if (!check_node_id(apply, slot, apply->command->node_remove.id) || !check_nobodys_only(apply, slot)) {
        return;
    }
    struct node *node = &apply->table->nodes[slot];
    apply_record_forced_drain(apply, slot);
    if (!node->removing) {
        if (!node->draining) {
            fallback_apply_drain(apply->table, slot);
        }
        node->removing = node->draining = true;
        node->removal_index = apply->table->format >= KIND_CHANGES_FORMAT ? apply->index : 0;
        apply_record_drain_time_and_user(apply, node);
        apply_role(apply->table, slot);
        apply_record_node_change(apply, HISTORY_NODE_REMOVE, REASON_DRAIN, slot);
    }
}

static uint8_t forget_prefer(struct prefer *prefers, uint8_t n, int node)
{
    uint8_t kept = 0;

    FOR_FIRST(prefer, prefers, n) {
        if (prefer->node != node) {
            prefers[kept++] = *prefer;
        }
    }
    memset(&prefers[kept], 0, (size_t)(n - kept) * sizeof prefers[0]);
    return kept;
}

/* Nothing refers to the slot any more: it will be another node's. */
void apply_forget_node(const struct apply *apply, int node)
{
    struct table *table = apply->table;

    if (table->tuned.delay.cause != DELAY_NONE && table->tuned.delay.node == node) {
        table->tuned.delay = (struct delay){0}; /* the next node in its place is another one */
    }
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (!vip->used) {
            continue;
        }
        if (vip->owner == node) {
            apply_add_history_event(apply, HISTORY_MOVE, REASON_DRAIN, node, SLOT_NONE, vip->name);
            apply_set_vip_owner(apply, vip, SLOT_NONE, REASON_DRAIN);
        }
        if (vip->prev == node) {
            vip->prev = SLOT_NONE; /* The node is cleared, so the new owner need not wait for it. */
        }
        if (vip->settings.pinned == node) {
            vip->settings.pinned = SLOT_NONE;
        }
        vip->settings.nodes &= ~(1ull << node);
        vip->refused &= ~(1ull << node);
        vip->unreached &= ~(1ull << node);
        if (vip->home == node + 1) {
            vip->home = 0;
        }
        if (vip->fallback_node == node + 1) {
            vip->fallback_node = 0;
        }
        if (vip->origin_node == node + 1) {
            vip->origin_node = 0;
        }
        if (vip->provider_node == node + 1) {
            vip->provider_node = 0;
        }
        if (vip->dry_run_node == node + 1) {
            vip->dry_run_node = 0;
            vip->has_dry_run_passed = false;
        }
        vip->settings.n_prefers = forget_prefer(vip->settings.prefers, vip->settings.n_prefers, node);
    }
    for (int group = 0; group < GROUPS_MAX; group++) {
        struct group *at = &table->groups[group];
        at->n_prefers = forget_prefer(at->prefers, at->n_prefers, node);
    }
    apply_groups_forget(apply);
    readiness_forget_node(table, node);
    apply_maintenance_forget(apply, node);
}

/* L5: only a cleared one, and one that no configuration of Raft has. */
void apply_node_delete(const struct apply *apply)
{
    int slot = apply->command->node.node;
    struct table *table = apply->table;
    char name[NAME_SIZE];

    if (!check_node(apply, slot)) {
        return;
    }
    struct node *node = &table->nodes[slot];
    if (node->since != apply->command->node.since || (RULE(L5_DELETE) && node->status != NODE_CLEARED) ||
        node->listed || !node->removing || has_bit(table->voters, slot)) {
        refuse(apply, OUTCOME_STALE, "the status of node %s changed in the meantime", node->name);
        return;
    }
    if (!check_nobodys_only(apply, slot)) {
        return;
    }
    if (apply->command->node.is_unaware && table->format >= KIND_CHANGES_FORMAT) {
        kind_change_record_unaware_removal(table, node->name);
    }
    former_record_lists(table, slot);
    apply_detach_backends_from_node(apply, slot);
    apply_forget_node(apply, slot);
    apply_add_history_event(apply, HISTORY_NODE_GONE, REASON_DRAIN, SLOT_NONE, slot, node->name);
    memcpy(name, node->name, sizeof name);
    node_clear(node);
    memcpy(node->name, name, sizeof name);
    table->voters_told &= ~(1ull << slot);
    apply_mark_new_revision(apply); /* preferences and sets of nodes are part of a document */
}

const char *table_name_at(const struct table *table, int slot, uint64_t index)
{
    if (slot < 0 || slot >= NODES_MAX) {
        return NULL;
    }
    const struct node *node = &table->nodes[slot];
    if (node->name[0] == '\0' || (node->used && index < node->added)) {
        return NULL;
    }
    return node->name;
}
