#ifndef VIPD_BASE_PERIODS_H
#define VIPD_BASE_PERIODS_H

/* A set of times, which is kept as a few periods. A set that would need more periods loses its smallest
 * detail. */

#include <stdint.h>

#define PERIODS_MAX 8

/* A period is empty unless `until_ms` is later than `from_ms`. */
struct period
{
    int64_t from_ms;
    int64_t until_ms;
};

/* The periods are in ascending order, and neither touch nor are empty. A zeroed struct is the empty set. */
struct periods
{
    unsigned n;
    struct period items[PERIODS_MAX];
};

/* Adds a period. If the set is full, its shortest gap is closed. */
void periods_add(struct periods *set, struct period period);
void periods_add_all(struct periods *set, const struct periods *added);

/* Removes a period. If that splits a period of a full set, the shortest one is dropped. */
void periods_remove(struct periods *set, struct period period);
void periods_remove_all(struct periods *set, const struct periods *removed);

/* Removes all times outside of `bounds`. */
void periods_clip(struct periods *set, struct period bounds);

/* Joins the periods that are less than `min_ms` apart. */
void periods_close_short_gaps(struct periods *set, int64_t min_ms);

/* Removes the periods that are shorter than `min_ms`. */
void periods_drop_short(struct periods *set, int64_t min_ms);

/* Moves all times by `by_ms`. */
void periods_shift(struct periods *set, int64_t by_ms);

bool periods_overlap(const struct periods *set, struct period period);
bool periods_equal(const struct periods *a, const struct periods *b);

/* Returns the end of the last period, or 0 if the set is empty. */
int64_t periods_get_end_ms(const struct periods *set);

#endif

/* Returns the start of the last period, or 0. */
int64_t periods_get_last_start_ms(const struct periods *periods);
