/* Decides whether what was served before a change still is. See watched.h. */

#include "api/dispatch/watched.h"

#include <string.h>

#include "api/problems/condition_text.h"
#include "api/service/service_report.h"
#include "api/service/service_rows.h"
#include "api/vip/served.h"
#include "table/object_command.h"
#include "table/service/service_pool.h"
#include "table/service/service_text.h"

/* Until its first verdict, a check of a node pauses for at most this time after a run that has passed. */
#define FIRST_RUN_PAUSE_MS 1000u
/* If a passing check has its verdict within this time, then the lack of one is suspicious. */
#define QUICK_VERDICT_MS 5000u
#define VIPS_WITHOUT_SCAN_MAX 64

/* ------------------------------------------------------------------------------------------------ Harm */

static void keep_worse(struct harm *worst, struct harm harm)
{
    if (harm.level > worst->level) {
        *worst = harm;
    }
}

/* A check loses its results when its target changes, so every result is from a run of the new definition. */
static struct harm judge_checks_of_holder(const struct api_call *call, int slot)
{
    const struct vip *vip = &call->table->vips[slot];

    if (vip->owner == SLOT_NONE) {
        return (struct harm){.level = HARM_NONE};
    }
    FOR_BITS(i, table_checks_of(call->table, vip)) {
        const struct check *check = &call->table->checks[i];
        const struct check_spec *spec = &check->spec;

        if (check->is_unproven && spec->weight == 0 && has_bit(check->failing, vip->owner)) {
            return (struct harm){HARM_CERTAIN, vip->name,
                                 api_format(call,
                                            "check %s of VIP %s has not passed on any node since the change",
                                            spec->name, vip->name)};
        }
        if (has_bit(check->passing | check->failing, vip->owner)) {
            continue;
        }
        uint64_t verdict_ms =
            (uint64_t)spec->rise * MIN(spec->every_ms, spec->timeout_ms + FIRST_RUN_PAUSE_MS);
        bool is_suspicious = spec->weight == 0 && verdict_ms <= QUICK_VERDICT_MS;
        return (struct harm){is_suspicious ? HARM_SUSPECTED : HARM_UNKNOWN, vip->name,
                             api_format(call, "check %s of VIP %s has not passed on %s since the change",
                                        spec->name, vip->name, call->table->nodes[vip->owner].name)};
    }
    return (struct harm){.level = HARM_NONE};
}

static struct harm make_vip_harm(const struct api_call *call, int slot, enum harm_level level,
                                 const char *reason)
{
    const char *name = call->table->vips[slot].name;

    return (struct harm){level, name, api_format(call, "VIP %s is not served: %s", name, reason)};
}

static struct harm judge_faulty_vip(const struct api_call *call, int slot, enum harm_level level)
{
    struct condition fault;

    if (!api_find_serving_fault(call, slot, &fault)) {
        return make_vip_harm(call, slot, level, "its clients get no answer");
    }
    /* Each service is judged by itself, because the VIP may have another one that never worked. */
    if (fault.kind == CONDITION_BACKENDS_FAIL || fault.kind == CONDITION_BACKENDS_DRAINED) {
        return judge_checks_of_holder(call, slot);
    }
    if (fault.kind == CONDITION_UNITS_STARTING) {
        level = HARM_UNKNOWN;
    } else if (fault.kind == CONDITION_BACKENDS_SILENT) {
        level = MAX(level, HARM_LIKELY);
    }
    return make_vip_harm(call, slot, level, api_describe_condition(call, &fault, VIEW_SERVING));
}

static bool fails_unproven_check(const struct table *table, int slot)
{
    FOR_BITS(check, table_checks_of(table, &table->vips[slot]) & table->required) {
        if (table->checks[check].is_unproven && table->checks[check].failing != 0) {
            return true;
        }
    }
    return false;
}

static struct harm judge_vip(const struct api_call *call, const struct served_scan *scan, int slot)
{
    const struct served served = api_judge_served(call, scan, slot);
    enum harm_level level = served.is_outage ? HARM_CERTAIN : HARM_SUSPECTED;
    char why[API_EXPLANATION_SIZE] = "";

