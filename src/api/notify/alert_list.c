/* Turns the present problems into alerts. See alert_list.h. */

#include "api/notify/alert_list.h"

#include <string.h>

#include "api/events/notice_events.h"
#include "api/notify/alert_rules.h"
#include "api/status/doctor.h"
#include "base/fnv.h"
#include "base/utf8.h"
#include "table/condition.h"
#include "table/service/service_text.h"
#include "table/vip/readiness.h"

/* Warnings leave the rest of the table to critical alerts. */
#define WARNINGS_MAX 64
/* This delay applies to a node that is silent but not fenced, or that has never run. */
#define UNFENCED_NODE_DELAY_MS 120000

struct collector
{
    const struct api_call *call;
    struct alert_list *list;     /* NULL if the problems are only counted */
    struct alert_counts *counts; /* NULL if they are listed */
    bool is_outage_undecided;
    uint64_t outages[VIPS_MAX / 64];
    uint32_t n_warnings; /* those that the table has, and the new ones */
};

void alert_write_text(const struct alert *alert, const char *template, struct buffer *out)
{
    const struct placeholder placeholders[] = {
        {"{node}", alert->node}, {"{subject}", alert->subject}, {"{backend}", alert->backend}, {NULL, NULL}};

    condition_expand_template(template, placeholders, out);
}

/* ---------------------------------------------------------------- Keys and receivers */

static uint64_t hash_text(uint64_t hash, const char *text)
{
    return fnv64_update(hash, text, strlen(text) + 1);
}

/* The bytes are hashed in a fixed order, because the nodes may have different byte orders. */
static uint64_t hash_number(uint64_t hash, uint64_t number)
{
    for (unsigned shift = 0; shift < 64; shift += 8) {
        const uint8_t byte = (uint8_t)(number >> shift);

        hash = fnv64_update(hash, &byte, 1);
    }
    return hash;
}

/* A VIP keeps its slot and its address for life. */
static uint64_t hash_vip(uint64_t hash, const struct table *table, int slot)
{
    const struct addr *addr = &table->vips[slot].address.addr;

    return fnv64_update(hash_number(hash, (uint64_t)slot), addr->bytes, sizeof addr->bytes);
}

static uint64_t make_outage_key(const struct table *table, int vip)
{
    uint64_t hash = hash_text(FNV64_OFFSET_BASIS, "outage");

    return vip == SLOT_NONE ? hash : hash_vip(hash, table, vip);
}

static const char *get_subject_name(const struct table *table, const struct problem *problem)
{
    switch (problem->kind) {
    case ALERT_SUBJECT_VIP:
        return table->vips[problem->subject].name;
    case ALERT_SUBJECT_CHECK:
        return table->checks[problem->subject].spec.name;
    case ALERT_SUBJECT_SERVICE:
        return table->services[problem->subject].name;
    case ALERT_SUBJECT_NONE:
        break;
    }
    return "";
}

/* Causes that share an alert's name, such as those of a failed node, are one problem. */
static uint64_t make_key(const struct table *table, const struct problem *problem, const struct alert *alert)
{
    if (alert_rules_get(problem->cause)->source == ALERT_SOURCE_OUTAGE) {
        return make_outage_key(table, problem->kind == ALERT_SUBJECT_VIP ? problem->subject : SLOT_NONE);
    }
    const char *name = streq(alert->name, ALERT_NAME_PROBLEM) ? alert->cause : alert->name;
    uint64_t hash = hash_text(hash_text(FNV64_OFFSET_BASIS, name), alert->backend);

    hash = hash_number(hash_number(hash, alert->severity), problem->kind);
    hash = hash_number(hash, problem->node != SLOT_NONE ? table->nodes[problem->node].id : 0);
    if (problem->port.number != 0) {
        return hash_number(hash_number(hash, problem->port.number), problem->port.is_udp);
    }
    if (problem->kind == ALERT_SUBJECT_VIP) {
        return hash_vip(hash, table, problem->subject);
    }
    return hash_text(hash, alert->subject);
}

static bool filters_match_vip_of_port(const struct table *table, const struct receiver *receiver,
                                      const struct problem *problem)
{
    FOR_VIPS(slot, vip, table) {
        const struct learnt_port *port =
            readiness_find_port(table, slot, problem->port.is_udp, problem->port.number);

        if (port != NULL && has_bit(learnt_port_get_failing_nodes(port), problem->node) &&
            notice_filter_matches_vip(table, receiver, slot)) {
            return true;
        }
    }
    return false;
}

