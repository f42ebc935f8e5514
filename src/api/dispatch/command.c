/* A client's change as a command of the log. What is wrong with it is said here, in the user's words, as far as the
 * leader's table tells; table_apply() and the core judge again what may have changed by then. */

#include "api/dispatch/command.h"

#include <string.h>

#include "api/api.h"
#include "api/dispatch/trial.h"
#include "api/request/argument.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/refusal.h"
#include "document/cluster_document.h"
#include "ownership/core.h"
#include "table/vip/first_probe.h"
#include "table/timing.h"
#include "wire/value.h"

const struct value *api_get_vips_arg(const struct api_call *call, uint32_t max)
{
    const struct value *vips = api_get_arg(call, "vips");

    if (!value_is(vips, VALUE_ARRAY) || vips->n == 0) {
        api_reject(call, ERROR_INVALID_ARGUMENT, NULL, "the request does not name a VIP");
        return NULL;
    }
    if (vips->n > max) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "split it into several requests", "this request accepts at most %u VIPs", max);
        return NULL;
    }
    return value_first(vips);
}

enum probe_rule api_get_probe_rule(const struct api_call *call)
{
    return value_as_bool(api_get_arg(call, "when_free"), false) ? PROBE_RULE_WHEN_FREE : PROBE_RULE_GUARD;
}

/* The table rejects this too, but cannot tell the client to repeat the request. */
static bool require_free_address(const struct api_call *call, const struct addr *addr)
{
    int slot = table_vip_by_addr(call->table, addr);

    if (slot == SLOT_NONE) {
        return true;
    }
    const struct vip *other = &call->table->vips[slot];
    if (!other->deleted) {
        api_reject(call, ERROR_ADDRESS_IN_USE, api_format(call, "to change the existing VIP, use vipctl vip set %s", other->name),
                   "%s is the address of VIP %s", ADDR_TEXT(addr), other->name);
        return false;
    }
    api_reject(call, ERROR_ADDRESS_IN_USE, "try again in a moment; vipctl vip del --wait returns only when the address is free",
               "%s is still being released by VIP %s, which was deleted", ADDR_TEXT(addr), other->name);
    call->reply->retry = true;
    return false;
}

/* Checks that no VIP other than the one in slot `self` is called `name`. Returns false after rejecting the request. */
static bool require_free_name(const struct api_call *call, const char *name, int self)
{
    int other = name[0] == '\0' ? SLOT_NONE : table_vip_by_name(call->table, name);

    if (other == SLOT_NONE || other == self) {
        return true;
    }
    api_reject(call, ERROR_NAME_IN_USE, api_format(call, "to change or rename (--name) the existing VIP, use vipctl vip set %s", name),
               "the name %s is in use by the VIP with the address %s", name, ADDR_TEXT(&call->table->vips[other].address.addr));
    return false;
}

/* Parses one item of a "vip.add" request into *ret. Returns false after rejecting the request. */
static bool parse_new_vip(const struct api_call *call, const struct value *given, struct vip_spec *ret)
{
    struct given_vip item;

    memset(&item, 0, sizeof item);
    item.spec.settings = vip_settings_default();
    if (!api_parse_attributes(call, "", given, cluster_read_vip, &item)) {
        return false;
    }
    *ret = item.spec;
    return require_free_address(call, &ret->address.addr) && require_free_name(call, ret->name, SLOT_NONE);
}

bool api_add_vips(const struct api_call *call, struct command *command)
{
    struct vip_spec *specs = call->scratch->specs;
    uint32_t n = 0;

    for (const struct value *item = api_get_vips_arg(call, API_VIPS_MAX); item != NULL; item = item->next) {
        if (!parse_new_vip(call, item, &specs[n])) {
            return false;
        }
        n++;
    }
    uint64_t total = value_as_uint(api_get_arg(call, "total"), 0); /* of all requests of the client's command */
    if (MAX(n, total) > (uint64_t)(VIPS_MAX - call->table->n_vips)) {
        api_reject(call, ERROR_LIMIT_REACHED, "see docs/reference/limits.md for the limits", "a cluster can have at most %d VIPs", VIPS_MAX);
        return false;
    }
    command->type = COMMAND_VIP_ADD;
    command->probe_rule = api_get_probe_rule(call);
    command->vip_add.vips = specs;
    command->vip_add.n_vips = n;
    api_choose_owners_of_new_vips(call, command);
    return n > 0;
}