    switch (served.state) {
    case SERVED_YES:
        return judge_checks_of_holder(call, slot);
    case SERVED_DISABLED:
    case SERVED_PAUSED:
        return (struct harm){.level = HARM_NONE};
    case SERVED_FAULTY:
        return judge_faulty_vip(call, slot, level);
    case SERVED_UNREACHABLE:
        return make_vip_harm(call, slot, level, "it is unreachable");
    case SERVED_STARTING:
        return make_vip_harm(call, slot, HARM_UNKNOWN, "its units are starting");
    case SERVED_RECOVERING:
        return make_vip_harm(call, slot, HARM_UNKNOWN, "nothing shows yet that it works again");
    case SERVED_UNKNOWN:
    case SERVED_MOVING:
        level = HARM_UNKNOWN;
        break;
    case SERVED_UNHELD:
        if (level < HARM_LIKELY && fails_unproven_check(call->table, slot)) {
            level = HARM_LIKELY;
        }
        break;
    }
    (void)api_get_vip_state(call->view, slot, why); /* Only the reason is needed. */
    return make_vip_harm(call, slot, level, why);
}

/* A backend keeps its verdict when its check changes, but loses the output of its last run. */
static struct harm judge_backends(const struct api_call *call, const struct service *service,
                                  const struct api_service_report *report, unsigned family)
{
    const struct service_health health = api_get_service_health(service, report);
    uint32_t pool =
        service_get_backends_of_family(service, family) & service_get_non_draining_backends(service);
    uint32_t used = service_select_backends_for_new_flows(service, &health, NULL) & health.passing;
    struct harm harm = {.level = pool != 0 ? HARM_UNKNOWN : HARM_NONE};
    const char *example = "";
    uint32_t failing = 0;
    bool has_never_passed = false;

    FOR_BITS(i, pool) {
        const struct api_backend_report *backend = api_find_backend_report(report, &service->backends[i].at);

        if (backend == NULL || backend->why[0] == '\0') {
            continue;
        }
        if (backend->failing) {
            failing |= UINT32_C(1) << i;
            has_never_passed |= backend->has_never_passed;
            harm.level = failing == pool ? HARM_LIKELY : HARM_SUSPECTED;
            example = api_format(call, " (%s: %s)", SERVICE_ENDPOINT_TEXT(&backend->at), backend->why);
        } else if (has_bit(used, i)) {
            return (struct harm){.level = HARM_NONE};
        }
    }
    if (has_never_passed || (failing != 0 && service_all_backends_failed(service, &health, family))) {
        harm.level = HARM_CERTAIN;
    }
    harm.subject = service->name;
    harm.why = api_format(call, "no backend of service %s passes its check%s", service->name, example);
    return harm;
}

static struct harm judge_service(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];
    struct harm worst = {.level = HARM_NONE};

    FOR_FIRST(member, service->vips, service->n_vips) {
        const struct vip *vip = &call->table->vips[*member];
        const struct api_service_report *report = api_get_service_report(call, vip->owner, slot);

        if (!vip->settings.enabled) {
            continue;
        }
        if (report != NULL && report->checked >= service->changed && !report->is_standby) {
            keep_worse(&worst, judge_backends(call, service, report, vip->address.addr.family));
            continue;
        }
        keep_worse(&worst,
                   (struct harm){vip->owner == SLOT_NONE ? HARM_SUSPECTED : HARM_UNKNOWN, service->name,
                                 api_format(call, "no holder of VIP %s has checked service %s", vip->name,
                                            service->name)});
    }
    return worst;
}

static bool has_enabled_vip(const struct table *table, int service)
{
    FOR_FIRST(vip, table->services[service].vips, table->services[service].n_vips) {
        if (table->vips[*vip].settings.enabled) {
            return true;
        }
    }
    return false;
}

static struct harm judge_clients(const struct api_call *call, int slot)
{
    const struct service *service = &call->table->services[slot];

    FOR_FIRST(member, service->vips, service->n_vips) {
        const struct api_service_report *report =
            api_get_service_report(call, call->table->vips[*member].owner, slot);

        if (report != NULL && report->used >= service->changed) {
            return (struct harm){.level = HARM_NONE};
        }
    }
    return (struct harm){HARM_NO_CLIENTS, service->name,
                         api_format(call, "most clients of service %s no longer get through", service->name)};
}

/* Returns `scan` after filling it, or NULL if so few VIPs are watched that it would cost more than it saves.
 */
static const struct served_scan *scan_if_many(const struct api_call *call, const struct watched *watched,
                                              struct served_scan *scan)
{
    int n_vips = 0;

    FOR_ALL(word, watched->vips) {
        n_vips += __builtin_popcountll(*word);
    }
    if (n_vips <= VIPS_WITHOUT_SCAN_MAX) {
        return NULL;
    }
    api_begin_served_scan(call, scan);
    return scan;
}

struct harm api_find_harm(const struct api_call *call, const struct watched *watched, uint64_t index)
{
    struct served_scan storage;
    const struct served_scan *scan = scan_if_many(call, watched, &storage);
    struct harm worst = {.level = HARM_NONE};

