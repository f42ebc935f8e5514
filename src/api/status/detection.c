/* Detects the problems of VIPs, checks and services. See detection.h. */

#include "api/status/detection.h"

#include "api/problems/reached.h"
#include "api/request/stateless_holder.h"
#include "api/service/service.h"
#include "api/service/service_rows.h"
#include "api/vip/served.h"
#include "ownership/standing/standing.h"
#include "table/arbiter.h"
#include "table/vip/kind_change.h"
#include "table/role.h"
#include "table/service/service_pool.h"
#include "table/vip/readiness.h"
#include "table/vip/stateless.h"

static struct problem make_problem(enum problem_cause cause, enum alert_subject kind, int subject, int node)
{
    return (struct problem){.cause = cause, .kind = kind, .subject = subject, .node = node};
}

static void add_if_present(const struct api_call *call, struct problem_list *list, struct problem problem,
                           bool is_observed, bool is_confirmed)
{
    if (!is_observed && !is_confirmed) {
        return;
    }
    problem.is_observed = is_observed;
    problem.is_confirmed = is_confirmed;
    api_append_problem(call, list, &problem);
}

/* Adds a problem of servers. If a pause excuses it, `status` leaves it out, and it only keeps an open alert.
 */
static void add_server_problem(const struct api_call *call, struct problem_list *list, struct problem problem,
                               bool is_observed, bool is_confirmed)
{
    if (!problem.is_excused) {
        add_if_present(call, list, problem, is_observed, is_confirmed);
    } else if (is_confirmed) {
        problem.in_family[0] = false;
        problem.in_family[1] = false;
        api_append_problem(call, list, &problem);
    }
}

/* ---------------------------------------------------------------- The cluster and its nodes */

/* `status` has these faults from the nodes' own findings, which also say why. */
static void detect_recorded_node_faults(const struct api_call *call, struct problem_list *list)
{
    const struct table *table = call->table;

    /* A pair that has chosen to have no arbiter needs no warning, nor does one whose VIPs need none. */
    add_if_present(call, list, make_problem(PROBLEM_NO_ARBITER, ALERT_SUBJECT_NONE, SLOT_NONE, SLOT_NONE),
                   false, arbiter_is_missing(table));
    FOR_EACH_NODE(slot, node, table) {
        add_if_present(call, list, make_problem(PROBLEM_PACKET_FENCE, ALERT_SUBJECT_NONE, SLOT_NONE, slot),
                       false, node_faults_include_packet_fence(&node->faults));
        add_if_present(call, list,
                       make_problem(PROBLEM_SERVICES_UNAVAILABLE, ALERT_SUBJECT_NONE, SLOT_NONE, slot), false,
                       node->faults.services[0] != '\0');
    }
}

/* ---------------------------------------------------------------- Checks */

/* Returns whether the last primary runs, but has no result of the check, as after a restart of its daemon. */
static bool awaits_result_of_primary(const struct table *table, const struct check *check)
{
    return role_keep_admitted_nodes(table, check->bar.primary & ~(check->passing | check->failing)) != 0;
}

static void detect_role_problems(const struct api_call *call, struct problem_list *list, int slot)
{
    const struct check *check = &call->table->checks[slot];
    struct problem missing = make_problem(PROBLEM_ROLE_MISSING, ALERT_SUBJECT_CHECK, slot, SLOT_NONE);
    enum alarm observed = ALARM_OFF;
    bool has_results = role_find_alarm(call->table, check, &observed);

    /* The table's alarm ends a moment after the fault. A pause may end in between, which must begin no alert.
     */
    bool is_recorded = check->alarm == ALARM_NONE_PASSES && !(has_results && observed == ALARM_OFF);
    bool is_missing =
        observed == ALARM_NONE_PASSES && (is_recorded || !awaits_result_of_primary(call->table, check));
    missing.is_excused = pause_covers_check(call->table, slot);
    add_server_problem(call, list, missing, is_missing, is_recorded);
    add_if_present(call, list, make_problem(PROBLEM_ROLE_DUPLICATED, ALERT_SUBJECT_CHECK, slot, SLOT_NONE),
                   observed == ALARM_SEVERAL_PASS, check->alarm == ALARM_SEVERAL_PASS);
}

static void detect_check_problems(const struct api_call *call, struct problem_list *list, int slot)
{
    const struct table *table = call->table;

    if (table->checks[slot].spec.role) {
        detect_role_problems(call, list, slot);
        return;
    }
    struct problem problem = make_problem(PROBLEM_CHECK_FAILING, ALERT_SUBJECT_CHECK, slot, SLOT_NONE);
    problem.is_excused = table->checks[slot].failing != 0 && pause_covers_check(table, slot);
    FOR_BITS(node, table->checks[slot].failing) {
        bool counts = table->nodes[node].status == NODE_ADMITTED && !table->nodes[node].witness;

        problem.node = node;
        add_server_problem(call, list, problem, counts, counts);
    }
}

