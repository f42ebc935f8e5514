/* Decides whether a VIP's clients are served. See served.h. */

#include "api/vip/served.h"

#include "api/events/notice_events.h"
#include "api/request/stateless_holder.h"
#include "api/service/service_report.h"
#include "api/vip/bgp.h"
#include "api/vip/clients.h"
#include "api/vip/service_log.h"
#include "table/bgp.h"
#include "table/service/service_pool.h"
#include "table/vip/serving.h"
#include "table/vip/units.h"

/* A VIP that is not served has an outage after these times. */
#define UNHELD_GRACE_MS 5000 /* A failover with the slowest timing is over by then. */
/* A dead port is known after 3.6 s. This much later, a check with the default timing has moved the VIP. */
#define PORT_GRACE_MS 4000
#define NEW_VIP_GRACE_MS 60000 /* A VIP that is being set up has no clients yet. */

static bool has_only_silent_backends(const struct api_call *call, int service, int vip)
{
    const struct api_service_report *report =
        api_get_service_report(call, api_get_holder(call->view, vip), service);

    return api_find_service_silence_ms(&call->table->services[service], report,
                                       call->table->vips[vip].address.addr.family) != 0;
}

static bool has_only_failing_backends(const struct api_call *call, int service, int vip)
{
    const struct service *definition = &call->table->services[service];
    const struct service_health health = api_get_service_health(
        definition, api_get_service_report(call, api_get_holder(call->view, vip), service));

    return service_all_backends_failed(definition, &health, call->table->vips[vip].address.addr.family);
}

typedef bool service_test(const struct api_call *call, int service, int vip);

/* Returns whether one of the VIP's services passes `test`. If so, *ret is a condition of this kind. */
static bool find_reported_fault(const struct api_call *call, int vip, service_test *test,
                                enum condition_kind kind, struct condition *ret)
{
    for (int slot = 0; slot < call->table->services_end; slot++) {
        const struct service *service = &call->table->services[slot];

        FOR_FIRST(member, service->vips, service->n_vips) {
            if (*member == vip && test(call, slot, vip)) {
                *ret = (struct condition){.kind = kind, .node = api_get_holder(call->view, vip), .vip = vip};
                TEXT_COPY(ret->detail, service->name);
                return true;
            }
        }
    }
    return false;
}

/* The table has no fault of starting units. Yet their check may fail, or an earlier outage may still last. */
static bool is_down_while_starting(const struct api_call *call, int slot)
{
    if (core_starting_units_fail_check(call->core, slot)) {
        return true;
    }
    return call->table->vips[slot].unserved_since_ms != 0 && core_units_are_starting(call->core, slot);
}

void api_begin_served_scan(const struct api_call *call, struct served_scan *ret)
{
    serving_find_faulty_vips(call->table, ret->suspects);
    for (int slot = 0; slot < call->table->services_end; slot++) {
        const struct service *service = &call->table->services[slot];

        FOR_FIRST(vip, service->vips, service->n_vips) {
            if (has_only_silent_backends(call, slot, *vip)) {
                bitset_assign(ret->suspects, *vip, true);
            }
        }
    }
    FOR_VIPS(slot, vip, call->table) {
        if (!api_has_quorum(call->view) || is_down_while_starting(call, slot)) {
            bitset_assign(ret->suspects, slot, true);
        }
    }
}

static bool lacks_own_bgp_session(const struct api_call *call, const struct vip *vip, int self)
{
    if (!vip->settings.bgp || vip_is_everywhere(vip)) {
        return false;
    }
    const struct bgp_sessions sessions = api_get_bgp_sessions(call, self);
    return sessions.is_current && neighbors_lack_route_to_vip(sessions.neighbors, sessions.n, vip);
}

static const struct core *get_holding_core(const struct api_call *call)
{
    return call->daemon->holder != NULL ? call->daemon->holder : call->core;
}