static bool filters_match(const struct table *table, const struct receiver *receiver,
                          const struct problem *problem)
{
    if (problem->port.number != 0) {
        return filters_match_vip_of_port(table, receiver, problem);
    }
    switch (problem->kind) {
    case ALERT_SUBJECT_VIP:
        return notice_filter_matches_vip(table, receiver, problem->subject);
    case ALERT_SUBJECT_SERVICE:
        return notice_filter_matches_service(table, receiver, get_subject_name(table, problem));
    case ALERT_SUBJECT_CHECK:
        if (problem->node == SLOT_NONE &&
            notice_filter_matches_role_check(table, receiver, get_subject_name(table, problem))) {
            return true;
        }
        break;
    case ALERT_SUBJECT_NONE:
        break;
    }
    return receiver->vips[0] == '\0' && receiver->groups[0] == '\0' &&
           notice_filter_matches_node(table, receiver, problem->node);
}

/* Returns the set of receivers that want to know of the problem. */
static uint16_t find_receivers(const struct table *table, const struct problem *problem,
                               enum severity severity)
{
    uint16_t receivers = 0;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        const struct receiver *receiver = &table->receivers[slot];

        if (receiver->name[0] != '\0' && severity >= receiver->severity &&
            filters_match(table, receiver, problem)) {
            receivers |= (uint16_t)(1u << slot);
        }
    }
    return receivers;
}

/* ---------------------------------------------------------------- The list */

static bool is_open(const struct table *table, uint64_t key)
{
    const struct alert *stored = alerts_find(&table->alerts, key);

    return stored != NULL && stored->ended_ms == 0;
}

static bool is_listed(const struct alert_list *list, uint64_t key)
{
    FOR_FIRST(item, list->items, list->n) {
        if (item->alert.key == key) {
            return true;
        }
    }
    return false;
}

static bool is_full(const struct collector *collector)
{
    return collector->list != NULL && collector->list->n == ALERTS_MAX;
}

static bool reserve_place(struct collector *collector, const struct alert *alert)
{
    if (is_full(collector) || is_listed(collector->list, alert->key)) {
        return false;
    }
    if (alert->severity == SEVERITY_CRITICAL || is_open(collector->call->table, alert->key)) {
        return true;
    }
    if (collector->n_warnings >= WARNINGS_MAX || alert->receivers == 0) {
        return false;
    }
    collector->n_warnings++;
    return true;
}

static void write_summary(struct alert *alert, const struct alert_rule *rule, const char *text)
{
    struct buffer summary = buffer_from_array(alert->summary, sizeof alert->summary);

    if (text != NULL) {
        buffer_append(&summary, text);
    } else {
        alert_write_text(alert, rule->begins, &summary);
    }
    utf8_replace_controls(alert->summary, ' '); /* The text may have been truncated within a character. */
}

/* Returns the problem's alert with its labels and key, but without receivers. */
static struct alert describe_labels(const struct table *table, const struct problem *problem,
                                    enum severity severity)
{
    struct alert alert = {
        .severity = severity,
        .subject_kind = problem->kind,
        .since_ms = problem->since_ms,
    };

    TEXT_COPY(alert.name, alert_rules_get(problem->cause)->name);
    TEXT_COPY(alert.cause, problem_cause_to_string(problem->cause));
    TEXT_COPY(alert.subject, get_subject_name(table, problem));
    TEXT_COPY(alert.node, problem->node != SLOT_NONE ? table->nodes[problem->node].name : "");
    if (problem->cause == PROBLEM_BACKEND_FAILING) {
        const struct service *service = &table->services[problem->subject];
        const struct backend *backend = &service->backends[problem->backend];
        const struct endpoint at = {.addr = backend->at.addr,
                                    .port = service_get_backend_port(service, backend)};

        TEXT_COPY(alert.backend, SERVICE_ENDPOINT_TEXT(&at));
    }
    alert.key = make_key(table, problem, &alert);
    return alert;
}

/* Adds an alert whose summary is `text`, or else that of its rule. Returns it, or NULL if it is left out or
 * only counted. */