/* ---------------------------------------------------------------- Services */

static void detect_pool_problems(const struct api_call *call, struct problem_list *list, int slot)
{
    static const unsigned FAMILIES[] = {4, 6};
    const struct service *service = &call->table->services[slot];
    const struct service_health health =
        api_get_service_health(service, api_get_primary_service_report(call, slot));
    struct problem drained = make_problem(PROBLEM_BACKENDS_DRAINED, ALERT_SUBJECT_SERVICE, slot, SLOT_NONE);
    struct problem failing = make_problem(PROBLEM_BACKENDS_FAILING, ALERT_SUBJECT_SERVICE, slot, SLOT_NONE);
    struct problem split =
        make_problem(PROBLEM_BACKEND_ROLE_DUPLICATED, ALERT_SUBJECT_SERVICE, slot, SLOT_NONE);

    for (size_t i = 0; i < countof(FAMILIES); i++) {
        uint32_t pool = service_get_backends_of_family(service, FAMILIES[i]);

        drained.in_family[i] = pool != 0 && (service_get_non_draining_backends(service) & pool) == 0;
        failing.in_family[i] =
            !drained.in_family[i] && service_all_backends_failed(service, &health, FAMILIES[i]);
        split.in_family[i] = service_is_role_duplicated(service, &health, FAMILIES[i]);
    }
    drained.is_excused = pause_covers_service(call->table, slot);
    failing.is_excused = drained.is_excused;
    add_server_problem(call, list, drained, drained.in_family[0] || drained.in_family[1], false);
    add_server_problem(call, list, failing, failing.in_family[0] || failing.in_family[1],
                       service->alarm == ALARM_NONE_PASSES);
    add_if_present(call, list, split, split.in_family[0] || split.in_family[1],
                   service->alarm == ALARM_SEVERAL_PASS);
}

static void detect_service_problems(const struct api_call *call, struct problem_list *list, int slot)
{
    const struct service *service = &call->table->services[slot];
    struct problem problem = make_problem(PROBLEM_BACKEND_FAILING, ALERT_SUBJECT_SERVICE, slot, SLOT_NONE);

    detect_pool_problems(call, list, slot);
    if (service->check.role) {
        return; /* All backends but one should fail. */
    }
    problem.is_excused = pause_covers_service(call->table, slot);
    for (int backend = 0; backend < service->n_backends; backend++) {
        problem.backend = backend;
        add_server_problem(call, list, problem, false, service->backends[backend].has_failed);
    }
}

/* ---------------------------------------------------------------- VIPs */

/* Returns the reason why a VIP is not served, or a problem with the cause PROBLEM_OK. */
static struct problem explain_unserved_vip(const struct api_call *call, int slot, struct served served)
{
    struct problem problem = make_problem(PROBLEM_OK, ALERT_SUBJECT_VIP, slot, SLOT_NONE);

    problem.since_ms = served.since_ms;
    problem.is_unserved = true;
    problem.is_confirmed = served.is_outage;
    problem.is_observed = served.is_outage;
    switch (served.state) {
    case SERVED_MOVING:
        problem.cause = PROBLEM_VIP_MOVE_OVERDUE;
        break;
    case SERVED_UNREACHABLE:
        problem.cause = PROBLEM_VIP_UNREACHABLE;
        problem.node = (int)call->table->vips[slot].owner;
        problem.is_observed = true;
        break;
    case SERVED_FAULTY:
        problem.cause = PROBLEM_VIP_NOT_SERVING;
        problem.is_observed = true;
        break;
    case SERVED_STARTING:
    case SERVED_RECOVERING:
        problem.cause = PROBLEM_VIP_NOT_SERVING;
        break;
    case SERVED_UNHELD:
        problem.cause = PROBLEM_VIP_UNHELD;
        problem.is_observed = true;
        break;
    case SERVED_UNKNOWN:
        problem.cause = PROBLEM_VIP_UNHELD; /* An announced outage lasts while nothing is known. */
        break;
    case SERVED_YES:
    case SERVED_DISABLED:
    case SERVED_PAUSED:
        break;
    }
    return problem;
}

/* A VIP may have further faults than the `reason` of its outage. `status` lists them, but they get no alert.
 */
static void detect_further_faults(const struct api_call *call, struct problem_list *list, int slot,
                                  enum problem_cause reason)
{
    const struct vip *vip = &call->table->vips[slot];
    char why[API_EXPLANATION_SIZE];
    enum vip_state state = api_get_vip_state(call->view, slot, why);
    bool is_unheld = state == VIP_UNHELD && api_get_link_holder(call->view, slot) == SLOT_NONE;
    bool is_unreachable =
        vip->owner != SLOT_NONE && api_get_vip_reachability(call, slot, state, why) == REACHED_NO;