/* A lease may outlast the loss of an interface, so the node still holds the VIP. */
static bool find_own_interface_fault(const struct api_call *call, int slot, int self, struct condition *ret)
{
    const struct report *report = core_report(get_holding_core(call));
    const struct vip *vip = &call->table->vips[slot];
    const struct link *link = links_find(report->links, report->n_links, vip);

    if (link != NULL && !link->up) {
        *ret = (struct condition){.kind = CONDITION_INTERFACE_DOWN, .node = self, .vip = slot};
        TEXT_COPY(ret->detail, link->name);
        return true;
    }
    const char *tracked =
        serving_find_lost_tracked_link(call->table, vip, report->tracked, report->n_tracked);
    if (tracked != NULL) {
        *ret = (struct condition){.kind = CONDITION_TRACKED_INTERFACE_DOWN, .node = self, .vip = slot};
        TEXT_COPY(ret->detail, tracked);
        return true;
    }
    return false;
}

/* Returns the check that shows that the VIP's application is dead on this node, or SLOT_NONE. Weighted checks
 * count as they do with a quorum (table/vip/serving.c). */
static int find_own_failing_check(const struct api_call *call, int slot)
{
    const struct table *table = call->table;
    const struct core *holder = get_holding_core(call);
    uint64_t checks = table_checks_of(table, &table->vips[slot]);
    uint64_t recovered = core_get_recovered_checks(holder);

    FOR_BITS(check, checks & table->required & ~recovered) {
        if (core_own_check(holder, check) == DAMPING_FAILS) {
            return check;
        }
    }
    if (!serving_depends_on_weighted_checks(table, &table->vips[slot]) || (checks & recovered) != 0) {
        return SLOT_NONE;
    }
    FOR_BITS(check, checks) {
        if (core_own_check(holder, check) != DAMPING_FAILS ||
            core_check_passes_elsewhere(holder, check, call->now)) {
            return SLOT_NONE;
        }
    }
    return __builtin_ctzll(checks);
}

static bool find_own_outage_of_port(const struct api_call *call, int slot, int self, struct condition *ret)
{
    struct condition fault = {.kind = CONDITION_PORT_DEAD, .node = self, .vip = slot};
    const struct served_port *ports;
    unsigned n_ports = api_find_served_ports(call, self, slot, &ports);
    bool has_outage = false;

    FOR_FIRST(port, ports, n_ports) {
        has_outage |= port->impact == PORT_IMPACT_OUTAGE;
        serving_add_failing_port(&fault, port->is_udp, port->at.port, port->sign);
    }
    if (has_outage) {
        *ret = fault;
    }
    return has_outage;
}

/* Without a quorum, no result of a check or a unit, and no state of an interface or a BGP session, reaches
 * the table. */
static bool find_own_fault(const struct api_call *call, int slot, int self, struct condition *ret)
{
    const struct table *table = call->table;

    if (find_own_interface_fault(call, slot, self, ret)) {
        return true;
    }
    int check = find_own_failing_check(call, slot);
    if (check != SLOT_NONE) {
        *ret = (struct condition){.kind = CONDITION_CHECK_FAILS, .node = self, .vip = slot};
        TEXT_COPY(ret->detail, table->checks[check].spec.name);
        return true;
    }
    if (table->vips[slot].owner == self &&
        core_get_vip_obstacles(call->core, slot).refusal.kind == REFUSAL_UNIT) {
        *ret = (struct condition){.kind = CONDITION_UNIT_FAILED, .node = self, .vip = slot};
        return true;
    }
    if (lacks_own_bgp_session(call, &table->vips[slot], self)) {
        *ret = (struct condition){.kind = CONDITION_NO_BGP_ROUTER, .node = self, .vip = slot};
        return true;
    }
    if (find_own_outage_of_port(call, slot, self, ret)) {
        return true;
    }
    return find_reported_fault(call, slot, has_only_failing_backends, CONDITION_BACKENDS_FAIL, ret);
}

/* Returns whether find_own_fault() looks for this kind of fault. */
static bool is_found_without_quorum(enum condition_kind kind)
{
    return kind == CONDITION_CHECK_FAILS || kind == CONDITION_UNIT_FAILED ||
           kind == CONDITION_NO_BGP_ROUTER || kind == CONDITION_BACKENDS_FAIL ||
           kind == CONDITION_TRACKED_INTERFACE_DOWN || kind == CONDITION_PORT_DEAD;
}

