/* This file turns the state of role checks into findings, each with its next step. */

#include "api/status/role_findings.h"

#include "api/problems/finding.h"
#include "api/service/service_report.h"
#include "api/service/service_rows.h"
#include "table/role.h"
#include "table/role_bar.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"

constexpr unsigned NAMED_NODES_MAX = 5;

/* `command` ends the bar. It is only part of the advice, because a script must not run it unasked. */
static const char *advise_on_bar(const struct api_call *call, const struct check_spec *spec,
                                 const char *server, const char *command)
{
    bool is_program = role_bar_uses_program_rules(spec, call->table->format);

    return api_format(call,
                      "%s ends the bar, but run it only if %s has the right data; otherwise make it a "
                      "replica, and the bar ends %s (see docs/repair/bars.md)",
                      command, server, is_program ? "when its check says \"replica\"" : "a minute later");
}

/* ------------------------------------------------------------------ nodes */

/* Returns the first enabled VIP that requires the check and allows one of the nodes, or nullptr. */
static const struct vip *find_vip_of_check(const struct table *table, int check, uint64_t nodes)
{
    FOR_VIPS(slot, vip, table) {
        if (vip->settings.enabled && has_bit(table_checks_of(table, vip) & table->required, check) &&
            (vip->settings.nodes == 0 || (vip->settings.nodes & nodes) != 0)) {
            return vip;
        }
    }
    return nullptr;
}

static const char *advise_on_missing_role(const struct api_call *call, const struct check *check)
{
    uint64_t busy = role_keep_admitted_nodes(call->table, role_find_busy_nodes(check));
    uint64_t replicas = role_keep_admitted_nodes(call->table, check->replicas);
    const char *primary = api_join_node_names(call, check->bar.primary, NAMED_NODES_MAX);
    const char *promotion = "promote a replica";

    if (check->is_unproven && check->bar.primary != 0) {
        return api_format(call, "verify the changed check before you promote anything (vipctl check show %s)",
                          check->spec.name);
    }
    if (check->bar.primary != 0 &&
        find_vip_of_check(call->table, (int)(check - call->table->checks), check->bar.primary) == nullptr) {
        return api_format(call,
                          "the VIP's nodes leave out %s, whose primary may still run; allow that node, or "
                          "stop its server before you promote another",
                          primary);
    }
    if (replicas != 0) {
        promotion = api_format(call, "promote the replica on %s",
                               api_join_alternative_nodes(call, replicas, NAMED_NODES_MAX));
    }
    if ((busy & check->bar.primary) != 0) {
        return api_format(call,
                          "find out why the primary on %s does not answer (vipctl check show %s); if it "
                          "does not recover, stop it and %s",
                          primary, check->spec.name, promotion);
    }
    uint64_t silent = role_keep_admitted_nodes(call->table, check->unknown & check->failing);
    if (check->bar.primary == 0 && silent != 0) {
        /* One of these may be a primary that works, beside which a promotion would make a second one. */
        return api_format(call, "find out why the check gets no answer on %s (vipctl check show %s)",
                          api_join_node_names(call, silent, NAMED_NODES_MAX), check->spec.name);
    }
    if ((check->bar.primary & ~replicas) == 0) {
        return api_format(call, "%s with the database's own tools", promotion);
    }
    return api_format(call, "%s with the database's own tools, unless the primary on %s can come back",
                      promotion, primary);
}

static void add_missing_role(const struct api_call *call, int slot, struct finding *finding)
{
    const struct check *check = &call->table->checks[slot];
    const struct vip *vip = find_vip_of_check(call->table, slot, UINT64_MAX);
    const char *state = "no node has the role";

    if (role_keep_admitted_nodes(call->table, role_find_busy_nodes(check) & check->bar.primary) != 0) {
        state = "the primary gives no answer, and no other node has the role";
    }
    if (check->is_unproven) {
        state = "no node has the role, and the check has never passed since it was added or changed";
    }
    finding->vip = vip != nullptr ? vip->name : nullptr;
    finding->advice = advise_on_missing_role(call, check);
    api_add_finding(call, api_format(call, "check %s: %s", check->spec.name, state), finding);
}