/* ---------------------------------------------------------------------------------------------- changes of one VIP */

int api_begin_vip_set(const struct api_call *call, struct command *command)
{
    const struct value *item = api_get_vips_arg(call, 1);

    if (item == NULL) {
        return SLOT_NONE;
    }
    int slot = api_resolve_vip(call, value_as_string(item, ""));
    if (slot == SLOT_NONE) {
        return SLOT_NONE;
    }
    command->type = COMMAND_VIP_SET;
    command->vip_set.vip = (uint16_t)slot;
    memcpy(command->vip_set.name, call->table->vips[slot].name, NAME_SIZE);
    command->vip_set.spec.settings = vip_settings_default();
    return slot;
}

bool api_change_vip(const struct api_call *call, struct command *command)
{
    const struct value *set = api_get_arg(call, "set");
    int slot = api_begin_vip_set(call, command);

    if (slot == SLOT_NONE) {
        return false;
    }
    if (value_get(set, "address") != NULL) {
        api_reject(call, ERROR_INVALID_ARGUMENT, "add a VIP with the new address and delete this one",
                   "the address of a VIP cannot be changed");
        return false;
    }
    command->probe_rule = api_get_probe_rule(call);
    if (value_first(set) == NULL && api_get_arg(call, "when_free") == NULL) {
        api_reject(call, ERROR_NOTHING_TO_CHANGE, "vipctl vip set --help lists the attributes that you can change", "no attribute to change was given");
        return false;
    }
    struct given_vip item = { .spec = command->vip_set.spec };
    item.spec.address = call->table->vips[slot].address;
    bool good = api_parse_attributes(call, command->vip_set.name, set, cluster_read_vip, &item);
    command->vip_set.spec = item.spec;
    command->vip_set.set = item.set;
    if (!good) {
        return false;
    }
    return require_free_name(call, item.spec.name, slot);
}

/* ----------------------------------------------------------------------------------------------------------- the rest */

bool api_delete_vips(const struct api_call *call, struct command *command)
{
    struct api_scratch *scratch = call->scratch;
    uint32_t n = 0;

    memset(scratch->taken, 0, sizeof scratch->taken);
    for (const struct value *item = api_get_vips_arg(call, API_VIPS_MAX); item != NULL; item = item->next) {
        int slot = api_resolve_vip(call, value_as_string(item, ""));
        if (slot == SLOT_NONE) {
            return false;
        }
        const struct service *service = table_service_of_vip(call->table, slot);
        if (service != NULL) {
            api_reject(call, ERROR_STILL_IN_USE, api_format(call, "delete the service with vipctl service del %s, or give it other VIPs with vipctl service set %s --vip", service->name, service->name),
                       "VIP %s is used by service %s", call->table->vips[slot].name, service->name);
            return false;
        }
        if (!bitset_test(scratch->taken, slot)) {
            bitset_assign(scratch->taken, slot, true);
            scratch->moves[n++] =
                (struct move){ .vip = (uint16_t)slot, .to = SLOT_NONE, .reason = REASON_DELETED, .moved = call->table->vips[slot].moved };
        }
    }
    command->type = COMMAND_VIP_DELETE;
    command->vip_del.vips = scratch->moves;
    command->vip_del.n_vips = n;
    return n > 0;
}

bool api_set_node_draining(const struct api_call *call, struct command *command)
{
    int node = api_resolve_node(call, api_get_string_arg(call, "node"));

    if (node != SLOT_NONE) {
        command->type = COMMAND_DRAIN;
        command->drain.node = (int8_t)node;
        command->drain.id = call->table->nodes[node].id;
        command->drain.on = streq(call->request->op, "drain");
    }
    return node != SLOT_NONE;
}