/* The faults in the table concern the VIP's owner, but the link's decision may have chosen another node. */
static bool find_fault_of_link_holder(const struct api_call *call, int slot, int holder,
                                      struct condition *ret)
{
    if (api_has_quorum(call->view) || !node_faults_prevent_services(&call->table->nodes[holder].faults)) {
        return false;
    }
    const struct service *service = table_service_of_vip(call->table, slot);
    if (service == NULL) {
        return false;
    }
    *ret = (struct condition){.kind = CONDITION_CANNOT_FORWARD_SERVICES, .node = holder, .vip = slot};
    TEXT_COPY(ret->detail, service->name);
    return true;
}

static bool find_recorded_fault(const struct api_call *call, int slot, int holder, bool is_own,
                                struct condition *ret)
{
    struct condition recorded;

    if (holder != call->table->vips[slot].owner || !serving_find_condition(call->table, slot, &recorded)) {
        return false;
    }
    if (is_own && is_found_without_quorum(recorded.kind)) {
        return false; /* This node has a newer result. */
    }
    *ret = recorded;
    return true;
}

bool api_find_serving_fault(const struct api_call *call, int slot, struct condition *ret)
{
    int holder = api_get_holder(call->view, slot);
    bool is_own = !api_has_quorum(call->view) && call->table->nodes[holder].id == call->daemon->id;

    if (is_own && find_own_fault(call, slot, holder, ret)) {
        return true;
    }
    if (find_recorded_fault(call, slot, holder, is_own, ret)) {
        return true;
    }
    if (find_fault_of_link_holder(call, slot, holder, ret)) {
        return true;
    }
    if (is_down_while_starting(call, slot)) {
        *ret = (struct condition){.kind = CONDITION_UNITS_STARTING, .node = holder, .vip = slot};
        return true;
    }
    return find_reported_fault(call, slot, has_only_silent_backends, CONDITION_BACKENDS_SILENT, ret);
}

static enum served_state judge_held_vip(const struct api_call *call, const struct served_scan *scan, int slot)
{
    bool is_suspect = scan == NULL || bitset_test(scan->suspects, slot);
    bool is_paused = vip_is_paused(&call->table->vips[slot]);
    struct condition fault;
    enum reach why;

    bool has_fault = is_suspect && api_find_serving_fault(call, slot, &fault);
    if (has_fault && !(is_paused && pause_excuses_fault(fault.kind))) {
        return SERVED_FAULTY;
    }
    if (api_get_link_holder(call->view, slot) != SLOT_NONE) {
        return has_fault ? SERVED_PAUSED : SERVED_YES;
    }
    if (core_get_vip_reachability(call->core, slot, &why) == REACHED_NO) {
        return SERVED_UNREACHABLE;
    }
    if (has_fault || core_units_are_starting(call->core, slot)) {
        return is_paused ? SERVED_PAUSED : SERVED_STARTING;
    }
    bool is_recorded =
        call->table->vips[slot].unserved_since_ms != 0 && api_has_quorum(call->view) && !is_paused;
    return is_recorded ? SERVED_RECOVERING : SERVED_YES;
}

/* A planned move leaves the address on the previous owner for a while. Units stop in that time, but only
 * after a before-release hook. */
static bool is_served_by_previous_owner(const struct api_call *call, int slot)
{
    const struct vip *vip = &call->table->vips[slot];

    if (vip->unserved_since_ms != 0 || !core_answers_on_previous_owner(call->core, slot, call->now)) {
        return false;
    }
    if (service_log_get(call->daemon->service_log, call->table, slot)->state != LOGGED_SERVED) {
        return false;
    }
    return !units_follow_vip(call->table, vip) || table_hook(call->table, vip, HOOK_BEFORE_RELEASE) != NULL;
}

/* The table learns that only if the node still reaches a quorum. */
static bool has_just_lost_own_link(const struct api_call *call, int slot)
{
    const struct vip *vip = &call->table->vips[slot];

    if (!api_has_quorum(call->view) || call->table->nodes[vip->owner].id != call->daemon->id) {
        return false;
    }
    const struct report *report = core_report(call->core);
    const struct link *link = links_find(report->links, report->n_links, vip);
    return link != NULL && !link->up;
}

