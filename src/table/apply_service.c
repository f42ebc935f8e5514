/* Services come, change and go; their backends are drained. What a backend was before it is kept by its address and port: a change of the
 * others, or of its weight, neither ends its draining nor makes it a new one. */

#include "table/apply.h"
#include "table/detail.h"
#include "table/service_judge.h"
#include "table/service_pool.h"
#include "table/service_text.h"
#include "table/upgrade.h"

/* The VIPs of a service; false: one is not there. */
static bool vips_of(const struct apply *apply, const struct service *service, struct service_vip ret[SERVICE_VIPS_MAX])
{
    const struct table *table = apply->table;

    for (int i = 0; i < service->n_vips && i < SERVICE_VIPS_MAX; i++) {
        const struct vip *vip = service->vips[i] < VIPS_MAX ? &table->vips[service->vips[i]] : NULL;

        if (vip == NULL || !vip_is_there(vip)) {
            return refuse(apply, OUTCOME_NOT_FOUND, "no such VIP for service %s", service->name);
        }
        ret[i] = (struct service_vip){.name = vip->name, .addr = vip->address.addr};
    }
    return true;
}

bool apply_service_may(const struct apply *apply, const struct service *service)
{
    struct service_vip vips[SERVICE_VIPS_MAX];

    return check_name(apply, "service", service->name) && vips_of(apply, service, vips) &&
           service_sound(service, vips, apply->outcome);
}

/* A service in front of another one: that one's own backends are what it wants. */
static bool leads_to(const struct apply *apply, const struct service *from, const struct service *to)
{
    for (int i = 0; i < to->n_vips; i++) {
        const struct vip *vip = &apply->table->vips[to->vips[i]];
        const struct backend *backend = service_leads_to(from, to, &vip->address.addr);
        char text[ENDPOINT_TEXT_MAX];

        if (backend != NULL) {
            refuse(apply, OUTCOME_CONFLICT, "backend %s of service %s is VIP %s, where service %s has that port: expected the servers themselves",
                   service_endpoint_text(&backend->at, text), from->name, vip->name, to->name);
            return true;
        }
    }
    return false;
}

static bool may_be_beside(const struct apply *apply, const struct service *service, const struct service *other)
{
    int vip = 0;
    uint16_t port = service_clash(service, other, &vip);

    if (port != 0) {
        service_say_clash(apply->outcome, other, port, apply->table->vips[service->vips[vip]].name);
    }
    return port == 0 && !leads_to(apply, service, other) && !leads_to(apply, other, service);
}

static int free_slot(const struct table *table)
{
    int slot = 0;

    while (slot < SERVICES_MAX && slot < table->services_end && table->services[slot].name[0] != '\0') {
        slot++;
    }
    return slot < SERVICES_MAX ? slot : SLOT_NONE;
}

static bool say_full(const struct apply *apply, const char *name)
{
    return refuse(apply, OUTCOME_LIMIT, "no room for service %s: there are 256 already", name);
}

/* ------------------------------------------------------------------ changes */

static void changed(const struct apply *apply, enum history_kind kind, const char *name)
{
    apply->table->services_index = apply->index;
    apply_note(apply, kind, name);
}

static const struct backend *find_backend(const struct service *service, int n, const struct endpoint *at)
{
    int i = 0;

    while (i < n && service_compare_endpoints(&service->backends[i].at, at) != 0) {
        i++;
    }
    return i < n ? &service->backends[i] : NULL;
}

/* A backend keeps its place. A new one gets that which it had before it was taken out, or else the first that is free: so it has the clients of the
 * backend that it replaces. */
static void give_places(const struct service *was, struct service *service)
{
    uint32_t taken[2] = {0, 0};

    FOR_FIRST(backend, service->backends, service->n_backends) {
        const struct backend *before = find_backend(was, was->n_backends, &backend->at);

        backend->place = before != NULL ? before->place : BACKENDS_MAX;
        taken[backend->at.addr.family == 6] |= before != NULL ? 1u << before->place : 0;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        uint32_t *others = &taken[backend->at.addr.family == 6];

        if (backend->place == BACKENDS_MAX) {
            const struct backend *before = find_backend(was, service_n_known(was), &backend->at);

            backend->place = before != NULL && (*others >> before->place & 1) == 0 ? before->place : (uint8_t)__builtin_ctz(~*others);
            *others |= 1u << backend->place;
        }
    }
}

/* What the table knows of a backend by itself. */
static void keep_backends(const struct apply *apply, const struct service *was, struct service *service)
{
    FOR_FIRST(backend, service->backends, service->n_backends) {
        backend->draining = false;
        backend->added = apply->index;
        const struct backend *before = find_backend(was, was->n_backends, &backend->at);
        if (before != NULL) {
            backend->draining = before->draining;
            backend->added = before->added;
        }
    }
    give_places(was, service);
}