static struct present_alert *add_alert_with_severity(struct collector *collector,
                                                     const struct problem *problem, enum severity severity,
                                                     const char *text)
{
    if (collector->counts != NULL) {
        collector->counts->n[problem->cause][severity]++;
        return NULL;
    }
    const struct table *table = collector->call->table;
    const struct alert_rule *rule = alert_rules_get(problem->cause);
    struct alert alert = describe_labels(table, problem, severity);

    alert.receivers = find_receivers(table, problem, severity);
    if (!reserve_place(collector, &alert)) {
        return NULL;
    }
    write_summary(&alert, rule, text);
    if (problem->node != SLOT_NONE && (problem->kind != ALERT_SUBJECT_VIP || problem->port.number != 0)) {
        alert.observer_id = table->nodes[problem->node].id;
    }
    struct present_alert *item = &collector->list->items[collector->list->n];
    collector->list->n++;
    *item = (struct present_alert){.alert = alert, .delay_ms = rule->delay_s * 1000};
    return item;
}

static struct present_alert *add_alert(struct collector *collector, const struct problem *problem,
                                       const char *text)
{
    return add_alert_with_severity(collector, problem, alert_rules_get(problem->cause)->severity, text);
}

/* ---------------------------------------------------------------- Outages */

static uint32_t count_open_outages(const struct table *table)
{
    uint32_t n_open = 0;

    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        const struct alert_rule *rule = alert_rules_get(problem_cause_from_string(alert->cause));

        if (alert->ended_ms == 0 && alert->subject_kind == ALERT_SUBJECT_VIP &&
            rule->source == ALERT_SOURCE_OUTAGE) {
            n_open++;
        }
    }
    return n_open;
}

/* Adds the alert of an outage, or of its cause. */
static struct present_alert *add_outage(struct collector *collector, const struct problem *problem,
                                        const char *text)
{
    struct present_alert *item = add_alert(collector, problem, text);

    if (item != NULL) {
        item->is_outage = true;
    }
    return item;
}

static void add_further_outages(struct collector *collector, uint32_t n_vips, uint16_t receivers)
{
    const struct problem problem = {.cause = PROBLEM_VIP_UNHELD, .node = SLOT_NONE};
    const char *text =
        api_format(collector->call, "%u more VIP%s not served", n_vips, n_vips == 1 ? " is" : "s are");
    struct present_alert *item = add_outage(collector, &problem, text);

    if (item != NULL) {
        item->alert.receivers = receivers;
    }
}

/* An announced outage lasts until the VIP is served, even if a new move or fault has its own grace. VIPs that
 * share an alert stay in it while others have their own, so that no recovery causes a page. */
static void collect_outages(struct collector *collector, const struct problem_list *problems)
{
    const struct table *table = collector->call->table;
    bool has_further = is_open(table, make_outage_key(table, SLOT_NONE));
    uint32_t n_single = count_open_outages(table);
    uint32_t n_further = 0;
    uint16_t further_receivers = 0;

    FOR_PROBLEMS(problem, problems)
    {
        if (!problem->is_unserved) {
            continue;
        }
        int slot = problem->subject;
        bool is_announced = is_open(table, make_outage_key(table, slot));
        if (!is_announced && !problem->is_confirmed) {
            collector->is_outage_undecided |= !core_is_served_by_other_branch(collector->call->core, slot);
            continue;
        }
        uint16_t receivers = find_receivers(table, problem, SEVERITY_CRITICAL);
        bitset_assign(collector->outages, slot, true);
        if (is_announced || collector->counts != NULL) {
            add_outage(collector, problem, NULL);
        } else if (receivers == 0) {
            continue;
        } else if (n_single < ALERT_OUTAGES_MAX && !(has_further && n_single > 0)) {
            add_outage(collector, problem, NULL);
            n_single++;
        } else {
            further_receivers |= receivers;
            n_further++;
        }
    }
    if (n_further > 0) {
        add_further_outages(collector, n_further, further_receivers);
    }
}

/* ---------------------------------------------------------------- Other problems */

/* A conflict is only a warning while clients may be served. Otherwise it waits for its outage. */
static void add_conflict(struct collector *collector, const struct problem *problem)
{
    const struct api_call *call = collector->call;
    const struct vip *vip = &call->table->vips[problem->subject];
    const char *owner = call->table->nodes[problem->node].name;
    const char *start = api_format(call, "address conflict on VIP %s: host %s", vip->name,
                                   MAC_TEXT(vip->obstacles.conflict.mac));

    if (vip->obstacles.conflict.kind == CONFLICT_DEFENDED) {
        add_alert_with_severity(
            collector, problem, SEVERITY_WARNING,
            api_format(call, "%s announces the address; %s defends it, but clients may reach the wrong host",
                       start, owner));
    } else if (core_is_served_by_other_branch(call->core, problem->subject)) {
        add_alert_with_severity(
            collector, problem, SEVERITY_WARNING,
            api_format(call, "%s is a node that has gone on without %s, and serves the VIP", start, owner));
    } else if (bitset_test(collector->outages, problem->subject)) {
        add_outage(collector, problem,
                   api_format(call, "%s has the address, so %s does not hold it", start, owner));
    }
}