static enum served_state judge_state(const struct api_call *call, const struct served_scan *scan, int slot)
{
    if (!call->table->vips[slot].settings.enabled) {
        return SERVED_DISABLED;
    }
    enum vip_state state = notice_get_vip_state(call->view, slot);
    if (state == VIP_HELD && has_just_lost_own_link(call, slot)) {
        return SERVED_MOVING;
    }
    if (state == VIP_HELD || api_get_link_holder(call->view, slot) != SLOT_NONE) {
        return judge_held_vip(call, scan, slot);
    }
    if (state == VIP_UNKNOWN || core_is_served_by_other_branch(call->core, slot)) {
        return SERVED_UNKNOWN;
    }
    if (pause_excuses_release(call->table, &call->table->vips[slot])) {
        return SERVED_PAUSED;
    }
    if (is_served_by_previous_owner(call, slot)) {
        return SERVED_YES;
    }
    return state == VIP_MOVING || state == VIP_ATTACHING ? SERVED_MOVING : SERVED_UNHELD;
}

/* The leader records a fault once a move would have mended it. Where it cannot, the fault counts at once. */
static bool is_outage(const struct api_call *call, int slot, enum served_state state,
                      const struct vip_log *log)
{
    const struct vip *vip = &call->table->vips[slot];
    int64_t grace_ms = MOVE_GRACE_MS;

    if (state == SERVED_UNKNOWN) {
        return false;
    }
    if (vip->unserved_since_ms != 0 || (state == SERVED_FAULTY && !api_has_quorum(call->view)) ||
        (state == SERVED_UNREACHABLE && vip->silence != 0)) {
        return true;
    }
    if (state == SERVED_UNHELD) {
        grace_ms = UNHELD_GRACE_MS;
    } else if (state == SERVED_FAULTY && log->fault == CONDITION_PORT_DEAD) {
        grace_ms = PORT_GRACE_MS;
    } else if (vip->reason == REASON_NEW && log->uptime.served.n == 0 &&
               (log->fault == CONDITION_NONE || log->fault == CONDITION_UNITS_STARTING)) {
        grace_ms = NEW_VIP_GRACE_MS;
    }
    return log->interrupted_ms != 0 && call->view->wall_ms >= log->interrupted_ms + grace_ms;
}

/* The cluster mends the harm of a document with --undo by itself, so that gets as long as a move. */
static bool awaits_undo(const struct api_call *call, int slot, int64_t since_ms)
{
    const struct table *table = call->table;
    int64_t now_ms = call->view->wall_ms;
    bool is_recovering = table->last_apply.state == UNDO_DONE && table->revised_ms > now_ms - MOVE_GRACE_MS;

    return (last_apply_is_open(table) || is_recovering) &&
           bitset_test(table->last_apply.watched.vips, slot) && api_has_quorum(call->view) &&
           since_ms > now_ms - MOVE_GRACE_MS;
}

struct served api_judge_served(const struct api_call *call, const struct served_scan *scan, int slot)
{
    const struct vip *vip = &call->table->vips[slot];
    struct served served = {.state = judge_state(call, scan, slot)};

    if (served.state == SERVED_YES || served.state == SERVED_DISABLED || served.state == SERVED_PAUSED) {
        return served;
    }
    const struct vip_log *log = service_log_get(call->daemon->service_log, call->table, slot);
    served.is_outage = is_outage(call, slot, served.state, log);
    if (vip->unserved_since_ms != 0) {
        served.since_ms = vip->unserved_since_ms;
    } else if (log->interrupted_ms != 0) {
        served.since_ms =
            log->uptime.served.n > 0 ? periods_get_end_ms(&log->uptime.served) : log->interrupted_ms;
    }
    served.is_outage = served.is_outage && !awaits_undo(call, slot, served.since_ms);
    return served;
}

bool api_are_all_vips_served_without_quorum(const struct api_call *call)
{
    struct served_scan scan;

    if (!api_are_all_vips_served_by_link(call->view)) {
        return false;
    }
    api_begin_served_scan(call, &scan);
    FOR_VIPS(slot, vip, call->table) {
        if (vip->settings.enabled && api_judge_served(call, &scan, slot).state != SERVED_YES) {
            return false;
        }
    }
    return true;
}
