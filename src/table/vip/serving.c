/* Finds the faults that keep a held VIP from serving its clients. See serving.h. */

#include "table/vip/serving.h"

#include <stdio.h>
#include <string.h>

#include "table/bgp.h"
#include "table/vip/readiness.h"
#include "table/vip/refusal.h"
#include "table/service/service_pool.h"
#include "table/vip/track.h"
#include "table/vip/unproven.h"

/* A condition whose detail is not copied, which keeps the scan of all VIPs cheap. */
struct fault
{
    enum condition_kind kind;
    const char *detail;
    bool is_role;
};

/* A check in hold-down keeps VIPs away from the node, but the application there works. */
static bool shows_fault_on_node(const struct check *check, int node)
{
    return has_bit(check->failing & ~check->recovered, node);
}

static bool passes_on_any_node(const struct table *table, const struct check *check)
{
    FOR_BITS(node, check->passing) {
        if (table->nodes[node].status == NODE_ADMITTED) {
            return true;
        }
    }
    return false;
}

bool serving_depends_on_weighted_checks(const struct table *table, const struct vip *vip)
{
    uint64_t checks = table_checks_of(table, vip);

    return checks != 0 && (checks & table->required) == 0;
}

/* A weighted check only ranks the nodes. But if a VIP has no other checks, and they all fail everywhere, then
 * nothing shows that its application runs. */
static struct fault find_fault_of_weighted_checks(const struct table *table, const struct vip *vip)
{
    uint64_t checks = table_checks_of(table, vip);

    if (!serving_depends_on_weighted_checks(table, vip) ||
        unproven_get_ignored_checks(table, vip) == checks) {
        return (struct fault){.kind = CONDITION_NONE};
    }
    FOR_BITS(slot, checks) {
        const struct check *check = &table->checks[slot];

        if (!shows_fault_on_node(check, vip->owner) || passes_on_any_node(table, check)) {
            return (struct fault){.kind = CONDITION_NONE};
        }
    }
    const struct check_spec *first = &table->checks[__builtin_ctzll(checks)].spec;
    return (struct fault){.kind = CONDITION_CHECK_FAILS, .detail = first->name};
}

static const struct check_spec *find_failing_required_check(const struct table *table, const struct vip *vip,
                                                            int node)
{
    uint64_t ignored = node == vip->owner ? unproven_get_ignored_checks(table, vip) : 0;

    FOR_BITS(slot, table_checks_of(table, vip) & table->required & ~ignored) {
        if (shows_fault_on_node(&table->checks[slot], node)) {
            return &table->checks[slot].spec;
        }
    }
    return NULL;
}

const char *serving_find_lost_tracked_link(const struct table *table, const struct vip *vip,
                                           const struct tracked_link *tracked, unsigned n_tracked)
{
    if (n_tracked == 0) {
        return NULL;
    }
    return track_find_down_in_report(table, vip, tracked, n_tracked);
}

static bool has_outage_of_port(const struct table *table, const struct vip *vip)
{
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(table, (int)(vip - table->vips), &ports);

    FOR_FIRST(port, ports, n_ports) {
        if (port->impact == PORT_IMPACT_OUTAGE) {
            return true;
        }
    }
    return false;
}

void serving_add_failing_port(struct condition *fault, bool is_udp, uint16_t number, enum port_sign sign)
{
    size_t used = strlen(fault->detail);

    if (port_sign_get_state(sign) == PORT_FAILS) {
        /* A list that is too long may be cut off. */
        (void)snprintf(fault->detail + used, sizeof fault->detail - used, "%sport %u/%s (%s)",
                       used > 0 ? ", " : "", number, is_udp ? "udp" : "tcp", port_sign_describe(sign));
    }
}

static void add_failing_ports(const struct table *table, struct condition *fault)
{
    const struct learnt_port *ports;
    unsigned n_ports = readiness_get_ports(table, fault->vip, &ports);

    FOR_FIRST(port, ports, n_ports) {
        serving_add_failing_port(fault, port->is_udp, port->number, learnt_port_get_sign(port, fault->node));
    }
}

static struct fault find_fault_on_owner(const struct table *table, const struct vip *vip)
{
    if (vip->owner == SLOT_NONE) {
        return (struct fault){.kind = CONDITION_NONE};
    }
    enum condition_kind refusal = refusal_get_condition(vip, vip->obstacles.refusal.kind);
    if (condition_get_message(refusal, VIEW_SERVING) != NULL) {
        return (struct fault){.kind = refusal, .detail = ""};
    }
    const struct node *owner = &table->nodes[vip->owner];
    const char *tracked = serving_find_lost_tracked_link(table, vip, owner->tracked, owner->n_tracked);
    if (tracked != NULL) {
        return (struct fault){.kind = CONDITION_TRACKED_INTERFACE_DOWN, .detail = tracked};
    }
    const struct check_spec *check = find_failing_required_check(table, vip, vip->owner);
    if (check != NULL) {
        return (struct fault){.kind = CONDITION_CHECK_FAILS, .detail = check->name, .is_role = check->role};
    }
    if (vip->obstacles.conflict.is_persistent) {
        return (struct fault){.kind = CONDITION_ADDRESS_DEFENDED, .detail = ""};
    }
    if (bgp_is_vip_unannounced(table, vip)) {
        return (struct fault){.kind = CONDITION_NO_BGP_ROUTER, .detail = ""};
    }
    const struct fault fault = find_fault_of_weighted_checks(table, vip);
    if (fault.kind == CONDITION_NONE && has_outage_of_port(table, vip)) {
        return (struct fault){.kind = CONDITION_PORT_DEAD, .detail = ""};
    }
    return fault;
}