static void add_barred_node(const struct api_call *call, int slot, int node, bool is_role_missing)
{
    const struct check *check = &call->table->checks[slot];
    const struct vip *vip = find_vip_of_check(call->table, slot, UINT64_C(1) << node);
    const char *name = call->table->nodes[node].name;

    if (vip == nullptr) {
        return;
    }
    bool is_blocking = is_role_missing && has_bit(role_find_holders(call->table, check), node);
    const char *command = api_format(call, "vipctl check unbar %s %s", check->spec.name, name);
    const char *advice = advise_on_bar(call, &check->spec, name, command);
    if (is_blocking && check->bar.primary != 0) {
        /* This finding explains the outage, so it must begin with the way out that loses no data. */
        advice = api_format(call, "bring the primary on %s back, or promote one of its replicas; %s",
                            api_join_node_names(call, check->bar.primary, NAMED_NODES_MAX), advice);
    }
    const struct finding finding = {
        .cause = PROBLEM_ROLE_BARRED,
        .node = name,
        .vip = is_blocking ? vip->name : nullptr,
        .effect = api_format(call, "VIP %s does not move to %s, even if no other node has the role",
                             vip->name, name),
        .advice = advice,
    };
    api_add_finding(call,
                    api_format(call, "check %s: node %s is barred, because it may be a stale primary",
                               check->spec.name, name),
                    &finding);
}

static void add_dead_replica(const struct api_call *call, int slot, int node)
{
    const char *check = call->table->checks[slot].spec.name;
    const struct vip *vip = find_vip_of_check(call->table, slot, UINT64_C(1) << node);
    const char *name = call->table->nodes[node].name;

    if (vip == nullptr || pause_covers_check(call->table, slot)) {
        return;
    }
    const struct finding finding = {
        .cause = PROBLEM_REPLICA_DOWN,
        .node = name,
        .effect = "it cannot take over if the primary fails",
        .advice = api_format(call,
                             "start the replica on %s; if that node has no database, leave it out with "
                             "vipctl vip set %s --nodes",
                             name, vip->name),
    };
    api_add_finding(call, api_format(call, "check %s: the replica on node %s is down", check, name),
                    &finding);
}

void api_add_role_check_findings(const struct api_call *call, int slot, enum problem_cause cause)
{
    const struct check *check = &call->table->checks[slot];
    const char *name = check->spec.name;
    uint64_t holders = role_find_holders(call->table, check);
    const char *nodes = api_join_node_names(call, holders, NAMED_NODES_MAX);
    struct finding problem = {
        .cause = cause, .is_derived = true, .command = api_format(call, "vipctl check show %s", name)};

    if (cause == PROBLEM_ROLE_MISSING) {
        add_missing_role(call, slot, &problem);
    } else if (cause == PROBLEM_ROLE_DUPLICATED) {
        problem.effect = "if this persists, it is a split brain: each of these nodes may accept writes that "
                         "the others do not get";
        api_add_finding(
            call, api_format(call, "check %s: %s have the role that only one node should have", name, nodes),
            &problem);
    } else if (__builtin_popcountll(holders) == 1) {
        api_add_ok_finding(call, CATEGORY_CHECKS, "check %s: only node %s has the role", name, nodes);
    }
    FOR_BITS(node, check->bar.barred) {
        add_barred_node(call, slot, node, cause == PROBLEM_ROLE_MISSING);
    }
    FOR_BITS(node, role_keep_admitted_nodes(call->table, role_find_dead_replicas(check))) {
        add_dead_replica(call, slot, node);
    }
}

/* ------------------------------------------------------------------ backends */

static void add_barred_backend(const struct api_call *call, const struct service *service, int index)
{
    const char *name = api_format(call, "%s", SERVICE_ENDPOINT_TEXT(&service->backends[index].at));
    const char *command = api_format(call, "vipctl service undrain %s %s --force", service->name, name);
    const struct finding finding = {
        .cause = PROBLEM_BACKEND_ROLE_BARRED,
        .effect = "it gets no clients, even if all other backends fail",
        .advice = advise_on_bar(call, &service->check, name, command),
    };

    api_add_finding(call,
                    api_format(call, "service %s: backend %s is barred, because it may be a stale primary",
                               service->name, name),
                    &finding);
}

void api_add_backend_role_findings(const struct api_call *call)
{
    for (int slot = 0; slot < call->table->services_end; slot++) {
        const struct service *service = &call->table->services[slot];

        if (!service->check.role) {
            continue;
        }
        const struct service_health health =
            api_get_service_health(service, api_get_primary_service_report(call, slot));
        FOR_BITS(i, role_bar_get_barred_backends(service)) {
            add_barred_backend(call, service, i);
        }
        FOR_BITS(i, service_find_dead_replicas(service, &health)) {
            api_add_problem(call, PROBLEM_BACKEND_REPLICA_DOWN,
                            "start the replica, because it cannot take over if the primary fails",
                            "service %s: the replica %s is down", service->name,
                            SERVICE_ENDPOINT_TEXT(&service->backends[i].at));
        }
    }
}
