/* Turns the present problems into alerts. See alert_list.h. */

#include "api/notify/alert_list.h"

#include <string.h>

#include "api/events/notice_events.h"
#include "api/notify/alert_rules.h"
#include "api/status/doctor.h"
#include "api/vip/served.h"
#include "base/fnv.h"
#include "base/utf8.h"
#include "ownership/standing/standing.h"
#include "table/arbiter.h"
#include "table/condition.h"
#include "table/service_text.h"
#include "table/stateless.h"

/* Warnings leave the rest of the table to critical alerts. */
#define WARNINGS_MAX 64
/* This delay applies to a node that is silent but not fenced, or that has never run. */
#define UNFENCED_NODE_DELAY_MS 120000

/* What an alert is about. */
struct topic
{
    enum problem_cause cause;
    enum alert_subject kind;
    int subject; /* a slot, unless `kind` is ALERT_SUBJECT_NONE */
    int node;    /* a slot, or SLOT_NONE */
    const char *backend;
};

struct collector
{
    const struct api_call *call;
    struct alert_list *list;     /* NULL if the problems are only counted */
    struct alert_counts *counts; /* NULL if they are listed */
    bool has_basic_alarms;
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

static const char *get_subject_name(const struct table *table, const struct topic *topic)
{
    switch (topic->kind) {
    case ALERT_SUBJECT_VIP:
        return table->vips[topic->subject].name;
    case ALERT_SUBJECT_CHECK:
        return table->checks[topic->subject].spec.name;
    case ALERT_SUBJECT_SERVICE:
        return table->services[topic->subject].name;
    case ALERT_SUBJECT_NONE:
        break;
    }
    return "";
}

/* Causes that share an alert's name, such as those of a failed node, are one problem. */
static uint64_t make_key(const struct table *table, const struct topic *topic, const struct alert *alert)
{
    if (alert_rules_get(topic->cause)->source == ALERT_SOURCE_OUTAGE) {
        return make_outage_key(table, topic->kind == ALERT_SUBJECT_VIP ? topic->subject : SLOT_NONE);
    }
    const char *name = streq(alert->name, ALERT_NAME_PROBLEM) ? alert->cause : alert->name;
    uint64_t hash = hash_text(hash_text(FNV64_OFFSET_BASIS, name), alert->backend);

    hash = hash_number(hash_number(hash, alert->severity), topic->kind);
    hash = hash_number(hash, topic->node != SLOT_NONE ? table->nodes[topic->node].id : 0);
    if (topic->kind == ALERT_SUBJECT_VIP) {
        return hash_vip(hash, table, topic->subject);
    }
    return hash_text(hash, alert->subject);
}

static bool filters_match(const struct table *table, const struct receiver *receiver,
                          const struct topic *topic)
{
    switch (topic->kind) {
    case ALERT_SUBJECT_VIP:
        return notice_filter_matches_vip(table, receiver, topic->subject);
    case ALERT_SUBJECT_SERVICE:
        return notice_filter_matches_service(table, receiver, get_subject_name(table, topic));
    case ALERT_SUBJECT_CHECK:
        if (topic->node == SLOT_NONE &&
            notice_filter_matches_role_check(table, receiver, get_subject_name(table, topic))) {
            return true;
        }
        break;
    case ALERT_SUBJECT_NONE:
        break;
    }
    return receiver->vips[0] == '\0' && receiver->groups[0] == '\0' &&
           notice_filter_matches_node(table, receiver, topic->node);
}

/* Returns the set of receivers that want to know of the topic. */
static uint16_t find_receivers(const struct table *table, const struct topic *topic, enum severity severity)
{
    uint16_t receivers = 0;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        const struct receiver *receiver = &table->receivers[slot];

        if (receiver->name[0] != '\0' && severity >= receiver->severity &&
            filters_match(table, receiver, topic)) {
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

/* Adds an alert whose summary is `text`, or else that of its rule. Returns it, or NULL if it is left out or
 * only counted. */
static struct present_alert *add_alert_with_severity(struct collector *collector, const struct topic *topic,
                                                     enum severity severity, const char *text)
{
    if (collector->counts != NULL) {
        collector->counts->n[topic->cause][severity]++;
        return NULL;
    }
    const struct table *table = collector->call->table;
    const struct alert_rule *rule = alert_rules_get(topic->cause);
    struct alert alert = {
        .severity = severity,
        .subject_kind = topic->kind,
        .receivers = find_receivers(table, topic, severity),
    };

    TEXT_COPY(alert.name, rule->name);
    TEXT_COPY(alert.cause, problem_cause_to_string(topic->cause));
    TEXT_COPY(alert.subject, get_subject_name(table, topic));
    TEXT_COPY(alert.node, topic->node != SLOT_NONE ? table->nodes[topic->node].name : "");
    TEXT_COPY(alert.backend, topic->backend != NULL ? topic->backend : "");
    alert.key = make_key(table, topic, &alert);
    if (!reserve_place(collector, &alert)) {
        return NULL;
    }
    write_summary(&alert, rule, text);
    if (topic->node != SLOT_NONE && topic->kind != ALERT_SUBJECT_VIP) {
        alert.observer_id = table->nodes[topic->node].id;
    }
    struct present_alert *item = &collector->list->items[collector->list->n];
    collector->list->n++;
    *item = (struct present_alert){.alert = alert,
                                   .delay_ms = rule->delay_s * 1000,
                                   .vip = topic->kind == ALERT_SUBJECT_VIP ? topic->subject : SLOT_NONE};
    return item;
}

static struct present_alert *add_alert(struct collector *collector, const struct topic *topic,
                                       const char *text)
{
    return add_alert_with_severity(collector, topic, alert_rules_get(topic->cause)->severity, text);
}

/* ---------------------------------------------------------------- Outages */

static struct topic make_outage_topic(const struct api_call *call, int slot, enum served_state state)
{
    struct topic topic = {
        .cause = PROBLEM_VIP_UNHELD, .kind = ALERT_SUBJECT_VIP, .subject = slot, .node = SLOT_NONE};

    switch (state) {
    case SERVED_MOVING:
        topic.cause = standing_awaits_long_lease(call->core, slot, call->now) ? PROBLEM_LONG_LEASE_WAIT
                                                                              : PROBLEM_VIP_MOVE_OVERDUE;
        break;
    case SERVED_UNREACHABLE:
        topic.cause = PROBLEM_VIP_UNREACHABLE;
        topic.node = (int)call->table->vips[slot].owner;
        break;
    case SERVED_FAULTY:
    case SERVED_STARTING:
    case SERVED_RECOVERING:
        topic.cause = PROBLEM_VIP_NOT_SERVING;
        break;
    case SERVED_UNHELD:
    case SERVED_UNKNOWN:
    case SERVED_YES:
    case SERVED_DISABLED:
        break;
    }
    return topic;
}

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

static void add_outage(struct collector *collector, const struct topic *topic, int64_t since_ms)
{
    struct present_alert *item = add_alert(collector, topic, NULL);

    if (item != NULL) {
        item->is_outage = true;
        item->alert.since_ms = since_ms;
    }
}

static void add_further_outages(struct collector *collector, uint32_t n_vips, uint16_t receivers)
{
    const struct topic topic = {.cause = PROBLEM_VIP_UNHELD, .node = SLOT_NONE};
    const char *text =
        api_format(collector->call, "%u more VIP%s not served", n_vips, n_vips == 1 ? " is" : "s are");
    struct present_alert *item = add_alert(collector, &topic, text);

    if (item != NULL) {
        item->is_outage = true;
        item->alert.receivers = receivers;
    }
}

/* An announced outage lasts until the VIP is served, even if a new move or fault has its own grace. VIPs that
 * share an alert stay in it while others have their own, so that no recovery causes a page. */
static void collect_outages(struct collector *collector)
{
    const struct api_call *call = collector->call;
    const struct table *table = call->table;
    bool has_further = is_open(table, make_outage_key(table, SLOT_NONE));
    uint32_t n_single = count_open_outages(table);
    uint32_t n_further = 0;
    uint16_t further_receivers = 0;
    struct served_scan scan;

    api_begin_served_scan(call, &scan);
    FOR_VIPS(slot, vip, table) {
        const struct served served = api_judge_served(call, &scan, slot);

        if (served.state == SERVED_YES || served.state == SERVED_DISABLED) {
            continue;
        }
        bool is_announced = is_open(table, make_outage_key(table, slot));
        if (collector->list != NULL) {
            bitset_assign(collector->list->unserved, slot, true);
            bitset_assign(collector->list->announced, slot, is_announced);
        }
        if (!is_announced && !served.is_outage) {
            collector->is_outage_undecided = true;
            continue;
        }
        const struct topic topic = make_outage_topic(call, slot, served.state);
        uint16_t receivers = find_receivers(table, &topic, SEVERITY_CRITICAL);
        bitset_assign(collector->outages, slot, true);
        if (is_announced || collector->counts != NULL) {
            add_outage(collector, &topic, served.since_ms);
        } else if (receivers == 0) {
            continue;
        } else if (n_single < ALERT_OUTAGES_MAX && !(has_further && n_single > 0)) {
            add_outage(collector, &topic, served.since_ms);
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

/* ---------------------------------------------------------------- Objects */

static void add_cause_of_outage(struct collector *collector, const struct topic *topic, const char *text)
{
    struct present_alert *item = add_alert(collector, topic, text);

    if (item != NULL) {
        item->is_outage = true;
    }
}

static void collect_obstacles(struct collector *collector, int slot, const struct vip *vip)
{
    const struct api_call *call = collector->call;
    const struct conflict *conflict = &vip->obstacles.conflict;
    const char *owner = call->table->nodes[vip->owner].name;
    struct topic topic = {.kind = ALERT_SUBJECT_VIP, .subject = slot, .node = (int)vip->owner};

    if (vip->obstacles.refusal.kind == REFUSAL_KERNEL || vip->obstacles.refusal.kind == REFUSAL_ATTACH) {
        topic.cause = PROBLEM_ADDRESS_REFUSED;
        add_alert(collector, &topic, NULL);
    }
    if (conflict->kind == CONFLICT_NONE) {
        return;
    }
    const char *start =
        api_format(call, "address conflict on VIP %s: host %s", vip->name, MAC_TEXT(conflict->mac));
    topic.cause = PROBLEM_ADDRESS_CONFLICT;
    if (conflict->kind == CONFLICT_DEFENDED) {
        add_alert_with_severity(
            collector, &topic, SEVERITY_WARNING,
            api_format(call, "%s announces the address; %s defends it, but clients may reach the wrong host",
                       start, owner));
    } else if (bitset_test(collector->outages, slot)) {
        add_cause_of_outage(collector, &topic,
                            api_format(call, "%s has the address, so %s does not hold it", start, owner));
    }
}

static void collect_check(struct collector *collector, int slot)
{
    const struct table *table = collector->call->table;
    const struct check *check = &table->checks[slot];
    struct topic topic = {.kind = ALERT_SUBJECT_CHECK, .subject = slot, .node = SLOT_NONE};

    if (check->spec.role) {
        if (check->alarm != ALARM_OFF) {
            topic.cause = check->alarm == ALARM_NONE_PASSES ? PROBLEM_ROLE_MISSING : PROBLEM_ROLE_DUPLICATED;
            add_alert(collector, &topic, NULL);
        }
        return;
    }
    topic.cause = PROBLEM_CHECK_FAILING;
    FOR_BITS(node, check->failing) {
        if (table->nodes[node].status == NODE_ADMITTED && !table->nodes[node].witness) {
            topic.node = node;
            add_alert(collector, &topic, NULL);
        }
    }
}

static bool has_vip_with_outage(const struct collector *collector, const struct service *service)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (bitset_test(collector->outages, *vip)) {
            return true;
        }
    }
    return false;
}

static void collect_service(struct collector *collector, int slot)
{
    const struct service *service = &collector->call->table->services[slot];
    struct topic topic = {.kind = ALERT_SUBJECT_SERVICE, .subject = slot, .node = SLOT_NONE};

    if (service->alarm == ALARM_SEVERAL_PASS) {
        topic.cause = PROBLEM_BACKEND_ROLE_DUPLICATED;
        add_alert(collector, &topic, NULL);
    } else if (service->alarm == ALARM_NONE_PASSES && has_vip_with_outage(collector, service)) {
        topic.cause = PROBLEM_BACKENDS_FAILING;
        add_cause_of_outage(collector, &topic, NULL);
    }
    if (service->check.role) {
        return; /* All backends but one should fail. */
    }
    topic.cause = PROBLEM_BACKEND_FAILING;
    FOR_FIRST(backend, service->backends, service->n_backends) {
        const struct endpoint at = {.addr = backend->at.addr,
                                    .port = service_get_backend_port(service, backend)};

        if (backend->has_failed) {
            topic.backend = SERVICE_ENDPOINT_TEXT(&at);
            add_alert(collector, &topic, NULL);
        }
    }
}

static void collect_node_faults(struct collector *collector, int slot, const struct node *node)
{
    if (node_faults_include_packet_fence(&node->faults)) {
        add_alert(collector, &(struct topic){.cause = PROBLEM_PACKET_FENCE, .node = slot}, NULL);
    }
    if (node->faults.services[0] != '\0') {
        add_alert(collector, &(struct topic){.cause = PROBLEM_SERVICES_UNAVAILABLE, .node = slot}, NULL);
    }
}

static void collect_objects(struct collector *collector)
{
    const struct table *table = collector->call->table;

    /* A pair that has chosen to have no arbiter needs no warning, nor does one whose VIPs need none. */
    if (arbiter_awaits_gateway(table) && !collector->has_basic_alarms && !stateless_covers_all_vips(table)) {
        add_alert(collector, &(struct topic){.cause = PROBLEM_NO_ARBITER, .node = SLOT_NONE}, NULL);
    }
    FOR_EACH_NODE(slot, node, table) {
        collect_node_faults(collector, slot, node);
    }
    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        if (table->checks[slot].spec.name[0] != '\0') {
            collect_check(collector, slot);
        }
    }
    for (int slot = 0; slot < table->services_end; slot++) {
        if (table->services[slot].name[0] != '\0') {
            collect_service(collector, slot);
        }
    }
    FOR_VIPS(slot, vip, table) {
        if (vip->owner != SLOT_NONE && !is_full(collector)) {
            collect_obstacles(collector, slot, vip);
        }
    }
}

/* ---------------------------------------------------------------- Findings */

/* A restart of the daemon is over before the leader fences the node. A node that starts after a clean
 * shutdown is still fenced for a moment, and has not failed either. */
static bool has_node_failed(const struct table *table, int slot)
{
    const struct node *node = &table->nodes[slot];

    return node->status != NODE_ADMITTED && node->gen != 0 && !notice_was_last_fence_planned(table, slot);
}

static void collect_finding(struct collector *collector, const struct listed_finding *problem)
{
    const struct finding *finding = &problem->details;
    const struct table *table = collector->call->table;
    struct topic topic = {
        .cause = finding->cause,
        .subject = finding->vip != NULL ? table_vip_by_name(table, finding->vip) : SLOT_NONE,
        .node = finding->node != NULL ? table_node_by_name(table, finding->node) : SLOT_NONE,
    };
    const struct alert_rule *rule = alert_rules_get(topic.cause);
    bool is_node_down = rule->source == ALERT_SOURCE_FINDING && streq(rule->name, ALERT_NAME_NODE_DOWN);

    if (rule->source != ALERT_SOURCE_FINDING || (collector->has_basic_alarms && !rule->is_basic)) {
        return;
    }
    if (is_node_down && topic.node == SLOT_NONE) {
        return;
    }
    topic.kind = topic.subject != SLOT_NONE ? ALERT_SUBJECT_VIP : ALERT_SUBJECT_NONE;
    const char *text = rule->begins == NULL ? problem->message : NULL;
    struct present_alert *item = add_alert(collector, &topic, text);
    if (item == NULL) {
        return;
    }
    item->alert.since_ms = finding->since_ms;
    if (is_node_down && !has_node_failed(table, topic.node)) {
        item->delay_ms = UNFENCED_NODE_DELAY_MS;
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
    collect_outages(collector);
    for (const struct listed_finding *problem = api_list_problems(collector->call, NULL); problem != NULL;
         problem = problem->next) {
        collect_finding(collector, problem);
    }
    collect_objects(collector);
}

void alert_list_collect(const struct api_call *call, struct alert_list *ret)
{
    struct collector collector = {
        .call = call,
        .list = ret,
        .has_basic_alarms = call->table->settings.has_basic_alarms,
        .n_warnings = count_open_warnings(call->table),
    };

    ret->n = 0;
    memset(ret->unserved, 0, sizeof ret->unserved);
    memset(ret->announced, 0, sizeof ret->announced);
    collect_problems(&collector);
    ret->is_outage_undecided = collector.is_outage_undecided;
}

void alert_list_count(const struct api_call *call, struct alert_counts *ret)
{
    *ret = (struct alert_counts){0};
    collect_problems(&(struct collector){.call = call, .counts = ret});
}
