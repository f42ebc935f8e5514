/* Adds past outages to the history. See apply_outage.h. */

#include "table/apply/apply_outage.h"

#include "table/history.h"
#include "table/outage_members.h"
#include "table/vip/serving.h"

/* The search for the moves of an outage goes back by at most this many entries. */
constexpr uint64_t SEARCHED_ENTRIES_MAX = 512;

static void add_vip(struct past_outage *outage, int slot, int64_t from_ms)
{
    outage->from_ms = outage->n_vips == 0 ? from_ms : MIN(outage->from_ms, from_ms);
    outage->n_vips++;
    bitset_assign(outage->vips, slot, true);
}

static uint32_t get_length_ms(int64_t from_ms, int64_t until_ms)
{
    if (until_ms < from_ms) {
        return 0;
    }
    return (uint32_t)MIN((uint64_t)until_ms - (uint64_t)from_ms, UINT32_MAX);
}

void past_outage_add_faulty_vip(struct past_outage *outage, const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];
    int64_t from_ms = MAX(vip->unserved_since_ms, vip->held_ms);

    if (vip->unserved_since_ms != 0 && get_length_ms(from_ms, outage->until_ms) >= SERVING_GRACE_MS) {
        add_vip(outage, slot, from_ms);
    }
}

static void store_members(struct table *table, const struct past_outage *outage, struct history *entry)
{
    const char *previous = "";

    FOR_VIPS(slot, vip, table) {
        if (!bitset_test(outage->vips, slot)) {
            continue;
        }
        if (outage->n_vips == 1) {
            TEXT_COPY(entry->subject, vip->name);
        } else if (table->format >= OUTAGE_MEMBERS_FORMAT) {
            outage_members_append(table, previous, vip->name);
        }
        previous = vip->name;
    }
}

struct history *apply_record_outage(const struct apply *apply, const struct past_outage *outage,
                                    enum reason reason)
{
    struct table *table = apply->table;

    if (outage->n_vips == 0) {
        return nullptr;
    }
    apply_add_history_event(apply, HISTORY_OUTAGE, reason, SLOT_NONE, SLOT_NONE, "");
    struct history *entry = &table->history[(table->n_history - 1) % HISTORY_MAX];
    entry->at_ms = outage->until_ms;
    entry->took_ms = get_length_ms(outage->from_ms, outage->until_ms);
    entry->missed = outage->n_vips;
    store_members(table, outage, entry);
    return entry;
}

/* Before format 11, a fault that precedes the loss of a holder is an event of its own. */
static void record_faults_before_outage(const struct apply *apply)
{
    const struct command *command = apply->command;
    struct past_outage outage = {.until_ms = command->outage.from_ms};

    FOR_FIRST(slot, command->outage.vips, command->outage.n_vips) {
        if (vip_is_there(&apply->table->vips[*slot])) {
            past_outage_add_faulty_vip(&outage, apply->table, *slot);
        }
    }
    (void)apply_record_outage(apply, &outage, REASON_HEALTH);
}

/* Gives each failover during the outage the gap that its clients had. */
static void record_gap_of_failovers(struct table *table, const struct past_outage *outage)
{
    FOR_ENTRIES_BEFORE(entry, table, table->n_history, SEARCHED_ENTRIES_MAX) {
        if (entry->kind != HISTORY_MOVE || !reason_is_fault(entry->reason) || entry->gap_ms != 0) {
            continue;
        }
        int slot = table_vip_by_name(table, entry->subject);
        if (slot == SLOT_NONE || !bitset_test(outage->vips, slot)) {
            continue;
        }
        if (entry->at_ms > table->vips[slot].held_ms && entry->at_ms <= outage->until_ms) {
            table->history[entry_number % HISTORY_MAX].gap_ms =
                get_length_ms(outage->from_ms, outage->until_ms);
        }
    }
}

static void record_event(const struct apply *apply, const struct past_outage *outage)
{
    const struct command *command = apply->command;
    int64_t takeover_ms = apply->table->epoch.begun_ms;
    bool has_takeover = takeover_ms != 0 && takeover_ms >= outage->from_ms && takeover_ms <= outage->until_ms;
    struct history *entry =
        apply_record_outage(apply, outage, command->outage.was_held ? REASON_HEALTH : REASON_CRASH);

    entry->no_majority = command->outage.no_majority;
    entry->includes_takeover = has_takeover && command->outage.no_majority && !command->outage.was_held;
    entry->lacks_report = command->outage.lacks_report;
    entry->is_ordinary = command->outage.is_ordinary;
}

void apply_outage(const struct apply *apply)
{
    const struct command *command = apply->command;
    struct table *table = apply->table;
    struct past_outage outage = {.until_ms = command->outage.until_ms};

    FOR_FIRST(slot, command->outage.vips, command->outage.n_vips) {
        if (vip_is_there(&table->vips[*slot])) {
            add_vip(&outage, *slot, command->outage.from_ms);
        }
    }
    if (outage.n_vips == 0) {
        refuse(apply, OUTCOME_STALE, "the VIPs were deleted in the meantime");
        return;
    }
    if (table->format >= OUTAGE_MEMBERS_FORMAT) {
        record_gap_of_failovers(table, &outage);
    } else if (!command->outage.was_held) {
        record_faults_before_outage(apply);
    }
    if (!command->outage.is_ordinary || get_length_ms(outage.from_ms, outage.until_ms) >= SERVING_GRACE_MS) {
        record_event(apply, &outage);
    }
    FOR_VIPS(slot, vip, table) {
        if (bitset_test(outage.vips, slot)) {
            table->vips[slot].held_ms = outage.until_ms;
        }
    }
    apply_mark_table_changed(apply);
}