    for (int slot = 0; slot < call->table->services_end; slot++) {
        const struct service *service = &call->table->services[slot];

        if (bitset_test(watched->services, slot) && service->name[0] != '\0' && service->created < index) {
            keep_worse(&worst, judge_service(call, slot));
        }
    }
    FOR_VIPS(slot, vip, call->table) {
        if (bitset_test(watched->vips, slot) && worst.level != HARM_CERTAIN) {
            keep_worse(&worst, judge_vip(call, scan, slot));
        }
    }
    for (int slot = 0; slot < call->table->services_end; slot++) {
        if (bitset_test(watched->busy, slot) && worst.level < HARM_SUSPECTED &&
            has_enabled_vip(call->table, slot)) {
            keep_worse(&worst, judge_clients(call, slot));
        }
    }
    return worst;
}

/* ----------------------------------------------------------------------------- What a change may affect */

/* A change may affect a VIP through any of these. */
struct reach_of_change
{
    struct watched *named;
    bool has_all_vips;
    uint64_t checks;
    uint64_t owners;
    bool groups[GROUPS_MAX];
};

static void add_group(const struct table *table, const char *name, struct reach_of_change *reach)
{
    int group = name[0] != '\0' ? table_group_by_name(table, name) : SLOT_NONE;

    if (group != SLOT_NONE) {
        reach->groups[group] = true;
    }
}

/* A VIP may take its group along. */
static void add_vip(const struct table *table, int slot, struct reach_of_change *reach)
{
    bitset_assign(reach->named->vips, slot, true);
    if (table->vips[slot].used && table->vips[slot].group != SLOT_NONE) {
        reach->groups[table->vips[slot].group] = true;
    }
}

static void add_object(const struct table *table, enum object_kind kind, const char *name, const void *spec,
                       struct reach_of_change *reach)
{
    int slot = name[0] != '\0' ? object_find_slot(table, kind, name) : SLOT_NONE;

    if (kind == OBJECT_CHECK) {
        reach->has_all_vips |= ((const struct check_spec *)spec)->scope == CHECK_SCOPE_NODE;
    }
    if (slot == SLOT_NONE) {
        return;
    }
    if (kind == OBJECT_CHECK) {
        reach->checks |= UINT64_C(1) << slot;
    } else if (kind == OBJECT_SERVICE) {
        bitset_assign(reach->named->services, slot, true);
        FOR_FIRST(vip, table->services[slot].vips, table->services[slot].n_vips) {
            bitset_assign(reach->named->vips, *vip, true);
        }
    }
}

static void add_document(const struct table *table, const struct apply_command *document,
                         struct reach_of_change *reach)
{
    reach->has_all_vips = document->has_settings;
    FOR_FIRST(item, document->vips, document->n_vips) {
        add_vip(table, item->slot, reach);
    }
    FOR_FIRST(group, document->groups, document->n_groups) {
        add_group(table, group->name, reach);
    }
    FOR_PLAIN_KINDS(kind)
    {
        FOR_FIRST(item, document->objects[kind].items, document->objects[kind].n) {
            add_object(table, kind, item->spec.name, &item->spec, reach);
        }
    }
}

/* Other commands add or delete something, or stop it on purpose, as a forced drain may. */
static void add_command(const struct table *table, const struct command *command,
                        struct reach_of_change *reach)
{
    struct object_change change;

    if (command->type == COMMAND_APPLY) {
        add_document(table, &command->apply, reach);
    } else if (command->type == COMMAND_VIP_SET) {
        add_vip(table, command->vip_set.vip, reach);
    } else if (command->type == COMMAND_GROUP_SET) {
        add_group(table, command->group.name, reach);
    } else if (command->type == COMMAND_SETTINGS || command->type == COMMAND_REBALANCE) {
        reach->has_all_vips = true;
    } else if (command->type == COMMAND_DRAIN && command->drain.on && !command->is_forced) {
        reach->owners = UINT64_C(1) << command->drain.node;
    } else if (object_command_read(command, &change) && !change.is_deletion) {
        add_object(table, change.kind, change.name, change.spec, reach);
    }
}

static bool is_reached(const struct table *table, const struct vip *vip, const struct reach_of_change *reach)
{
    if (reach->has_all_vips || (vip->group != SLOT_NONE && reach->groups[vip->group])) {
        return true;
    }
    if (vip->owner != SLOT_NONE && has_bit(reach->owners, vip->owner)) {
        return true;
    }
    return reach->checks != 0 &&
           ((table_checks_of(table, vip) | table_get_owner_checks(table, vip)) & reach->checks) != 0;
}

