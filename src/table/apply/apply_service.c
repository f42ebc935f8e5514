/* This file applies the commands that add, change and delete services, and that drain their backends.
 *
 * A backend is identified by its address and port. It keeps its draining state and its age when its weight
 * or the other backends change. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "table/apply/apply.h"
#include "table/attribute/type.h"
#include "table/detail.h"
#include "table/role_bar.h"
#include "table/service/service_host.h"
#include "table/service/service_judge.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"

#define POSITION_UNASSIGNED BACKENDS_MAX

/* Looks up the name and address of each VIP of a service. Returns false, and sets the outcome, if one of the
 * VIPs does not exist. */
static bool look_up_service_vips(const struct apply *apply, const struct service *service,
                                 struct service_vip ret[SERVICE_VIPS_MAX])
{
    for (int i = 0; i < service->n_vips && i < SERVICE_VIPS_MAX; i++) {
        uint16_t slot = service->vips[i];

        if (slot >= VIPS_MAX || !vip_is_there(&apply->table->vips[slot])) {
            return refuse(apply, OUTCOME_NOT_FOUND, "a VIP of service %s does not exist", service->name);
        }
        const struct vip *vip = &apply->table->vips[slot];
        ret[i] = (struct service_vip){.name = vip->name, .addr = vip->address.addr};
    }
    return true;
}

bool apply_validate_service(const struct apply *apply, const void *spec)
{
    const struct service *service = spec;
    struct service_vip vips[SERVICE_VIPS_MAX];

    if (!check_name(apply, "service", service->name) || !check_manager(apply, service->managed_by)) {
        return false;
    }
    if (!look_up_service_vips(apply, service, vips)) {
        return false;
    }
    if (!service_validate(service, vips, apply->outcome)) {
        return false;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->node == 0) {
            continue;
        }
        const struct node *node = &apply->table->nodes[backend->node - 1];

        /* A node has no address while a document is validated without a cluster. */
        if (!node->used || (node->at.addr.family != 0 && !addr_equal(&node->at.addr, &backend->at.addr))) {
            return refuse(apply, OUTCOME_STALE, "a node of service %s was changed in the meantime",
                          service->name);
        }
    }
    if (service_get_min_data_format(service) > apply->table->format) {
        return refuse(apply, OUTCOME_INVALID, "service %s needs data format %u: upgrade every node first",
                      service->name, service_get_min_data_format(service));
    }
    return true;
}

/*
 * Returns false, and sets the outcome, if service `from` would forward to service `to`, that is, if one of
 * its backends is a VIP and port of `to`. The user should list the backends of `to` instead.
 */
static bool validate_no_backend_is_service(const struct apply *apply, const struct service *from,
                                           const struct service *to)
{
    for (int i = 0; i < to->n_vips; i++) {
        const struct vip *vip = &apply->table->vips[to->vips[i]];
        const struct backend *backend =
            service_find_backend_that_is_other_service(from, to, &vip->address.addr);
        char text[ENDPOINT_TEXT_MAX];

        if (backend != NULL) {
            refuse(apply, OUTCOME_CONFLICT,
                   "backend %s of service %s is a port of VIP %s that belongs to service %s: expected that "
                   "service's backends instead",
                   service_format_endpoint(&backend->at, text), from->name, vip->name, to->name);
            return false;
        }
    }
    return true;
}

/* Returns false, and sets the outcome, if two services use the same port or one forwards to the other. */
bool apply_validate_service_pair(const struct apply *apply, const void *spec, const void *other_spec)
{
    const struct service *service = spec;
    const struct service *other = other_spec;
    int vip = 0;
    uint16_t port = service_find_port_conflict(service, other, &vip);

    if (port != 0) {
        service_report_port_conflict(apply->outcome, other, port,
                                     apply->table->vips[service->vips[vip]].name);
        return false;
    }
    if (!validate_no_backend_is_service(apply, service, other)) {
        return false;
    }
    return validate_no_backend_is_service(apply, other, service);
}