static enum condition_kind find_fault_of_service(const struct table *table, const struct service *service,
                                                 const struct vip *vip)
{
    const struct service_health health = {.failing = service_get_recorded_failures(service)};
    uint32_t pool = service_get_backends_of_family(service, vip->address.addr.family);

    if (vip->owner != SLOT_NONE && node_faults_prevent_services(&table->nodes[vip->owner].faults)) {
        return CONDITION_CANNOT_FORWARD_SERVICES;
    }
    if (pool != 0 && (service_get_non_draining_backends(service) & pool) == 0) {
        return CONDITION_BACKENDS_DRAINED;
    }
    if (service_all_backends_failed(service, &health, vip->address.addr.family)) {
        return CONDITION_BACKENDS_FAIL;
    }
    return CONDITION_NONE;
}

static struct fault find_fault(const struct table *table, int slot)
{
    const struct vip *vip = &table->vips[slot];
    struct fault fault = find_fault_on_owner(table, vip);

    if (fault.kind != CONDITION_NONE) {
        return fault;
    }
    FOR_FIRST(service, table->services, table->services_end) {
        FOR_FIRST(member, service->vips, service->n_vips) {
            if (*member != slot) {
                continue;
            }
            enum condition_kind kind = find_fault_of_service(table, service, vip);
            if (kind != CONDITION_NONE) {
                return (struct fault){.kind = kind, .detail = service->name, .is_role = service->check.role};
            }
        }
    }
    return fault;
}

bool serving_find_condition(const struct table *table, int slot, struct condition *ret)
{
    const struct vip *vip = &table->vips[slot];
    const struct fault fault = find_fault(table, slot);

    if (fault.kind == CONDITION_NONE) {
        return false;
    }
    *ret = (struct condition){.kind = fault.kind, .node = vip->owner, .vip = slot};
    TEXT_COPY(ret->detail, fault.detail);
    if (fault.kind == CONDITION_PORT_DEAD) {
        add_failing_ports(table, ret);
    }
    ret->since_ms = vip->unserved_since_ms;
    return true;
}

bool serving_fault_needs_long_grace(const struct table *table, int slot)
{
    const struct fault fault = find_fault(table, slot);

    if (fault.kind == CONDITION_PORT_DEAD) {
        return table_checks_of(table, &table->vips[slot]) != 0; /* A check may still move the VIP. */
    }
    return fault.kind == CONDITION_UNIT_FAILED || fault.is_role || fault.kind == CONDITION_NO_BGP_ROUTER;
}

/* A port's failure must last for three seconds, and the next survey of the ports comes within half of one. */
static const struct check_lag PORT_LAG = {.failure_ms = 3600, .recovery_ms = 300};

/* On average, the first of `n_runs` comes half an interval after the change. */
static uint32_t estimate_lag_ms(const struct check_spec *check, uint32_t n_runs)
{
    return n_runs != 0 ? n_runs * check->every_ms - check->every_ms / 2 : 0;
}

static struct check_lag get_lag(const struct check_spec *check)
{
    if (check == NULL) {
        return (struct check_lag){0};
    }
    return (struct check_lag){.failure_ms = estimate_lag_ms(check, check->fall),
                              .recovery_ms = estimate_lag_ms(check, check->rise)};
}

struct check_lag serving_get_lag_on_node(const struct table *table, const struct vip *vip, int node)
{
    if (vip->prev == node && vip->cause.kind == CONDITION_PORT_DEAD) {
        return PORT_LAG;
    }
    return get_lag(find_failing_required_check(table, vip, node));
}

struct check_lag serving_get_lag_of_condition(const struct table *table, const struct condition *fault)
{
    if (fault->kind == CONDITION_CHECK_FAILS) {
        int check = table_check_by_name(table, fault->detail);

        return get_lag(check != SLOT_NONE ? &table->checks[check].spec : NULL);
    }
    if (fault->kind == CONDITION_PORT_DEAD) {
        return PORT_LAG;
    }
    if (fault->kind == CONDITION_BACKENDS_FAIL) {
        int service = table_service_by_name(table, fault->detail);

        return get_lag(service != SLOT_NONE ? &table->services[service].check : NULL);
    }
    return get_lag(NULL);
}

void serving_find_faulty_vips(const struct table *table, uint64_t ret[VIPS_MAX / 64])
{
    memset(ret, 0, VIPS_MAX / 8);
    FOR_VIPS(slot, vip, table) {
        if (find_fault_on_owner(table, vip).kind != CONDITION_NONE) {
            bitset_assign(ret, slot, true);
        }
    }
    FOR_FIRST(service, table->services, table->services_end) {
        FOR_FIRST(slot, service->vips, service->n_vips) {
            if (find_fault_of_service(table, service, &table->vips[*slot]) != CONDITION_NONE) {
                bitset_assign(ret, *slot, true);
            }
        }
    }
}