/* Of the voters, of all else, or of both: that is one entry, too, as a document that has them. */
bool api_change_settings(const struct api_call *call, struct command *command)
{
    const struct table *table = call->table;
    const struct value *voters = api_get_arg(call, "voters");
    struct cluster_settings wanted = { .settings = table->settings, .voting = table->voting };
    bool any = false, votes = value_first(voters) != NULL;

    FOR_ITEMS(item, call->request->args) {
        any |= item != voters && (!value_is(item, VALUE_MAP) || value_first(item) != NULL);
    }
    if (!any && !votes) {
        api_reject(call, ERROR_NOTHING_TO_CHANGE, NULL, "no setting to change was given");
        return false;
    }
    if (!api_parse_attributes(call, "settings", call->request->args, cluster_read_settings, &wanted)) {
        return false;
    }
    if (any && votes) {
        command->type = COMMAND_APPLY;
        command->apply = (struct apply_command){ .revision = table_get_definitions_index(table), .settings = wanted.settings, .voting = wanted.voting, .source = "settings",
                                                 .has_settings = !settings_equal(&wanted.settings, &table->settings),
                                                 .has_voting = !voting_equal(&wanted.voting, &table->voting) };
    } else if (votes) {
        command->type = COMMAND_VOTING;
        command->voting = wanted.voting;
    } else {
        command->type = COMMAND_SETTINGS;
        command->settings = wanted.settings;
        if (timing_is_auto(&wanted.settings) == timing_is_auto(&table->settings) && timing_equal(&wanted.settings.timing, &table->timing)) {
            command->settings.timing = (struct timing){ 0 }; /* whatever it is by then */
        }
    }
    return true;
}

bool api_rebalance_vips(const struct api_call *call, struct command *command)
{
    command->type = COMMAND_REBALANCE;
    return true;
}

#if VIPD_PRETEND_FORMAT
bool api_set_test_mark(const struct api_call *call, struct command *command)
{
    command->type = COMMAND_MARK;
    TEXT_PRINT(command->mark, "%.63s", api_get_string_arg(call, "text"));
    return true;
}
#endif

static bool is_well(const struct api_view *view, int node)
{
    enum node_state state = api_get_node_state(view, node);

    return state != NODE_STATE_DOWN && state != NODE_STATE_FENCED;
}

int api_transfer(const struct api_view *view, const struct control_request *request, struct value_arena *arena,
                 uint64_t *ret_id, struct control_reply *ret_reply)
{
    struct control_reply reply = { .code = CONTROL_FAILED };
    const struct api_call call = api_make_call(view, request, arena, &reply);
    const char *name = api_get_string_arg(&call, "node");

    if (name == NULL) {
        *ret_id = 0;
        return 0;
    }
    int node = api_resolve_node(&call, name);
    if (node == SLOT_NONE) {
        *ret_reply = reply;
        return API_ANSWERED;
    }
    if (view->table->nodes[node].id == core_leader(view->core)) {
        struct outcome nothing = { .code = OUTCOME_DONE };
        api_outcome(view, request, &nothing, arena, &reply);
    } else if (!has_bit(view->table->voters, node)) {
        api_reject(&call, ERROR_WRONG_ROLE, api_format(&call, "make it a voter with vipctl node promote %s", name), "node %s is not a voter, so it cannot be the leader",
                   name);
    } else if (!is_well(view, node)) {
        api_reject(&call, ERROR_NODE_NOT_ELIGIBLE, api_format(&call, "vipctl explain node %s shows the reason", name),
                   "node %s is unreachable or fenced, so it cannot become the leader now", name);
    } else {
        *ret_id = view->table->nodes[node].id;
        return 0;
    }
    *ret_reply = reply;
    return API_ANSWERED;
}
