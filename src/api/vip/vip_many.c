/* Changes that one VIP or many can have: `vip enable`, `vip disable`, `vip move`. Of many they are one entry of the log, as the items of a document. */

#include "api/vip/vip_many.h"

#include "api/api.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/command.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "api/vip/explain.h"
#include "placement/plan.h"
#include "wire/value.h"

#define MANY 2 /* format since which an apply without a name is no event of its own: before, it is one request for each VIP */

/* What is wanted of a VIP; false after the refusal. */
typedef bool wants(const struct api_call *call, int slot, struct vip_settings *ret);

/* The items of `vips`, as far as the format takes many at a time, or NULL after the refusal. */
static const struct value *many_vips(const struct api_call *call)
{
    return api_get_vips_arg(call, call->table->format >= MANY ? API_VIPS_MAX : 1);
}

/* Those that are so already, by name: for the answer. */
static void note_unchanged(const struct api_call *call, struct value *unchanged)
{
    struct api_note *note = call->view->note;

    if (note != NULL && value_first(unchanged) != NULL) {
        note->changes = value_map(note->arena);
        note->wait = value_map(note->arena);
        value_put(note->arena, note->changes, "unchanged", unchanged);
    }
}

/* A command that gives each of the VIPs the attributes `set` that are wanted of it; false after the refusal. */
static bool set_many(const struct api_call *call, const struct value *first, struct command *command, uint32_t set, wants *wanted)
{
    const struct table *table = call->table;
    struct api_scratch *scratch = call->scratch;
    struct value_arena *arena = call->view->note != NULL ? call->view->note->arena : call->arena;
    struct value *unchanged = value_array(arena);
    uint32_t n = 0;

    memset(scratch->taken, 0, sizeof scratch->taken);
    for (const struct value *named = first; named != NULL; named = named->next) {
        int slot = api_resolve_vip(call, value_as_string(named, ""));
        struct vip_item item = { .slot = (uint16_t)slot, .set = set, .spec.settings = vip_settings_default() };

        if (slot == SLOT_NONE || !wanted(call, slot, &item.spec.settings)) {
            return false;
        }
        bool again = bits_have(scratch->taken, slot);

        bits_put(scratch->taken, slot, true);
        item.spec.address = table->vips[slot].address;
        if (!again && (vip_settings_differ(&table->vips[slot].settings, &item.spec.settings) & set) != 0) {
            scratch->document.items[n++] = item;
        } else if (!again) {
            value_say(arena, unchanged, "%s", table->vips[slot].name);
        }
    }
    command->type = COMMAND_APPLY;
    command->apply = (struct apply_command){ .revision = table->revision, .n_vips = n, .vips = scratch->document.items };
    if (n > 0) {
        note_unchanged(call, unchanged);
    }
    return true;
}

/* ------------------------------------------------------------------------------------------------------ enable, disable */

static bool wants_able(const struct api_call *call, int slot, struct vip_settings *ret)
{
    ret->enabled = streq(call->request->op, "vip.enable");
    return true;
}

bool api_enable_or_disable_vips(const struct api_call *call, struct command *command)
{
    const struct value *first = many_vips(call);

    if (first != NULL && first->next != NULL) {
        return set_many(call, first, command, VIP_SET_ENABLED, wants_able);
    }
    int slot = first != NULL ? api_begin_vip_set(call, command) : SLOT_NONE;
    command->vip_set.set = VIP_SET_ENABLED;
    return slot != SLOT_NONE && wants_able(call, slot, &command->vip_set.spec.settings);
}

/* ----------------------------------------------------------------------------------------------------------------- move */

/* Where the planner would put it if its owner were drained, or SLOT_NONE. What moves with it has to find a place there, too. */
static int other_node(const struct api_view *view, int slot)
{
    struct plan_candidate candidates[NODES_MAX];
    struct plan_input input = api_make_plan_input(view), now = input;
    int8_t owner = view->table->vips[slot].owner;
    int to = SLOT_NONE, who;

    input.drained = owner == SLOT_NONE ? 0 : 1ull << owner;
    int n = plan_explain(&input, &view->scratch->plan, slot, candidates);
    FOR_FIRST(candidate, candidates, n) {
        to = candidate->step == PLAN_CHOSEN && candidate->node != owner ? candidate->node : to;
    }
    return to != SLOT_NONE && plan_barred(&now, &view->scratch->plan, slot, to, &who) != PLAN_CHOSEN && who != slot ? SLOT_NONE : to;
}