/* A service without backends waits for the outage of one of its VIPs. */
static void add_failed_service(struct collector *collector, const struct problem *problem)
{
    const struct service *service = &collector->call->table->services[problem->subject];

    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (bitset_test(collector->outages, *vip)) {
            add_outage(collector, problem, NULL);
            return;
        }
    }
}

/* A restart of the daemon is over before the leader fences the node. A node that starts after a clean
 * shutdown is still fenced for a moment, and has not failed either. */
static bool has_node_failed(const struct table *table, int slot)
{
    const struct node *node = &table->nodes[slot];

    return node->status != NODE_ADMITTED && node->gen != 0 && !notice_was_last_fence_planned(table, slot);
}

static void add_failed_node(struct collector *collector, const struct problem *problem)
{
    if (problem->node == SLOT_NONE) {
        return;
    }
    struct present_alert *item = add_alert(collector, problem, NULL);
    if (item != NULL && !has_node_failed(collector->call->table, problem->node)) {
        item->delay_ms = UNFENCED_NODE_DELAY_MS;
    }
}

static void collect_problem(struct collector *collector, const struct problem *problem)
{
    const struct alert_rule *rule = alert_rules_get(problem->cause);

    if (rule->source != ALERT_SOURCE_PROBLEM) {
        return;
    }
    if (problem->cause == PROBLEM_ADDRESS_CONFLICT) {
        add_conflict(collector, problem);
    } else if (problem->cause == PROBLEM_BACKENDS_FAILING) {
        add_failed_service(collector, problem);
    } else if (streq(rule->name, ALERT_NAME_NODE_DOWN)) {
        add_failed_node(collector, problem);
    } else {
        add_alert(collector, problem, rule->begins == NULL ? problem->detail : NULL);
    }
}

/* A pause begins no alert, and ends none. An outage without its own alert may be in the shared one. */
static void keep_open_alerts(struct collector *collector, const struct problem_list *problems)
{
    const struct table *table = collector->call->table;

    FOR_PROBLEMS(problem, problems)
    {
        if (!problem->is_excused || table->alerts.n == 0) {
            continue;
        }
        const struct alert_rule *rule = alert_rules_get(problem->cause);
        struct alert alert = describe_labels(table, problem, rule->severity);
        if (rule->source == ALERT_SOURCE_OUTAGE && !is_open(table, alert.key)) {
            alert.key = make_outage_key(table, SLOT_NONE);
        }
        if (!is_open(table, alert.key) || !reserve_place(collector, &alert)) {
            continue;
        }
        collector->list->items[collector->list->n] =
            (struct present_alert){.alert = alert, .is_paused = true};
        collector->list->n++;
    }
}

static uint32_t count_open_warnings(const struct table *table)
{
    uint32_t n_open = 0;

    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        if (alert->ended_ms == 0 && alert->severity != SEVERITY_CRITICAL) {
            n_open++;
        }
    }
    return n_open;
}

static void collect_problems(struct collector *collector)
{
    const struct problem_list problems = api_detect_problems(collector->call);

    collect_outages(collector, &problems);
    FOR_PROBLEMS(problem, &problems)
    {
        if (problem->is_confirmed && !is_full(collector)) {
            collect_problem(collector, problem);
        }
    }
    if (collector->list != NULL) {
        keep_open_alerts(collector, &problems);
    }
}

void alert_list_collect(const struct api_call *call, struct alert_list *ret)
{
    struct collector collector = {
        .call = call,
        .list = ret,
        .n_warnings = count_open_warnings(call->table),
    };

    ret->n = 0;
    collect_problems(&collector);
    ret->is_outage_undecided = collector.is_outage_undecided;
}

void alert_list_count(const struct api_call *call, struct alert_counts *ret)
{
    *ret = (struct alert_counts){0};
    collect_problems(&(struct collector){.call = call, .counts = ret});
}
