/* Applies the log entries that set or withdraw a pair's takeover terms, and records takeovers and split
 * brains. See pair.h. */

#include "table/pair.h"

#include <string.h>

#include "table/apply/apply.h"

enum arbiter_kind pair_get_arbiter_kind(const struct pair_terms *terms)
{
    if (streq(terms->arbiter, PAIR_GATEWAY_ARBITER)) {
        return terms->gateway.family != 0 ? ARBITER_GATEWAY : ARBITER_NONE;
    }
    return terms->arbiter[0] != '\0' ? ARBITER_PROGRAM : ARBITER_NONE;
}

void pair_update_takeover_terms(struct pair_terms *terms, uint64_t index, const struct pair_command *command)
{
    switch (command->action) {
    case PAIR_SET_TERMS:
        *terms = command->terms;
        terms->number = index;
        break;
    case PAIR_WITHDRAW_TERMS:
        memset(terms, 0, sizeof *terms);
        break;
    case PAIR_RECORD_SPLIT_BRAIN:
    case PAIR_BEGIN_EPOCH:
    case PAIR_CONFIRM_EPOCH:
        break;
    }
}

static void add_takeover_event(const struct apply *apply, enum history_kind kind)
{
    int slot = table_node_by_id(apply->table, apply->table->takeover.node);

    if (slot != SLOT_NONE) {
        apply_add_history_event(apply, kind, REASON_CRASH, SLOT_NONE, slot, apply->table->nodes[slot].name);
    }
}

/* The entry before this command has made one node the only voter. */
static void begin_epoch(const struct apply *apply)
{
    const struct pair_command *command = &apply->command->pair;
    struct table *table = apply->table;

    if (table->format < EPOCH_FORMAT || command->epoch <= table->epoch.number ||
        __builtin_popcountll(table->voters) != 1) {
        return;
    }
    int voter = __builtin_ctzll(table->voters);
    table->epoch = (struct epoch){.number = command->epoch, .index = apply->index};
    if (table->format >= DATED_BRANCH_FORMAT) {
        table->epoch.begun_ms = MAX(apply->command->at_ms, 0);
    }
    FOR_EACH_NODE(slot, node, table) {
        if (slot != voter && node->listed && !has_bit(command->off, slot)) {
            table->epoch.awaited |= 1ull << slot;
        }
    }
    if (table->format < RETIRED_SETTINGS_FORMAT) {
        table->long_lease = (struct long_lease){.phase = LONG_LEASE_NONE, .index = apply->index};
    }
    table->takeover.is_in_history = true;
    apply_add_history_event(apply, HISTORY_TAKEOVER, REASON_CRASH, SLOT_NONE, voter,
                            table->nodes[voter].name);
}

void apply_pair(const struct apply *apply)
{
    struct table *table = apply->table;

    switch (apply->command->pair.action) {
    case PAIR_SET_TERMS:
    case PAIR_WITHDRAW_TERMS:
        pair_update_takeover_terms(&table->pair, apply->index, &apply->command->pair);
        /* The pair's takeover terms decide whose acks a lease needs, so rule L5 treats a change of these
         * terms like a change of the voters. */
        table->voters_index = apply->index;
        break;
    case PAIR_RECORD_SPLIT_BRAIN:
        add_takeover_event(apply, HISTORY_SPLIT_BRAIN);
        table->takeover.had_split_brain = true;
        break;
    case PAIR_BEGIN_EPOCH:
        begin_epoch(apply);
        break;
    case PAIR_CONFIRM_EPOCH:
        if (apply->command->pair.epoch == table->epoch.number) {
            table->epoch.awaited = 0;
        }
        break;
    }
    apply_mark_table_changed(apply);
}

void apply_takeover_to_table(struct table *table)
{
    if (table->pair.number != 0 && __builtin_popcountll(table->voters) == 1) {
        table->takeover = (struct takeover){
            .number = table->pair.number,
            .index = table->voters_index,
            .node = table->nodes[__builtin_ctzll(table->voters)].id,
        };
    }
    memset(&table->pair, 0, sizeof table->pair);
}

void apply_takeover_to_history(const struct apply *apply)
{
    if (apply->table->takeover.number != 0 && !apply->table->takeover.is_in_history) {
        add_takeover_event(apply, HISTORY_TAKEOVER);
        apply->table->takeover.is_in_history = true;
    }
}