    if (is_unheld && reason != PROBLEM_VIP_UNHELD) {
        add_if_present(call, list, make_problem(PROBLEM_VIP_UNHELD, ALERT_SUBJECT_VIP, slot, SLOT_NONE), true,
                       false);
    }
    if (is_unreachable && reason != PROBLEM_VIP_UNREACHABLE) {
        add_if_present(call, list, make_problem(PROBLEM_VIP_UNREACHABLE, ALERT_SUBJECT_VIP, slot, vip->owner),
                       true, false);
    }
}

static void detect_obstacles(const struct api_call *call, struct problem_list *list, int slot)
{
    const struct vip *vip = &call->table->vips[slot];
    enum refusal_kind refusal = vip->obstacles.refusal.kind;

    if (vip->owner == SLOT_NONE) {
        return;
    }
    add_if_present(call, list, make_problem(PROBLEM_ADDRESS_REFUSED, ALERT_SUBJECT_VIP, slot, vip->owner),
                   false, refusal == REFUSAL_KERNEL || refusal == REFUSAL_ATTACH);
    add_if_present(call, list, make_problem(PROBLEM_ADDRESS_CONFLICT, ALERT_SUBJECT_VIP, slot, vip->owner),
                   core_get_vip_obstacles(call->core, slot).conflict.kind != CONFLICT_NONE,
                   vip->obstacles.conflict.kind != CONFLICT_NONE);
}

/* The owner of a paused VIP reports a failing port as unknown, so only a port that works ends an alert. */
static void detect_paused_faults(const struct api_call *call, struct problem_list *list, int slot,
                                 enum served_state state)
{
    int owner = (int)call->table->vips[slot].owner;
    struct problem outage = make_problem(PROBLEM_VIP_NOT_SERVING, ALERT_SUBJECT_VIP, slot, SLOT_NONE);
    struct problem failure = make_problem(PROBLEM_PORT_FAILING, ALERT_SUBJECT_VIP, slot, owner);
    const struct learnt_port *ports;
    unsigned n_ports = owner != SLOT_NONE ? readiness_get_ports(call->table, slot, &ports) : 0;
    unsigned n_working = 0;

    failure.is_excused = true;
    for (unsigned i = 0; i < n_ports; i++) {
        bool works = port_sign_get_state(learnt_port_get_sign(&ports[i], owner)) == PORT_WORKS;

        n_working += works;
        failure.port = (struct problem_port){.number = ports[i].number, .is_udp = ports[i].is_udp};
        add_server_problem(call, list, failure, false, !works);
    }
    outage.is_excused = true;
    add_server_problem(call, list, outage, false, state == SERVED_PAUSED || (n_ports > 0 && n_working == 0));
}

static void detect_vip_problems(const struct api_call *call, struct problem_list *list,
                                const struct served_scan *scan, int slot)
{
    const struct served served = api_judge_served(call, scan, slot);
    const struct problem reason = explain_unserved_vip(call, slot, served);
    int link_holder = api_get_link_holder(call->view, slot);

    if (reason.cause != PROBLEM_OK) {
        api_append_problem(call, list, &reason);
    }
    /* These two causes have one alert for all VIPs, which comes from their finding. */
    add_if_present(call, list,
                   make_problem(PROBLEM_SERVED_WITHOUT_QUORUM, ALERT_SUBJECT_VIP, slot, link_holder),
                   link_holder != SLOT_NONE, false);
    if (!api_has_quorum(call->view)) {
        return;
    }
    add_if_present(call, list,
                   make_problem(PROBLEM_VIP_NOT_YET_EXCLUSIVE, ALERT_SUBJECT_VIP, slot, SLOT_NONE),
                   kind_change_is_pending(call->table, &call->table->vips[slot]), false);
    detect_further_faults(call, list, slot, reason.cause);
    detect_obstacles(call, list, slot);
    if (vip_is_paused(&call->table->vips[slot]) && served.state != SERVED_DISABLED) {
        detect_paused_faults(call, list, slot, served.state);
    }
}

static void detect_cluster_problems(const struct api_call *call, struct problem_list *list)
{
    const struct table *table = call->table;

    detect_recorded_node_faults(call, list);
    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        if (table->checks[slot].spec.name[0] != '\0') {
            detect_check_problems(call, list, slot);
        }
    }
    for (int slot = 0; slot < table->services_end; slot++) {
        if (table->services[slot].name[0] != '\0') {
            detect_service_problems(call, list, slot);
        }
    }
}

struct problem_list api_detect_object_problems(const struct api_call *call)
{
    struct problem_list list = {0};
    struct served_scan scan;

    if (api_has_quorum(call->view)) {
        detect_cluster_problems(call, &list);
    }
    api_begin_served_scan(call, &scan);
    FOR_VIPS(slot, vip, call->table) {
        detect_vip_problems(call, &list, &scan, slot);
    }
    return list;
}
