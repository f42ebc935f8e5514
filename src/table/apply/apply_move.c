/* Moves: who owns a VIP now, and whom the new owner has to wait for. */

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/vip/early_move.h"
#include "table/format.h"
#include "table/vip/provider.h"

/* L0; and a witness can never own. L3 (the last move is settled) is the leader's duty: what settles a move is heard,
 * not logged. */
static bool is_void(const struct table *table, const struct move *move)
{
    if (move->vip >= VIPS_MAX || move->to < SLOT_NONE || move->to >= NODES_MAX) {
        return true;
    }
    const struct vip *vip = &table->vips[move->vip];
    if (!vip_is_there(vip) || (RULE(L0) && vip->moved != move->moved)) {
        return true;
    }
    return move->to != SLOT_NONE && (!table->nodes[move->to].used || table->nodes[move->to].witness);
}

/* table_may_own() does not know of these faults. */
static bool is_known_only_to_planner(const struct table *table, enum condition_kind cause)
{
    if (cause == CONDITION_CLIENTS_UNANSWERED) {
        return table->format >= READINESS_FORMAT;
    }
    return early_move_has_cause(cause) || cause == CONDITION_LINK_FLAPPING || cause == CONDITION_GATEWAY_LOST;
}

/* A move by hand pins the VIP to its target; any other move away from the pinned node ends the pin once that node
 * cannot own the VIP, so that it is not drawn back long after people have forgotten. */
static void follow_pin(const struct apply *apply, struct vip *vip, const struct move *move)
{
    int8_t pinned = vip->settings.pinned;

    if (move->to == SLOT_NONE) {
        return;
    }
    if (move->reason == REASON_MANUAL) {
        pinned = move->to;
    } else if (move->to == provider_get_node(vip) && vip->obstacles.refusal.kind != REFUSAL_NONE) {
        return; /* A failed move is undone. provider_apply_report() ends the pin, unless the move is to be repeated. */
    } else if (pinned != SLOT_NONE && pinned != move->to && !table_may_own(apply->table, pinned, vip)) {
        pinned = SLOT_NONE;
    } else if (pinned == vip->owner && is_known_only_to_planner(apply->table, move->cause.kind)) {
        pinned = SLOT_NONE;
    }
    if (pinned != vip->settings.pinned) {
        vip->settings.pinned = pinned;
        apply_mark_table_changed(apply);
    }
}

uint8_t vip_home_after(const struct vip *vip, const struct move *move, bool maintained)
{
    bool forced = move->reason == REASON_DRAIN || move->reason == REASON_CRASH || move->reason == REASON_HEALTH;

    if (!forced || move->to == SLOT_NONE || move->to + 1 == vip->home) {
        return 0;
    }
    return vip->home == 0 && move->reason == REASON_DRAIN && maintained ? (uint8_t)(vip->owner + 1) : vip->home;
}

uint32_t apply_moves(const struct apply *apply, const struct move *moves, uint32_t n)
{
    uint32_t done = 0;

    FOR_FIRST(move, moves, n) {
        struct vip *vip;

        if (is_void(apply->table, move)) {
            continue;
        }
        vip = &apply->table->vips[move->vip];
        follow_pin(apply, vip, move);
        /* To where it is already: `prev` may still be unsettled and must not be lost. */
        if (vip->owner != move->to) {
            vip->home = vip_home_after(vip, move, apply->table->format >= HOMES_FORMAT && maintenance_has(&apply->table->maintenance, vip->owner));
            apply_record_move(apply, vip, move);
        }
        done++;
    }
    return done;
}

void apply_move(const struct apply *apply)
{
    if (apply_moves(apply, apply->command->move.moves, apply->command->move.n_moves) == 0) {
        refuse(apply, OUTCOME_STALE, "the VIP was moved or deleted in the meantime");
    }
}

void apply_rebalance(const struct apply *apply)
{
    struct table *table = apply->table;

    if (apply->command->rebalance.done != 0 && apply->command->rebalance.done != table->rebalance) {
        refuse(apply, OUTCOME_STALE, "another rebalance was requested in the meantime");
        return;
    }
    table->rebalance = apply->command->rebalance.done != 0 ? 0 : apply->index;
    if (table->rebalance != 0) {
        apply_add_history_event(apply, HISTORY_REBALANCE, REASON_REBALANCE, SLOT_NONE, SLOT_NONE, "");
    }
    apply_mark_table_changed(apply);
}
