/*
 * Diagnoses the systemd units that follow VIPs, which means that they run on the node that holds their VIP.
 */

#include "api/problems/units.h"

#include "api/api.h"
#include "api/problems/finding.h"
#include "api/request/call.h"
#include "table/vip/blocked.h"
#include "table/vip/refusal.h"
#include "table/vip/units.h"

const char *api_describe_unit_fault(enum unit_state state)
{
    switch (state) {
    case UNIT_STATE_FAILED:
        return "it has exited, or could not be started";
    case UNIT_STATE_MISSING:
        return "systemd has no such unit, or it is masked";
    case UNIT_STATE_FORBIDDEN:
        return "root has not permitted it";
    case UNIT_STATE_UNREACHABLE:
        return "vipd cannot connect to vipd-units.socket";
    case UNIT_STATE_UNKNOWN:
    case UNIT_STATE_STOPPED:
    case UNIT_STATE_STARTING:
    case UNIT_STATE_ACTIVE:
    case UNIT_STATE_STOPPING:
        break;
    }
    return NULL;
}

const char *api_describe_units_state(const struct api_call *call, int slot)
{
    if (!units_follow_vip(call->table, &call->table->vips[slot])) {
        return NULL;
    }
    if (core_units_fail(call->core, slot)) {
        return "failed";
    }
    return core_units_are_starting(call->core, slot) ? "starting" : "active";
}

static bool may_node_hold_vip(const struct table *table, int node, const struct vip *vip)
{
    if (node == SLOT_NONE || table->nodes[node].witness || !vip_is_there(vip)) {
        return false;
    }
    return vip->settings.nodes == 0 || has_bit(vip->settings.nodes, node);
}

static void add_local_unit_problem(const struct api_call *call, const struct api_unit *unit,
                                   const char *message, const char *effect, const char *command)
{
    api_add_finding(
        call, message,
        &(struct finding){.cause = PROBLEM_UNIT_MISCONFIGURED,
                          .vip = call->table->vips[unit->vip].name,
                          .effect = effect,
                          .command = api_format(call, "%s  # on %s", command, call->daemon->node)});
}

const char *api_quote_unit_name(const struct api_call *call, const char *name)
{
    return strchr(name, '\\') != NULL ? api_format(call, "'%s'", name) : name;
}

/* Returns a shell command that fixes or explains the fault that keeps a systemd unit from starting. Returns
 * NULL if the unit has no such fault. */
static const char *get_command_to_fix_unit(const struct api_call *call, const struct api_unit *unit)
{
    const char *name = api_quote_unit_name(call, unit->name);

    switch (unit->state) {
    case UNIT_STATE_FORBIDDEN:
        return api_format(call, "install -D -m 644 /dev/null " UNITS_PERMIT_DIR "/%s", name);
    case UNIT_STATE_MISSING:
        return api_format(call, "systemctl status %s", name);
    case UNIT_STATE_UNREACHABLE:
        return "systemctl restart vipd-units.socket";
    case UNIT_STATE_UNKNOWN:
    case UNIT_STATE_STOPPED:
    case UNIT_STATE_STARTING:
    case UNIT_STATE_ACTIVE:
    case UNIT_STATE_STOPPING:
    case UNIT_STATE_FAILED: /* api_add_unit_findings() reports failed units. */
        break;
    }
    return NULL;
}

static void diagnose_local_unit(const struct api_call *call, const struct api_unit *unit)
{
    const char *vip = call->table->vips[unit->vip].name;
    const char *remedy = get_command_to_fix_unit(call, unit);

    if (remedy != NULL) {
        const char *fault = api_describe_unit_fault(unit->state);
        if (unit->state == UNIT_STATE_UNREACHABLE) {
            fault = api_format(call, "%s (%s)", fault, strerror(call->daemon->units.connect_error));
        }
        add_local_unit_problem(
            call, unit, api_format(call, "unit %s of VIP %s cannot run here: %s", unit->name, vip, fault),
            "the VIP's service does not work on this node", remedy);
    } else if (unit->is_enabled) {
        add_local_unit_problem(
            call, unit, api_format(call, "unit %s of VIP %s is enabled here", unit->name, vip),
            "systemd starts it at boot, while it may be running on another node",
            api_format(call, "systemctl disable %s", api_quote_unit_name(call, unit->name)));
    }
}

void api_add_own_unit_findings(const struct api_call *call)
{
    const struct api_units *units = &call->daemon->units;
    int self = table_node_by_id(call->table, call->daemon->id);

    for (unsigned i = 0; i < units->n; i++) {
        const struct api_unit *unit = &units->units[i];
        if (may_node_hold_vip(call->table, self, &call->table->vips[unit->vip])) {
            diagnose_local_unit(call, unit);
        }
    }
}

static void diagnose_units_of_vip(const struct api_call *call, int slot, const struct vip *vip)
{
    const char *list = units_get_list(call->table, vip);
    const char *owner = call->table->nodes[vip->owner].name;
    uint64_t failed_elsewhere = vip_get_refusing_nodes(vip, REFUSAL_UNIT) & ~(UINT64_C(1) << vip->owner) &
                                ~blocked_find_nodes(call->table, slot);
    const char *command = NULL;

    if (failed_elsewhere != 0) {
        command = api_format(call, "vipctl vip set %s --unit %s", vip->name, api_quote_unit_name(call, list));
    }
    if (core_units_fail(call->core, slot)) {
        const char *fault = table_get_owner_checks(call->table, vip) != 0 ? "fails" : "is not running";
        api_add_finding(
            call, api_format(call, "node %s holds VIP %s, but %s %s there", owner, vip->name, list, fault),
            &(struct finding){.cause = PROBLEM_UNIT_DOWN,
                              .node = owner,
                              .vip = vip->name,
                              .since_ms = vip->refusal_ms,
                              .effect = "the VIP's service is down",
                              .command = command,
                              .advice = api_format(call,
                                                   "journalctl -u vipd on %s names the unit and "
                                                   "the reason; vipd retries on that node",
                                                   owner)});
    } else if (failed_elsewhere != 0) {
        const char *nodes = api_join_node_names(call, failed_elsewhere, NODES_MAX);
        uint64_t checks = table_get_owner_checks(call->table, vip);
        const char *what = checks != 0 ? "a unit or an owner check" : "a unit";
        const char *advice = "repair the unit first; journalctl -u vipd on that node shows the reason";
        const char *effect = "the VIP moves there only if no other node can hold it";

        if (call->table->settings.unit_failure_expiry_ms != 0) {
            effect = api_format(call, "until the failure expires, %s", effect);
        }
        if (checks != 0) {
            advice = api_format(call, "%s, and vipctl check show %s has that check's last output", advice,
                                call->table->checks[__builtin_ctzll(checks)].spec.name);
        }
        api_add_finding(call, api_format(call, "%s of VIP %s has failed on %s", what, vip->name, nodes),
                        &(struct finding){.cause = PROBLEM_UNIT_FAILED_ELSEWHERE,
                                          .vip = vip->name,
                                          .effect = effect,
                                          .advice = advice,
                                          .command = command});
    }
}

void api_add_unit_findings(const struct api_call *call)
{
    FOR_VIPS(slot, vip, call->table) {
        if (vip->owner != SLOT_NONE && units_follow_vip(call->table, vip)) {
            diagnose_units_of_vip(call, slot, vip);
        }
    }
}