/* Those that are taken out now, and then those from before: the last ones make room. */
static void keep_leaving(const struct service *was, struct service *service)
{
    int n = service->n_backends;

    memset(&service->backends[n], 0, (size_t)(BACKENDS_MAX - n) * sizeof service->backends[0]);
    for (int i = 0; i < service_n_known(was) && n < BACKENDS_MAX; i++) {
        if (find_backend(service, service->n_backends, &was->backends[i].at) == NULL) {
            service->backends[n] = was->backends[i];
            service->backends[n].weight = 0;
            service->backends[n++].draining = true;
        }
    }
}

/* Notes what is another than before, by the keys of a document, as far as there is room. */
static void note_changed(const struct apply *apply, const struct service *was, const struct service *now)
{
    const char *keys[SERVICE_ATTRIBUTES_N + 1];
    char text[NAME_SIZE] = "";
    size_t used = 0;
    int n = 0;

    if (!streq(was->name, now->name)) {
        keys[n++] = "name";
    }
    for (int i = 0; i < SERVICE_ATTRIBUTES_N; i++) {
        bool is_kind = SERVICE_ATTRIBUTES[i].type == ATTRIBUTE_SERVICE_PROBE; /* of the check: three attributes are one value */

        if (!service_same(was, now, i) && (!is_kind || i == SERVICE_HTTP)) {
            keys[n++] = is_kind ? "check" : SERVICE_ATTRIBUTES[i].name;
        }
    }
    for (int i = 0; i < n && used + strlen(keys[i]) + 2 < sizeof text; i++) {
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%s", i > 0 ? "," : "", keys[i]);
    }
    apply_history_of(apply, text);
}

/* Makes the service in a free slot, or another one of that in the slot; nothing, where it is so already. */
static void put(const struct apply *apply, int slot, const struct service *wanted)
{
    struct table *table = apply->table;
    struct service *at = &table->services[slot], service = *wanted, was = *at;
    bool is_new = slot >= table->services_end || at->name[0] == '\0';

    if (!is_new && streq(at->name, wanted->name) && service_equal(at, wanted)) {
        return;
    }
    service.created = is_new ? apply->index : at->created;
    service.seed = is_new ? apply->index : at->seed;
    service.changed = apply->index;
    keep_backends(apply, at, &service);
    keep_leaving(at, &service);
    table->services_end = slot >= table->services_end ? slot + 1 : table->services_end;
    *at = service;
    changed(apply, is_new ? HISTORY_SERVICE_ADD : HISTORY_SERVICE_SET, at->name);
    if (!is_new) {
        note_changed(apply, &was, wanted);
    }
}

static void drop(const struct apply *apply, int slot)
{
    struct table *table = apply->table;
    char name[NAME_SIZE];

    memcpy(name, table->services[slot].name, sizeof name);
    memset(&table->services[slot], 0, sizeof table->services[slot]);
    while (table->services_end > 0 && table->services[table->services_end - 1].name[0] == '\0') {
        table->services_end--;
    }
    changed(apply, HISTORY_SERVICE_DELETE, name);
}

/* The slot of the service that the command is about; SLOT_NONE: there is none, or, with the outcome set, another one than was decided
 * on (L0). */
static int find(const struct apply *apply, const char *name, uint64_t decided_on)
{
    int slot = name[0] == '\0' ? SLOT_NONE : table_service_by_name(apply->table, name);
    uint64_t now = slot == SLOT_NONE ? 0 : apply->table->services[slot].changed;

    if (RULE(L0) && now != decided_on) {
        refuse(apply, OUTCOME_STALE, "service %s was changed meanwhile", name);
    }
    return slot;
}

void apply_service_set(const struct apply *apply)
{
    const struct service *wanted = &apply->command->service.spec;
    int slot = find(apply, apply->command->service.name, apply->command->service.changed), holder;

    if (apply->outcome->code != OUTCOME_DONE || !apply_service_may(apply, wanted)) {
        return;
    }
    holder = table_service_by_name(apply->table, wanted->name);
    if (holder != SLOT_NONE && holder != slot) {
        refuse(apply, OUTCOME_CONFLICT, "there is a service %s already", wanted->name);
        return;
    }
    for (int i = 0; i < apply->table->services_end; i++) {
        if (i != slot && apply->table->services[i].name[0] != '\0' && !may_be_beside(apply, wanted, &apply->table->services[i])) {
            return;
        }
    }
    slot = slot == SLOT_NONE ? free_slot(apply->table) : slot;
    if (slot == SLOT_NONE) {
        (void)say_full(apply, wanted->name);
        return;
    }
    put(apply, slot, wanted);
    if (apply->table->services_index == apply->index) {
        apply_revised(apply);
    }
}

void apply_service_delete(const struct apply *apply)
{
    int slot = find(apply, apply->command->service.name, apply->command->service.changed);

    if (apply->outcome->code != OUTCOME_DONE) {
        return;
    }
    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_NOT_FOUND, "there is no service %s", apply->command->service.name);
        return;
    }
    drop(apply, slot);
    apply_revised(apply);
}