static void record_service_change(const struct apply *apply, enum history_kind kind, const char *name)
{
    apply->table->services_index = apply->index;
    apply_add_simple_history_event(apply, kind, name);
}

/* Returns the backend with this endpoint among the first `n` backends of a service, or NULL. */
static const struct backend *find_backend(const struct service *service, int n, const struct endpoint *at)
{
    FOR_FIRST(backend, service->backends, n) {
        if (service_compare_endpoints(&backend->at, at) == 0) {
            return backend;
        }
    }
    return NULL;
}

/*
 * Gives each backend its position for hashing (placement/slots.h). An existing backend keeps its position. A
 * backend that is added again after a removal gets its earlier position, if that is free. Any other backend
 * gets the first free position, so a backend that replaces another inherits its clients.
 */
static void assign_backend_positions(const struct service *old, struct service *service)
{
    uint32_t used_ipv4 = 0;
    uint32_t used_ipv6 = 0;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        uint32_t *used = backend->at.addr.family == 6 ? &used_ipv6 : &used_ipv4;
        const struct backend *before = find_backend(old, old->n_backends, &backend->at);

        if (before == NULL) {
            backend->place = POSITION_UNASSIGNED;
            continue;
        }
        backend->place = before->place;
        *used |= 1u << before->place;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->place != POSITION_UNASSIGNED) {
            continue;
        }
        uint32_t *used = backend->at.addr.family == 6 ? &used_ipv6 : &used_ipv4;
        const struct backend *before =
            find_backend(old, service_count_backends_including_removed(old), &backend->at);

        if (before != NULL && !has_bit(*used, before->place)) {
            backend->place = before->place;
        } else {
            backend->place = (uint8_t)__builtin_ctz(~*used);
        }
        *used |= 1u << backend->place;
    }
}

/*
 * Sets the fields of each backend that users do not configure: its draining state, its recorded result and
 * role, the log index at which it was added, and its position. A backend that the old version of the service
 * had keeps its values.
 */
static void inherit_backend_state(const struct apply *apply, const struct service *old,
                                  struct service *service)
{
    FOR_FIRST(backend, service->backends, service->n_backends) {
        backend->draining = false;
        backend->deadline_ms = 0;
        backend->deadline_index = 0;
        backend->has_failed = false;
        backend->is_resting = false;
        backend->is_awaited = false;
        backend->owns_role = false;
        backend->is_retired = false;
        backend->is_barred = false;
        backend->is_known_replica = false;
        backend->added = apply->index;
        const struct backend *before = find_backend(old, old->n_backends, &backend->at);
        if (before != NULL) {
            backend->draining = before->draining;
            backend->deadline_ms = before->deadline_ms;
            backend->deadline_index = before->deadline_index;
            backend->has_failed = before->has_failed;
            backend->is_resting = before->is_resting;
            backend->is_awaited = before->is_awaited;
            backend->added = before->added;
        }
        if (before != NULL && service->check.role && !backend->backup) {
            backend->owns_role = before->owns_role;
            backend->is_retired = before->is_retired;
            backend->is_barred = before->is_barred;
            backend->is_known_replica =
                before->is_known_replica && check_spec_runs_same(&old->check, &service->check);
        }
    }
    assign_backend_positions(old, service);
}

/* Appends the removed backends after the configured ones, so that their flows can continue. Backends
 * removed by this change come first, so the ones removed longest ago are dropped if the array is full. */
static void append_removed_backends(const struct service *old, struct service *service)
{
    int n = service->n_backends;

    memset(&service->backends[n], 0, (size_t)(BACKENDS_MAX - n) * sizeof service->backends[0]);
    for (int i = 0; i < service_count_backends_including_removed(old) && n < BACKENDS_MAX; i++) {
        if (find_backend(service, service->n_backends, &old->backends[i].at) == NULL) {
            service->backends[n] = old->backends[i];
            service->backends[n].weight = 0;
            service->backends[n].node = 0;
            service->backends[n].draining = true;
            service->backends[n].is_resting = false;
            service->backends[n].is_awaited = false;
            n++;
        }
    }
}

