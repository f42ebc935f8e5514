/* The table's record of the node to which a provider sends a VIP. */

#include "table/provider.h"

#include "table/apply.h"
#include "table/lookup.h"

bool provider_is_unconfirmed(enum conflict_kind kind)
{
    return kind == CONFLICT_RETURNED || kind == CONFLICT_UNCONFIRMED;
}

bool provider_is_kind_of_held_vip(enum conflict_kind kind)
{
    return provider_is_unconfirmed(kind) || kind == CONFLICT_REPAIRED;
}

int provider_get_node(const struct vip *vip)
{
    return vip_is_attached(vip) ? vip->provider_node - 1 : SLOT_NONE;
}

bool provider_can_fall_back_to(const struct table *table, int node, const struct vip *vip)
{
    if (node == SLOT_NONE) {
        return false;
    }
    const struct node *host = &table->nodes[node];
    if (!host->used || host->status != NODE_ADMITTED || host->witness || host->leaving) {
        return false;
    }
    if (vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, node)) {
        return false;
    }
    if (has_bit(vip_fails_at(vip), node)) {
        return false;
    }
    const struct link *link = table_link_for(table, node, vip);
    return link != NULL && link->up && table_passing(table, vip, 1ull << node) != 0;
}

bool provider_has_move_failed(const struct vip *vip)
{
    uint64_t failed_nodes = vip->refused & ~vip_get_unit_failures(vip);

    return vip->owner != SLOT_NONE && vip->owner == provider_get_node(vip) && failed_nodes != 0 &&
           !has_bit(vip->refused, vip->owner);
}

void provider_apply_move(const struct table *table, struct vip *vip, int from, enum conflict_kind from_kind)
{
    if (table->format < PROVIDER_FORMAT || !vip_is_attached(vip) || vip->owner == SLOT_NONE) {
        vip->provider_node = 0;
        return;
    }
    /* There is no record yet if the VIP was attached in an older format, or got its program while held. */
    if (from != SLOT_NONE && from_kind == CONFLICT_NONE) {
        vip->provider_node = (uint8_t)(from + 1);
    }
    /* The owner has to end this conflict, so the table learns of its success however fast the program is. */
    vip->conflict.kind = vip->owner == provider_get_node(vip) ? CONFLICT_RETURNED : CONFLICT_ATTACHING;
    vip->conflict.at_ms = vip->moved_ms;
}

static void add_event(const struct apply *apply, const struct vip *vip, enum history_kind kind)
{
    apply_add_history_event(apply, kind, vip->reason, SLOT_NONE, vip->owner, vip->name);
}

/* Applies the first success of the owner's program since the last move. */
static void confirm_owner(const struct apply *apply, struct vip *vip)
{
    vip->provider_node = (uint8_t)(vip->owner + 1);
    vip->refused &= ~(1ull << vip->owner);
    apply_mark_table_changed(apply);

    if (vip->conflict.kind == CONFLICT_UNCONFIRMED) {
        /* The program failed here as well, so the fault was the provider's and not that of other nodes. */
        vip->refused = 0;
        add_event(apply, vip, HISTORY_ACCEPTED);
    } else if (vip->settings.pinned != SLOT_NONE && has_bit(vip->refused, vip->settings.pinned)) {
        vip->settings.pinned = SLOT_NONE; /* The move by hand is given up. */
    }
}

bool provider_apply_report(const struct apply *apply, struct vip *vip, enum conflict_kind kind)
{
    enum conflict_kind before = vip->conflict.kind;

    if (apply->table->format < PROVIDER_FORMAT) {
        return false;
    }
    bool was_waiting =
        before == CONFLICT_ATTACHING || conflict_is_refusal(before) || provider_is_unconfirmed(before);
    if (vip_is_attached(vip) && was_waiting && (kind == CONFLICT_NONE || kind == CONFLICT_REPAIRED)) {
        confirm_owner(apply, vip);
    }
    if (kind == CONFLICT_REPAIRED) {
        add_event(apply, vip, HISTORY_REPAIRED);
    } else if (kind == CONFLICT_UNCONFIRMED) {
        add_event(apply, vip, HISTORY_REFUSED);
    }
    return provider_is_kind_of_held_vip(kind) ||
           (kind == CONFLICT_NONE && provider_is_kind_of_held_vip(before));
}
