/* Computes with sets of periods. See periods.h. */

#include "base/periods.h"

#include <string.h>

#include "base/base.h"

/* An operation adds at most one period to a set. */
struct draft
{
    unsigned n;
    struct period items[PERIODS_MAX + 1];
};

static int64_t get_length_ms(struct period period)
{
    return period.until_ms - period.from_ms;
}

static bool is_empty(struct period period)
{
    return period.until_ms <= period.from_ms;
}

static void append(struct draft *draft, struct period period)
{
    if (!is_empty(period)) {
        draft->items[draft->n] = period;
        draft->n++;
    }
}

static void delete_item(struct draft *draft, unsigned index)
{
    draft->n--;
    memmove(&draft->items[index], &draft->items[index + 1], (draft->n - index) * sizeof draft->items[0]);
}

static void adopt_draft(struct periods *set, const struct draft *draft)
{
    set->n = draft->n;
    memcpy(set->items, draft->items, draft->n * sizeof draft->items[0]);
}

static int64_t get_gap_after_ms(const struct draft *draft, unsigned index)
{
    return draft->items[index + 1].from_ms - draft->items[index].until_ms;
}

static void close_shortest_gap(struct draft *draft)
{
    unsigned shortest = 0;

    for (unsigned i = 1; i + 1 < draft->n; i++) {
        if (get_gap_after_ms(draft, i) < get_gap_after_ms(draft, shortest)) {
            shortest = i;
        }
    }
    draft->items[shortest].until_ms = draft->items[shortest + 1].until_ms;
    delete_item(draft, shortest + 1);
}

static void drop_shortest_period(struct draft *draft)
{
    unsigned shortest = 0;

    for (unsigned i = 1; i < draft->n; i++) {
        if (get_length_ms(draft->items[i]) < get_length_ms(draft->items[shortest])) {
            shortest = i;
        }
    }
    delete_item(draft, shortest);
}

void periods_add(struct periods *set, struct period period)
{
    struct draft draft = {0};
    unsigned i = 0;

    if (is_empty(period)) {
        return;
    }
    for (; i < set->n && set->items[i].until_ms < period.from_ms; i++) {
        append(&draft, set->items[i]);
    }
    for (; i < set->n && set->items[i].from_ms <= period.until_ms; i++) {
        period.from_ms = MIN(period.from_ms, set->items[i].from_ms);
        period.until_ms = MAX(period.until_ms, set->items[i].until_ms);
    }
    append(&draft, period);
    for (; i < set->n; i++) {
        append(&draft, set->items[i]);
    }
    if (draft.n > PERIODS_MAX) {
        close_shortest_gap(&draft);
    }
    adopt_draft(set, &draft);
}

void periods_add_all(struct periods *set, const struct periods *added)
{
    FOR_FIRST(period, added->items, added->n) {
        periods_add(set, *period);
    }
}

void periods_remove(struct periods *set, struct period period)
{
    struct draft draft = {0};

    if (is_empty(period)) {
        return;
    }
    FOR_FIRST(item, set->items, set->n) {
        append(&draft, (struct period){item->from_ms, MIN(item->until_ms, period.from_ms)});
        append(&draft, (struct period){MAX(item->from_ms, period.until_ms), item->until_ms});
    }
    if (draft.n > PERIODS_MAX) {
        drop_shortest_period(&draft);
    }
    adopt_draft(set, &draft);
}

void periods_remove_all(struct periods *set, const struct periods *removed)
{
    FOR_FIRST(period, removed->items, removed->n) {
        periods_remove(set, *period);
    }
}

void periods_clip(struct periods *set, struct period bounds)
{
    periods_remove(set, (struct period){INT64_MIN, bounds.from_ms});
    periods_remove(set, (struct period){bounds.until_ms, INT64_MAX});
}

void periods_close_short_gaps(struct periods *set, int64_t min_ms)
{
    struct draft draft = {0};

    FOR_FIRST(item, set->items, set->n) {
        if (draft.n > 0 && item->from_ms - draft.items[draft.n - 1].until_ms < min_ms) {
            draft.items[draft.n - 1].until_ms = item->until_ms;
        } else {
            append(&draft, *item);
        }
    }
    adopt_draft(set, &draft);
}

void periods_drop_short(struct periods *set, int64_t min_ms)
{
    struct draft draft = {0};

    FOR_FIRST(item, set->items, set->n) {
        if (get_length_ms(*item) >= min_ms) {
            append(&draft, *item);
        }
    }
    adopt_draft(set, &draft);
}

bool periods_overlap(const struct periods *set, struct period period)
{
    FOR_FIRST(item, set->items, set->n) {
        if (MAX(item->from_ms, period.from_ms) < MIN(item->until_ms, period.until_ms)) {
            return true;
        }
    }
    return false;
}

bool periods_equal(const struct periods *a, const struct periods *b)
{
    return a->n == b->n && memcmp(a->items, b->items, a->n * sizeof a->items[0]) == 0;
}

int64_t periods_get_end_ms(const struct periods *set)
{
    return set->n > 0 ? set->items[set->n - 1].until_ms : 0;
}

void periods_shift(struct periods *set, int64_t by_ms)
{
    FOR_FIRST(period, set->items, set->n) {
        period->from_ms += by_ms;
        period->until_ms += by_ms;
    }
}

int64_t periods_get_last_start_ms(const struct periods *periods)
{
    return periods->n > 0 ? periods->items[periods->n - 1].from_ms : 0;
}
