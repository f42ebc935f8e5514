/* Warns of a change that ends a protection of a stateless VIP as a side effect. */

#include "api/review/rules.h"
#include "table/vip/early_move.h"
#include "table/vip/keeping.h"
#include "table/vip/stateless.h"
#include "table/vip/vip_texts.h"

/* What the tables before and after the change mean for one node. */
struct surveys
{
    struct keeping_survey before;
    struct keeping_survey after;
};

static void review_vip(struct review *review, const struct table *result, const struct surveys *surveys,
                       int slot)
{
    const struct table *table = review->table;
    const struct vip *before = &table->vips[slot];
    const struct vip *after = &result->vips[slot];
    const struct objection objection = {
        .level = OBJECTION_WARNS, .cause = ERROR_UNSAFE, .section = "vips", .name = after->name};

    if (!vip_is_there(after) || !after->settings.enabled || !stateless_applies_to_vip(result, after) ||
        table_get_vip_string(result, after, VIP_SET_MANAGED_BY)[0] != '\0') {
        return;
    }
    enum keeping_limit limit = keeping_find_limit(result, &surveys->after, after);
    bool ends_keeping =
        limit != KEEPING_POSSIBLE && keeping_find_limit(table, &surveys->before, before) == KEEPING_POSSIBLE;
    bool ends_early_moves = early_move_suits_vip(table, before) && !early_move_suits_vip(result, after);
    if (limit == KEEPING_POSSIBLE || (!ends_keeping && !ends_early_moves) ||
        !review_needs_message(review, OBJECTION_WARNS)) {
        return;
    }
    /* A warning rejects nothing. */
    (void)review_object(review, &objection, "VIP %s loses %s%s%s, because %s", after->name,
                        ends_early_moves ? "its early moves from a server that stops" : "",
                        ends_early_moves && ends_keeping ? ", and " : "",
                        ends_keeping ? "its kept connections at a move" : "", keeping_describe_limit(limit));
}

void review_ended_protections(struct review *review)
{
    const struct table *table = review->table;
    const struct table *result = stateless_is_used(table) ? review_get_result(review) : nullptr;
    struct surveys surveys;

    if (result == nullptr) {
        return;
    }
    FOR_NODES(node, table) {
        keeping_survey_groups(table, node, &surveys.before);
        keeping_survey_groups(result, node, &surveys.after);
        FOR_VIPS(slot, vip, table) {
            if (vip->owner == node && keeping_suits_vip(table, vip)) {
                review_vip(review, result, &surveys, slot);
            }
        }
    }
}