void apply_service_drain(const struct apply *apply)
{
    const char *name = apply->command->service_drain.name;
    int slot = table_service_by_name(apply->table, name);
    struct service *service = slot == SLOT_NONE ? NULL : &apply->table->services[slot];
    struct backend *backend = NULL;

    for (int i = 0; service != NULL && i < service->n_backends; i++) {
        const struct endpoint *at = &apply->command->service_drain.at;

        if (endpoint_equal(&service->backends[i].at, at)) {
            backend = &service->backends[i];
        }
    }
    if (backend == NULL) {
        refuse(apply, OUTCOME_STALE, "the backend is no more in service %s", name);
        return;
    }
    if (backend->draining == apply->command->service_drain.on) {
        return;
    }
    backend->draining = apply->command->service_drain.on;
    service->changed = apply->index;
    changed(apply, backend->draining ? HISTORY_SERVICE_DRAIN : HISTORY_SERVICE_UNDRAIN, name);
    apply_history_of(apply, SERVICE_ENDPOINT_TEXT(&backend->at));
    apply_changed(apply);
}

bool apply_vip_unserved(const struct apply *apply, int vip)
{
    const struct service *service = table_service_of_vip(apply->table, vip);

    if (service != NULL) {
        refuse(apply, OUTCOME_CONFLICT, "VIP %s is used by service %s", apply->table->vips[vip].name, service->name);
    }
    return service == NULL;
}

/* ------------------------------------------------------------------ of a document */

static const struct service_item *item_of(const struct apply_command *wanted, const char *name)
{
    FOR_FIRST(service, wanted->services, wanted->n_services) {
        if (streq(service->spec.name, name)) {
            return service;
        }
    }
    return NULL;
}

static bool is_deleted(const struct apply_command *wanted, uint16_t vip)
{
    FOR_FIRST(delete, wanted->deletes, wanted->n_deletes) {
        if (delete->vip == vip) {
            return true;
        }
    }
    return false;
}

/* That no VIP of the service goes in this entry. */
static bool keeps_vips(const struct apply *apply, const struct service *service)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (is_deleted(&apply->command->apply, *vip)) {
            return refuse(apply, OUTCOME_CONFLICT, "VIP %s is used by service %s", apply->table->vips[*vip].name, service->name);
        }
    }
    return true;
}

static bool item_may(const struct apply *apply, uint32_t i)
{
    const struct apply_command *wanted = &apply->command->apply;
    const struct service *service = &wanted->services[i].spec;
    int slot = table_service_by_name(apply->table, service->name);

    if ((i > 0 && strcmp(wanted->services[i - 1].spec.name, service->name) >= 0) || (wanted->services[i].gone && slot == SLOT_NONE)) {
        return refuse(apply, OUTCOME_STALE, "the services were changed meanwhile");
    }
    if (wanted->services[i].gone) {
        return true;
    }
    if (!apply_service_may(apply, service) || !keeps_vips(apply, service)) {
        return false;
    }
    for (uint32_t k = 0; k < i; k++) {
        if (!wanted->services[k].gone && !may_be_beside(apply, service, &wanted->services[k].spec)) {
            return false;
        }
    }
    FOR_FIRST(other, apply->table->services, apply->table->services_end) {
        if (other->name[0] != '\0' && item_of(wanted, other->name) == NULL && !may_be_beside(apply, service, other)) {
            return false;
        }
    }
    return true;
}

bool apply_services_may(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;
    int n = 0;

    if (wanted->n_services > 0 && format_since(COMMAND_SERVICE_SET) > apply->table->format) {
        return refuse(apply, OUTCOME_INVALID, "the cluster uses an older format, without services");
    }
    for (uint32_t i = 0; i < wanted->n_services; i++) {
        if (!item_may(apply, i)) {
            return false;
        }
        n += !wanted->services[i].gone;
    }
    FOR_FIRST(service, apply->table->services, apply->table->services_end) {
        if (service->name[0] != '\0' && item_of(wanted, service->name) == NULL) {
            n++;
            if (!keeps_vips(apply, service)) {
                return false;
            }
        }
    }
    return n <= SERVICES_MAX || say_full(apply, wanted->services[0].spec.name);
}

void apply_services_put(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;

    FOR_FIRST(service, wanted->services, wanted->n_services) {
        if (service->gone) {
            drop(apply, table_service_by_name(apply->table, service->spec.name));
        }
    }
    for (uint32_t i = 0; i < wanted->n_services; i++) {
        int slot = table_service_by_name(apply->table, wanted->services[i].spec.name);

        if (!wanted->services[i].gone) {
            put(apply, slot != SLOT_NONE ? slot : free_slot(apply->table), &wanted->services[i].spec);
        }
    }
}