/*
 * Adds the names of the changed attributes, as the cluster document spells them, to the newest history
 * entry. Names that do not fit are left out.
 */
static void record_changed_attributes_in_history(const struct apply *apply, const struct service *old,
                                                 const struct service *updated)
{
    const char *keys[SERVICE_ATTRIBUTES_N + 1];
    char text[NAME_SIZE] = "";
    size_t used = 0;
    int n = 0;

    if (!streq(old->name, updated->name)) {
        keys[n++] = "name";
    }
    for (int i = 0; i < SERVICE_ATTRIBUTES_N; i++) {
        if (attribute_is_equal(&SERVICE_ATTRIBUTES[i], old, updated)) {
            continue;
        }
        /* The attributes that select the kind of health check change together, and are listed once. */
        if (SERVICE_ATTRIBUTES[i].type != SERVICE_ATTRIBUTES[SERVICE_HTTP].type) {
            keys[n++] = SERVICE_ATTRIBUTES[i].name;
        } else if (i == SERVICE_HTTP) {
            keys[n++] = "check";
        }
    }
    for (int i = 0; i < n; i++) {
        if (used + strlen(keys[i]) + 2 >= sizeof text) {
            break;
        }
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%s", i > 0 ? "," : "", keys[i]);
    }
    apply_set_history_detail(apply, text);
}

/* Creates a service in a free slot, or reconfigures the service in `slot`. Does nothing if the
 * configuration is unchanged. */
bool apply_store_service(const struct apply *apply, int slot, const void *spec)
{
    const struct service *wanted = spec;
    struct table *table = apply->table;
    struct service service = *wanted;
    const struct service old = table->services[slot];
    bool is_new = slot >= table->services_end || old.name[0] == '\0';

    if (!is_new && streq(old.name, wanted->name) && service_equal(&old, wanted)) {
        return false;
    }
    service.created = is_new ? apply->index : old.created;
    service.seed = is_new ? apply->index : old.seed;
    service.changed = apply->index;
    service.alarm = is_new ? ALARM_OFF : old.alarm;
    inherit_backend_state(apply, &old, &service);
    append_removed_backends(&old, &service);
    table->services_end = MAX(table->services_end, slot + 1);
    table->services[slot] = service;
    record_service_change(apply, is_new ? HISTORY_SERVICE_ADD : HISTORY_SERVICE_SET, service.name);
    if (!is_new) {
        record_changed_attributes_in_history(apply, &old, wanted);
    }
    return true;
}

void apply_remove_service(const struct apply *apply, int slot)
{
    struct table *table = apply->table;
    char name[NAME_SIZE];

    memcpy(name, table->services[slot].name, sizeof name);
    memset(&table->services[slot], 0, sizeof table->services[slot]);
    while (table->services_end > 0 && table->services[table->services_end - 1].name[0] == '\0') {
        table->services_end--;
    }
    record_service_change(apply, HISTORY_SERVICE_DELETE, name);
}

/* ------------------------------------------------------------------ backends that follow a node */

static int compare_backends(const void *a, const void *b)
{
    return service_compare_endpoints(&((const struct backend *)a)->at, &((const struct backend *)b)->at);
}

/* Gives the backends that follow `node` the address `addr`. Returns whether the service has any. */
static bool move_backends(const struct apply *apply, struct service *service, int node,
                          const struct addr *addr)
{
    const struct service old = *service;
    bool has_moved = false;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->node == node + 1 && !addr_equal(&backend->at.addr, addr)) {
            backend->at.addr = *addr;
            backend->added = apply->index;
            has_moved = true;
        }
    }
    if (has_moved) {
        qsort(service->backends, service->n_backends, sizeof service->backends[0], compare_backends);
        append_removed_backends(&old, service);
        service->changed = apply->index;
    }
    return has_moved;
}