/* `from`, if the request names it, is where the VIP is. */
static bool is_from(const struct api_call *call, const struct vip *vip)
{
    const char *name = api_get_string_arg(call, "from"), *owner = api_get_node_name(call->table, vip->owner);
    int from = name != NULL ? api_resolve_node(call, name) : vip->owner;

    if (name == NULL || (from != SLOT_NONE && from == vip->owner)) {
        return true;
    }
    if (from != SLOT_NONE) {
        api_reject(call, CONTROL_CONFLICT, api_format(call, "vipctl vip show %s tells where it is", vip->name), "%s is on %s%s, not on %s",
                   vip->name, owner != NULL ? "node " : "no node", owner != NULL ? owner : "", call->table->nodes[from].name);
    }
    return false;
}

/* Where the VIP is to be pinned, or SLOT_NONE after the refusal. */
static int target_of(const struct api_call *call, int slot)
{
    const char *name = api_get_string_arg(call, "to");
    const struct vip *vip = &call->table->vips[slot];

    if (!is_from(call, vip)) {
        return SLOT_NONE;
    }
    if (!vip->settings.enabled) {
        api_reject(call, CONTROL_UNSAFE, api_format(call, "enable it first: vipctl vip enable %s", vip->name), "%s is disabled", vip->name);
        return SLOT_NONE;
    }
    int to = name != NULL ? api_resolve_owner_node(call, name) : other_node(call->view, slot);
    if (to == SLOT_NONE) {
        if (name == NULL) {
            api_reject(call, CONTROL_UNSAFE,
                       vip->settings.nodes != 0
                           ? api_format(call, "vipctl explain vip %s tells why; vipctl vip set %s --nodes all allows others", vip->name, vip->name)
                           : api_format(call, "vipctl explain vip %s tells why; --to and --force move it nevertheless", vip->name),
                       "no other node can hold %s now", vip->name);
        }
        return SLOT_NONE;
    }
    if (vip->settings.nodes != 0 && !has_bit(vip->settings.nodes, to)) {
        api_reject(call, CONTROL_UNSAFE, api_format(call, "vipctl vip set %s --nodes all allows it", vip->name), "%s may not be on node %s",
                   vip->name, call->table->nodes[to].name);
        return SLOT_NONE;
    }
    return to;
}

/* Of several VIPs. What becomes of one that takes its group along, or has to be apart from others, depends on the moves before it: it goes by a
 * request of its own. */
static bool wants_pin(const struct api_call *call, int slot, struct vip_settings *ret)
{
    const struct vip *vip = &call->table->vips[slot];

    if (vip->group != SLOT_NONE || vip->settings.n_apart > 0 || api_get_string_arg(call, "to") == NULL) {
        api_reject(call, CONTROL_USAGE, "make a request for each VIP", "%s cannot be moved together with others", vip->name);
        return false;
    }
    ret->pinned = (int8_t)target_of(call, slot);
    return ret->pinned != SLOT_NONE;
}

static bool move_many(const struct api_call *call, const struct value *first, struct command *command)
{
    struct plan_input input = api_make_plan_input(call->view);
    int who;

    if (!set_many(call, first, command, VIP_SET_PINNED, wants_pin)) {
        return false;
    }
    const struct vip_item *barred =
        call->request->force ? NULL : plan_first_barred(&input, &call->scratch->plan, command->apply.vips, command->apply.n_vips);
    if (barred != NULL) {
        const char *name = call->table->vips[barred->slot].name;
        api_reject(call, CONTROL_UNSAFE, api_format(call, "vipctl explain vip %s tells why", name), "node %s cannot hold VIP %s now",
                   call->table->nodes[barred->spec.settings.pinned].name, name);
        call->reply->retry = plan_barred(&input, &call->scratch->plan, barred->slot, barred->spec.settings.pinned, &who) == PLAN_UNHEARD;
    }
    return barred == NULL;
}

bool api_move_vips(const struct api_call *call, struct command *command)
{
    const struct value *first = many_vips(call);

    if (first != NULL && first->next != NULL) {
        return move_many(call, first, command);
    }
    int slot = first != NULL ? api_begin_vip_set(call, command) : SLOT_NONE;
    int to = slot != SLOT_NONE ? target_of(call, slot) : SLOT_NONE;
    command->vip_set.set = VIP_SET_PINNED;
    command->vip_set.spec.settings.pinned = (int8_t)to;
    return to != SLOT_NONE;
}
