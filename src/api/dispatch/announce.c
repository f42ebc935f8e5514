/* "vip.announce": by the node that holds the VIP, and nobody else. */

#include "api/api.h"
#include "api/cluster/rows.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "ownership/core.h"
#include "wire/value.h"

/* The only VIP that the request names, or SLOT_NONE after the refusal. */
static int named(const struct api_call *call)
{
    const struct value *vips = api_get_arg(call, "vips");

    if (!value_is(vips, VALUE_ARRAY) || vips->n != 1) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "the request must name exactly one VIP");
        return SLOT_NONE;
    }
    return api_resolve_vip(call, value_as_string(value_first(vips), ""));
}

/* Nobody holds it now. On its way it is soon held: then the same request is worth another try. */
static void refuse(const struct api_call *call, int slot)
{
    const struct vip *vip = &call->table->vips[slot];
    char why[192];

    switch (api_get_vip_state(call->view, slot, why)) {
    case VIP_DISABLED:
        api_reject(call, ERROR_VIP_DISABLED, api_format(call, "enable it first: vipctl vip enable %s", vip->name), "no node holds %s: it is disabled",
                   vip->name);
        return;
    case VIP_UNHELD:
    case VIP_UNKNOWN:
        api_reject(call, api_has_quorum(call->view) ? ERROR_NO_ELIGIBLE_NODE : ERROR_NO_QUORUM,
                   api_format(call, "vipctl explain vip %s shows the reason", vip->name), "no node holds %s: %s", vip->name, why);
        return;
    case VIP_HELD: /* as this node sees it; the holder, which was asked, says otherwise */
    case VIP_MOVING:
    case VIP_ATTACHING:
        break;
    }
    api_reject(call, ERROR_CONFLICT, "the new owner announces the VIP automatically when the move is complete", "%s is moving", vip->name);
    call->reply->retry = true;
}

int api_announce(const struct api_view *view, const struct control_request *request, bool asked,
                 struct value_arena *arena, uint16_t *ret_vip, uint64_t *ret_node, struct control_reply *ret_reply)
{
    struct control_reply reply = { .code = CONTROL_FAILED };
    const struct api_call call = api_make_call(view, request, arena, &reply);
    int slot = named(&call);
    int owner = slot == SLOT_NONE ? SLOT_NONE : view->table->vips[slot].owner;
    bool here = owner != SLOT_NONE && view->table->nodes[owner].id == view->daemon->id;

    if (here && core_may_hold(view->core, slot, view->now)) {
        *ret_vip = (uint16_t)slot;
        return 0;
    }
    if (owner != SLOT_NONE && !here && !asked) {
        *ret_node = view->table->nodes[owner].id;
        return API_ELSEWHERE;
    }
    if (slot != SLOT_NONE) {
        refuse(&call, slot);
    } else if (reply.code == CONTROL_NOT_FOUND && !api_has_quorum(view)) {
        api_turn_not_found_into_no_quorum(&call);
    }
    *ret_reply = reply;
    return API_ANSWERED;
}

void api_announced(const struct api_view *view, const struct control_request *request, uint16_t vip, bool done,
                   struct value_arena *arena, struct control_reply *ret)
{
    struct control_reply reply = { .code = CONTROL_DONE };
    const struct api_call call = api_make_call(view, request, arena, &reply);
    struct value *rows = value_array(arena);

    value_push(arena, rows, api_make_vip_row(&call, vip));
    struct value *result = value_row(arena, "changed %d, vips %p, dry_run %d?, would_change %d?", done && !request->dry_run, rows,
                                     request->dry_run, request->dry_run);
    reply.result = result;
    *ret = reply;
}