static void find_affected(const struct table *table, const struct command *command, struct watched *ret)
{
    struct reach_of_change reach = {.named = ret};

    *ret = (struct watched){0};
    add_command(table, command, &reach);
    FOR_VIPS(slot, vip, table) {
        if (is_reached(table, vip, &reach)) {
            bitset_assign(ret->vips, slot, true);
        }
    }
    for (int slot = 0; slot < table->services_end; slot++) {
        FOR_FIRST(vip, table->services[slot].vips, table->services[slot].n_vips) {
            if (bitset_test(ret->vips, *vip)) {
                bitset_assign(ret->services, slot, true);
            }
        }
    }
}

bool api_choose_watched(const struct api_call *call, const struct command *command, bool includes_unknown,
                        struct watched *ret)
{
    enum harm_level tolerated = includes_unknown ? HARM_UNKNOWN : HARM_NONE;
    struct served_scan storage;
    struct watched affected;

    find_affected(call->table, command, &affected);
    const struct served_scan *scan = scan_if_many(call, &affected, &storage);
    *ret = (struct watched){0};
    FOR_VIPS(slot, vip, call->table) {
        if (bitset_test(affected.vips, slot) && vip->settings.enabled &&
            judge_vip(call, scan, slot).level <= tolerated) {
            bitset_assign(ret->vips, slot, true);
            ret->n_vip_words = (uint16_t)(slot / 64 + 1);
        }
    }
    for (int slot = 0; slot < call->table->services_end; slot++) {
        if (bitset_test(affected.services, slot) && has_enabled_vip(call->table, slot) &&
            judge_service(call, slot).level <= tolerated) {
            bitset_assign(ret->services, slot, true);
            ret->n_service_words = (uint16_t)(slot / 64 + 1);
        }
    }
    return ret->n_vip_words + ret->n_service_words > 0;
}

void api_watch_only_changed_services(const struct table *table, const struct apply_command *document,
                                     struct watched *watched)
{
    const struct object_list *list = &document->objects[OBJECT_SERVICE];
    uint64_t changed[countof(watched->services)] = {};

    FOR_FIRST(item, list->items, list->n) {
        int slot = table_service_by_name(table, item->spec.name);

        if (slot != SLOT_NONE) {
            bitset_assign(changed, slot, true);
        }
    }
    for (size_t i = 0; i < countof(changed); i++) {
        watched->services[i] &= changed[i];
    }
}

static bool is_reached_alike(const struct service *a, const struct service *b)
{
    if (a->protocol != b->protocol || a->n_vips != b->n_vips || a->n_ports != b->n_ports ||
        a->n_allow != b->n_allow) {
        return false;
    }
    return memcmp(a->vips, b->vips, a->n_vips * sizeof *a->vips) == 0 &&
           memcmp(a->ports, b->ports, a->n_ports * sizeof *a->ports) == 0 &&
           memcmp(a->allow, b->allow, a->n_allow * sizeof *a->allow) == 0;
}

void api_watch_busy_services(const struct api_call *call, const struct apply_command *document,
                             struct watched *watched)
{
    const struct object_list *list = &document->objects[OBJECT_SERVICE];

    FOR_FIRST(item, list->items, list->n) {
        int slot = table_service_by_name(call->table, item->spec.name);

        if (item->gone || slot == SLOT_NONE || !bitset_test(watched->services, slot) ||
            is_reached_alike(&call->table->services[slot], &item->spec.service)) {
            continue;
        }
        if (api_is_service_busy(call, slot)) {
            bitset_assign(watched->busy, slot, true);
            watched->n_busy_words = countof(watched->busy);
        }
    }
}

/* ------------------------------------------------------------------------------- The argument of a wait */

static struct value *encode_words(struct value_arena *arena, const uint64_t *words, unsigned n)
{
    struct value *array = value_array(arena);

    FOR_FIRST(word, words, n) {
        value_push(arena, array, value_uint(arena, *word));
    }
    return array;
}

struct value *api_encode_watched(struct value_arena *arena, const struct watched *watched)
{
    return value_row(arena, "vips %p, services %p", encode_words(arena, watched->vips, watched->n_vip_words),
                     encode_words(arena, watched->services, watched->n_service_words));
}

static uint16_t decode_words(const struct value *array, uint64_t *ret, size_t max)
{
    uint16_t n = 0;

    for (const struct value *item = value_first(array); item != NULL && n < max; item = item->next) {
        ret[n++] = value_as_uint(item, 0);
    }
    return n;
}

void api_decode_watched(const struct value *value, struct watched *ret)
{
    *ret = (struct watched){0};
    ret->n_vip_words = decode_words(value_get(value, "vips"), ret->vips, countof(ret->vips));
    ret->n_service_words = decode_words(value_get(value, "services"), ret->services, countof(ret->services));
}