bool apply_move_backends_of_node(const struct apply *apply, int node, const struct addr *addr)
{
    struct table *table = apply->table;

    FOR_FIRST(service, table->services, table->services_end) {
        struct service moved = *service;
        struct service_vip vips[SERVICE_VIPS_MAX];
        struct outcome ignored = {0};

        if (move_backends(apply, &moved, node, addr) &&
            (addr->family != table->nodes[node].at.addr.family ||
             !look_up_service_vips(apply, &moved, vips) || !service_validate(&moved, vips, &ignored))) {
            return refuse(
                apply, OUTCOME_CONFLICT,
                "node %s is a backend of service %s, which cannot use %s for it: change that service first",
                table->nodes[node].name, service->name, ADDR_TEXT(addr));
        }
    }
    FOR_FIRST(service, table->services, table->services_end) {
        if (move_backends(apply, service, node, addr)) {
            record_service_change(apply, HISTORY_SERVICE_SET, service->name);
            apply_set_history_detail(apply, SERVICE_ATTRIBUTES[SERVICE_TO].name);
        }
    }
    return true;
}

void apply_detach_backends_from_node(const struct apply *apply, int node)
{
    FOR_FIRST(service, apply->table->services, apply->table->services_end) {
        FOR_FIRST(backend, service->backends, service->n_backends) {
            if (backend->node == node + 1) {
                backend->node = 0;
                service->changed = apply->index;
                apply->table->services_index = apply->index;
            }
        }
    }
}

/* ------------------------------------------------------------------ drains */

static void drain_backend(const struct apply *apply, struct service *service, int index)
{
    const struct command *command = apply->command;
    struct backend *backend = &service->backends[index];

    if (service_is_drained_as_wanted(backend, command)) {
        return;
    }
    if (command->service_drain.ends_bar && backend->is_barred) {
        role_bar_lift_from_backend(service, index, apply->table->format);
    }
    backend->draining = command->service_drain.on;
    backend->deadline_ms = command->service_drain.deadline_ms;
    backend->deadline_index = backend->draining && command->service_drain.has_deadline ? apply->index : 0;
    service->changed = apply->index;
    record_service_change(apply, backend->draining ? HISTORY_SERVICE_DRAIN : HISTORY_SERVICE_UNDRAIN,
                          service->name);
    apply_set_history_detail(apply, SERVICE_ENDPOINT_TEXT(&backend->at));
    apply_mark_table_changed(apply);
}

void apply_service_drain(const struct apply *apply)
{
    bool has_found = false;

    FOR_FIRST(service, apply->table->services, apply->table->services_end) {
        FOR_BITS(i, service_find_backends_to_drain(apply->table, service, apply->command)) {
            drain_backend(apply, service, i);
            has_found = true;
        }
    }
    if (!has_found) {
        refuse(apply, OUTCOME_STALE, "the backend is no longer in service %s",
               apply->command->service_drain.name);
    }
}

bool apply_validate_vip_has_no_service(const struct apply *apply, int vip)
{
    const struct service *service = table_service_of_vip(apply->table, vip);

    if (service != NULL) {
        return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_STILL_IN_USE,
                                "VIP %s is used by service %s", apply->table->vips[vip].name, service->name);
    }
    return true;
}

static bool document_deletes_vip(const struct apply_command *wanted, uint16_t vip)
{
    FOR_FIRST(deletion, wanted->deletes, wanted->n_deletes) {
        if (deletion->vip == vip) {
            return true;
        }
    }
    return false;
}

/* Returns false, and sets the outcome, if the document deletes a VIP that the service uses. */
bool apply_validate_service_keeps_vips(const struct apply *apply, const void *spec)
{
    const struct service *service = spec;

    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (document_deletes_vip(&apply->command->apply, *vip)) {
            return detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_STILL_IN_USE,
                                    "VIP %s is used by service %s", apply->table->vips[*vip].name,
                                    service->name);
        }
    }
    return true;
}
