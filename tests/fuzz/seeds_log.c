/* Commands, logs made of them, and the snapshots that those lead to. */

#include <stdalign.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "seeds.h"
#include "table/attribute/attribute.h"
#include "table/attribute/type.h"
#include "table/compact_spec.h"
#include "table/format.h"
#include "table/service/service_text.h"
#include "table/zone.h"
#include "wire/command.h"
#include "wire/snapshot.h"

#define LOG_MAX 16384

static struct table table;
static uint8_t log_bytes[LOG_MAX]; /* of target_log.c: {u16 length, command} */
static size_t log_len;
/* If log_format is not 0, it replaces the format of each command, and only the whole log becomes a seed. */
static uint32_t log_format;

static void snapshot(const char *name)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    size_t len;

    if (log_format != 0) {
        return;
    }
    seed_need(snapshot_encode(&table, bytes, sizeof bytes, &len) == 0, name);
    seed("snapshot", name, bytes, len);
}

static void log_begin(void)
{
    table_init(&table);
    log_len = 0;
}

/* Appends to the log and, under a name, is a seed by itself. The command does what it says. */
static void entry(const struct command *given, const char *name)
{
    static struct command copy;
    const struct command *command = &copy;
    struct outcome outcome;
    size_t len;

    copy = *given;
    if (log_format != 0) {
        copy.format = log_format;
        copy.request = given->request == 0 ? 0 : table.applied + 1; /* A repeated id would be taken for a retry. */
        name = NULL;
    }
    seed_need(command_encode(command, log_bytes + log_len + 2, sizeof log_bytes - log_len - 2, &len) == 0, "a command");
    seed_need(len <= UINT16_MAX, "a command is too long");
    log_bytes[log_len] = (uint8_t)(len >> 8);
    log_bytes[log_len + 1] = (uint8_t)len;
    if (name != NULL) {
        seed("command", name, log_bytes + log_len + 2, len);
    }
    log_len += 2 + len;
    table_apply(&table, table.applied + 1, command, &outcome);
    seed_need(outcome.code == OUTCOME_DONE, outcome.detail);
}

static void found(uint32_t format, const char *name)
{
    static const struct found_node DEFAULTS = {.role = ROLE_VOTER};
    static struct found_node nodes[4];
    struct command command = {.type = COMMAND_FOUND, .format = format, .at_ms = 1700000000000};

    for (int i = 0; i < 4; i++) {
        nodes[i] = DEFAULTS;
        nodes[i].id = (uint64_t)i + 1;
        nodes[i].name[0] = (char)('a' + i);
        nodes[i].at = seed_endpoint("[2001:db8::1]:7400");
        nodes[i].at.addr.bytes[15] = (uint8_t)(i + 1);
        nodes[i].role = i == 3 ? ROLE_STANDBY : ROLE_VOTER;
    }
    strcpy(command.found.cluster, "prod");
    command.found.cluster_id = UINT64_MAX;
    command.found.timing = (struct timing){100, 300, 500, 20, 1000};
    command.found.settings = (struct settings){.announce_count = 5, .announce_interval_ms = 200, .announce_refresh_ms = 60000};
    command.found.n_nodes = 4;
    command.found.nodes = nodes;
    entry(&command, name);
}

static void report(int8_t node, const char *name)
{
    struct command command = {.type = COMMAND_NODE_REPORT};

    command.report.node = node;
    command.report.id = (uint64_t)node + 1;
    command.report.identity = 1000;
    command.report.run = 70000;
    static struct link links[2];
    memset(links, 0, sizeof links);
    command.report.links = links;
    command.report.n_links = 2;
    strcpy(links[0].name, "eth0");
    links[0].up = true;
    memcpy(links[0].mac, "\x02\x00\x5e\x10\x00\x01", MAC_SIZE);
    links[0].n_prefixes = 2;
    links[0].prefixes[0] = seed_prefix("10.0.0.0/24");
    links[0].prefixes[1] = seed_prefix("2001:db8::/64");
    strcpy(links[1].name, "eth1");
    strcpy(command.report.version, "0.1.0");
    command.report.reads_first = command.report.reads_last = 2;
    command.report.credential[0] = 2;
    entry(&command, name);
}

static void of_node(enum command_type type, int8_t node, const char *name)
{
    struct command command = {.type = type, .node = {.node = node}};

    command.node.since = table.nodes[node].since;
    command.node.fence = table.nodes[node].fence;
    entry(&command, name);
}

static void add(const char *name)
{
    static const char *const ADDRESSES[] = {"10.0.0.50/24", "2001:db8::50/64", "10.0.0.52", "10.0.0.53/24"};
    static struct vip_spec specs[4];
    struct command command = {.type = COMMAND_VIP_ADD, .request = 77, .who = "uid 0 on a", .at_ms = -1};

    for (int i = 0; i < 4; i++) {
        specs[i] = (struct vip_spec){.settings = {.enabled = i != 3, .pinned = i == 1 ? 2 : SLOT_NONE,
                                     .no_probe = i == 2, .yield = i == 1, .failback = i == 1 ? own_failback(600000) : 0}};
        specs[i].address = seed_prefix(ADDRESSES[i]);
    }
    strcpy(specs[0].name, "web");
    strcpy(specs[0].group, "front");
    strcpy(specs[0].settings.dev, "eth0");
    specs[0].settings.nodes = 7;
    strcpy(specs[0].hooks[HOOK_AFTER_TAKE].program, "notify");
    specs[0].hooks[HOOK_AFTER_TAKE].timeout_ms = 5000;
    specs[0].settings.n_prefers = 2;
    specs[0].settings.prefers[0] = (struct prefer){.node = 2, .weight = 100};
    specs[0].settings.prefers[1] = (struct prefer){.node = 0, .weight = 50};
    command.vip_add.vips = specs;
    command.vip_add.n_vips = 4;
    entry(&command, name);
}

static void set(const char *name)
{
    struct command command = {.type = COMMAND_VIP_SET, .request = 78, .who = "uid 1000 on b"};

    command.vip_set.vip = 2;
    strcpy(command.vip_set.name, "10.0.0.52");
    command.vip_set.set = VIP_SET_APART | VIP_SET_NAME | VIP_SET_GROUP | VIP_SET_PREFERS | VIP_SET_HOOKS | VIP_SET_RESET;
    command.vip_set.spec.settings.no_reset = true;
    strcpy(command.vip_set.spec.hooks[HOOK_BEFORE_RELEASE].program, "leave.sh");
    command.vip_set.spec.hooks[HOOK_BEFORE_RELEASE].timeout_ms = 200;
    strcpy(command.vip_set.spec.name, "db");
    strcpy(command.vip_set.spec.group, "back");
    command.vip_set.spec.settings.pinned = SLOT_NONE;
    command.vip_set.spec.settings.n_apart = 2;
    command.vip_set.spec.settings.apart[0] = 0;
    command.vip_set.spec.settings.apart[1] = 1;
    command.vip_set.spec.settings.n_prefers = 1;
    command.vip_set.spec.settings.prefers[0] = (struct prefer){.node = 1, .weight = 1};
    entry(&command, name);
}

static struct move move_of(uint16_t vip, int8_t to, enum reason reason)
{
    return (struct move){.vip = vip, .to = to, .reason = reason, .moved = table.vips[vip].moved};
}

static void moves(const char *name)
{
    const struct move some[] = {move_of(0, 0, REASON_NEW), move_of(1, 2, REASON_MANUAL), move_of(2, 1, REASON_NEW)};
    const struct command command = {.type = COMMAND_MOVE, .move = {.n_moves = 3, .moves = some}};

    entry(&command, name);
}

static void fence(const char *name)
{
    const struct move some[] = {move_of(0, 1, REASON_CRASH)};
    const struct command command = {
        .type = COMMAND_FENCE, .fence = {.node = 0, .gen = table.nodes[0].gen, .n_moves = 1, .moves = some}};

    entry(&command, name);
}

static void removal(enum command_type type, uint16_t vip, const char *name)
{
    const struct move some[] = {move_of(vip, SLOT_NONE, REASON_DELETED)};
    const struct command command = {.type = type, .vip_del = {.n_vips = 1, .vips = some}};

    entry(&command, name);
}

static void drain(bool on, const char *name)
{
    const struct command command = {.type = COMMAND_DRAIN, .drain = {.node = 2, .id = 3, .on = on}};

    entry(&command, name);
}

static void settings_and_group(void)
{
    struct command command = {.type = COMMAND_SETTINGS, .settings = {3, 100, 0}};

    entry(&command, "settings");
    command = (struct command){.type = COMMAND_GROUP_SET, .request = 79};
    strcpy(command.group.name, "front");
    command.group.n_prefers = 1;
    command.group.prefers[0] = (struct prefer){.node = 1, .weight = 65535};
    entry(&command, "group-set");
}

static void conflict(uint16_t vip, enum conflict_kind kind, const char *name)
{
    const struct conflict_item item = {
        .vip = vip, .moved = table.vips[vip].moved, .obstacles.conflict = {.kind = kind, .mac = {2, 0x66, 0, 0, 0, 1}}};
    const struct command command = {.type = COMMAND_CONFLICT,
                                    .at_ms = 1700000001000,
                                    .conflict = {.node = table.vips[vip].owner,
                                                 .id = (uint64_t)table.vips[vip].owner + 1,
                                                 .n_items = 1,
                                                 .items = &item}};

    entry(&command, name);
}

static void document(const char *name)
{
    const struct vip_spec spec = {.name = "doc",
                                  .address = {.addr = {.family = 4, .bytes = {10, 0, 0, 77}}, .len = 24},
                                  .group = "front",
                                  .settings = {.enabled = true,
                                  .pinned = SLOT_NONE}};
    struct vip_texts texts;
    const struct vip_item item = {.slot = 20, .set = attribute_get_bits_in_format(table.format), .spec = vip_spec_compact(&spec, &texts)};
    const struct object_item check = {.slot = 5, .spec.check = {.name = "db", .kind = CHECK_TCP, .target = "[::1]:5432", .every_ms = 1000,
                                                         .timeout_ms = 1000, .fall = 1, .rise = 1, .weight = 7}};
    const struct move gone = {.vip = 0, .to = SLOT_NONE, .reason = REASON_DELETED, .moved = table.vips[0].moved};
    const struct group group = {.name = "front", .failback = OWN_FAILBACK_NEVER, .n_prefers = 1, .prefers = {{.node = 0, .weight = 7}}};
    static const char kept[] = "vips: {}\n";
    const struct command command = {.type = COMMAND_APPLY,
                                    .at_ms = 1700000001000,
                                    .apply = {.revision = table.revision,
                                              .source = "cluster.yaml",
                                              .has_settings = true,
                                              .settings = table_settings_default(),
                                              .has_voting = true,
                                              .voting = {.count = 3, .replace_ms = 60000},
                                              .objects[OBJECT_CHECK] = {1, &check},
                                              .n_vips = 1,
                                              .vips = &item,
                                              .n_deletes = 1,
                                              .deletes = &gone,
                                              .n_groups = 1,
                                              .groups = &group,
                                              .kept = kept,
                                              .kept_size = sizeof kept - 1}};

    entry(&command, name);
}

/* It says something behind a configuration of Raft only, so it is not in the logs. */
static void voters(void)
{
    const struct command command = {.type = COMMAND_VOTERS, .at_ms = 1700000002000, .voters = {.index = 70000}};
    uint8_t bytes[64];
    size_t len;

    seed_need(command_encode(&command, bytes, sizeof bytes, &len) == 0, "a command");
    seed("command", "voters", bytes, len);
}

static void members(void)
{
    struct command command = {.type = COMMAND_NODE_ADD, .request = 80};

    strcpy(command.node_add.name, "e");
    command.node_add.at = seed_endpoint("[2001:db8::5]:7400");
    memset(command.node_add.credential, 2, sizeof command.node_add.credential);
    entry(&command, "node-add");
    command = (struct command){.type = COMMAND_NODE_SET, .node_set = {.node = 1, .id = 2, .set = 3, .wish = WISH_SPARE}};
    command.node_set.at = seed_endpoint("[2001:db8::22]:7400");
    entry(&command, "node-set");
    command = (struct command){.type = COMMAND_VOTING, .voting = {.count = 5, .replace_ms = 30000}};
    entry(&command, "voting");
    command = (struct command){.type = COMMAND_NODE_REMOVE, .node_remove = {.node = 4, .id = 5}};
    entry(&command, "node-remove");
    of_node(COMMAND_NODE_DELETE, 4, "node-delete");
}

static void checks(void)
{
    struct command command = {.type = COMMAND_CHECK_SET,
                              .check.spec = {.name = "haproxy", .kind = CHECK_HTTP, .target = "http://127.0.0.1:8404/healthz",
                                             .every_ms = 1000, .timeout_ms = 500, .fall = 3, .rise = 2}};

    entry(&command, "check-set");
    command = (struct command){.type = COMMAND_HEALTH,
                               .health = {.node = 1, .id = 2, .checks = table.checks_index, .passing = 1}};
    entry(&command, "health");
    snapshot("checks");
    command = (struct command){.type = COMMAND_CHECK_DELETE, .check = {.changed = table.checks_index, .spec.name = "haproxy"}};
    entry(&command, "check-delete");
}

static void services(void)
{
    struct command command = {.type = COMMAND_SERVICE_SET, .format = 2};
    struct service *service = &command.service.spec;

    service_init_defaults(service);
    strcpy(service->name, "shop");
    service->n_vips = 1;
    service->vips[0] = 1;
    seed_need(service_parse_attribute(service, SERVICE_PORTS, "443,8443") == NULL && service_parse_attribute(service, SERVICE_ALLOW, table.vips[1].address.addr.family == 6 ? "2001:db8::/32" : "10.0.0.0/8") == NULL &&
                  service_parse_attribute(service, SERVICE_HTTP, "/healthz") == NULL &&
                  service_parse_attribute(service, SERVICE_TO, table.vips[1].address.addr.family == 6 ? "2001:db8::11,[2001:db8::12]:80=50" : "10.0.0.211,10.0.0.212:80=50") == NULL,
              "a service");
    entry(&command, "service-set");
    command = (struct command){.type = COMMAND_SERVICE_DRAIN, .format = 2,
                               .service_drain = {.name = "shop", .at = table.services[0].backends[0].at, .on = true}};
    entry(&command, "service-drain");
    snapshot("services");
    if (log_format >= 6) {
        command = (struct command){.type = COMMAND_ALARM,
                                   .alarm = {.is_service = true, .name = "shop", .changed = table.services[0].changed,
                                             .alarm = ALARM_NONE_PASSES, .failed_backends = 3}};
        entry(&command, NULL);
    }
    command = (struct command){.type = COMMAND_SERVICE_DELETE, .format = 2,
                               .service = {.changed = table.services[0].changed, .name = "shop"}};
    entry(&command, "service-delete");
}

static void notifications(void)
{
    struct command command = {.type = COMMAND_NOTIFY_SET, .format = 2};

    receiver_init_defaults(&command.notify.spec);
    strcpy(command.notify.spec.name, "ops");
    seed_need(attribute_add_item(&RECEIVER_ATTRIBUTES[RECEIVER_KEY_MAIL], &command.notify.spec, "ops@example.com,root") == NULL &&
                  attribute_add_item(&RECEIVER_ATTRIBUTES[RECEIVER_KEY_VIPS], &command.notify.spec, "web,db-*") == NULL, "a receiver");
    entry(&command, "notify-set");
    command = (struct command){.type = COMMAND_NOTIFY_TEST, .format = 2, .notify.name = "ops"};
    entry(&command, "notify-test");
    command = (struct command){.type = COMMAND_DELIVERY, .format = 2,
                               .delivery = {.sender = 1, .n_items = 1,
                                            .items = {{.name = "ops", .created = table.receivers[0].created, .what = DELIVERY_BEGINS,
                                                       .end = table.n_history, .number = 1}}}};
    if (log_format >= ALERTS_FORMAT) {
        static const struct alert ALERT = {.key = 7, .name = "VipdVipDown", .cause = "vip-unheld", .severity = SEVERITY_CRITICAL,
                                           .subject_kind = ALERT_SUBJECT_VIP, .subject = "web", .summary = "down", .receivers = 1};
        command.delivery.alerts = &ALERT;
        command.delivery.n_alerts = 1;
    }
    entry(&command, "delivery");
    snapshot("notifications");
    command = (struct command){.type = COMMAND_NOTIFY_DELETE, .format = 2, .notify = {.changed = table.receivers[0].changed, .name = "ops"}};
    entry(&command, "notify-delete");
}

static void maintenance(void)
{
    struct command command = {.type = COMMAND_MAINTENANCE,
                              .who = "uid 0 on a",
                              .maintenance = {.op = MAINTENANCE_BEGIN, .run = table.maintenance.run, .runner = 7,
                                              .settle_ms = 1000, .drain_ms = 60000, .return_ms = 600000,
                                              .words = "ssh\0{node}\0reboot", .words_size = 18, .n_nodes = 2,
                                              .nodes = {1, 0}, .ids = {2, 1}}};

    entry(&command, "maintenance-begin");
    command.maintenance = (struct maintenance_command){.op = MAINTENANCE_STEP, .run = table.maintenance.run,
                                                       .from = STEP_WAITING, .to = STEP_DRAINING};
    entry(&command, "maintenance-step");
    command.maintenance.from = STEP_DRAINING;
    command.maintenance.to = STEP_DRAINED;
    entry(&command, NULL);
    command.maintenance = (struct maintenance_command){.op = MAINTENANCE_CLAIM, .run = table.maintenance.run, .runner = 7};
    entry(&command, "maintenance-claim");
    command.maintenance.op = MAINTENANCE_END;
    command.maintenance.status = 3;
    strcpy(command.maintenance.why, "the command ended with 3");
    strcpy(command.maintenance.tail, "no space left on device");
    entry(&command, "maintenance-end");
    snapshot("maintenance");
    command.maintenance = (struct maintenance_command){.op = MAINTENANCE_ABORT, .run = table.maintenance.run};
    entry(&command, NULL);
}

/* What VIPs have since the second format. */
static void later_attributes(void)
{
    struct command command = {.type = COMMAND_VIP_SET, .format = 2, .request = 79, .who = "uid 0 on a"};

    command.vip_set.vip = 0;
    strcpy(command.vip_set.name, table.vips[0].name);
    command.vip_set.set = VIP_SET_TRACK | VIP_SET_ROUTE | VIP_SET_RULE | VIP_SET_SOURCE | VIP_SET_VMAC;
    command.vip_set.spec.settings.source = true;
    command.vip_set.spec.settings.vmac = 51;
    strcpy(command.vip_set.spec.texts.track, "eth0,bond1");
    strcpy(command.vip_set.spec.texts.route, "default via 10.0.0.1,192.0.2.0/24 via 10.0.0.2");
    strcpy(command.vip_set.spec.texts.rule, "from 10.0.0.50 table 100");
    entry(&command, "vip-set-later");
    const struct command rebalance = {.type = COMMAND_REBALANCE, .format = 2, .request = 80, .who = "uid 0 on a"};
    entry(&rebalance, "rebalance");
    const struct move placed[] = {move_of(0, 0, REASON_NEW)};
    const struct command move = {.type = COMMAND_MOVE, .format = 2, .move = {.n_moves = 1, .moves = placed}};
    entry(&move, NULL);
    const struct reached_item silent = {.vip = 0, .moved = table.vips[0].moved, .silence = 2, .unreached = 1};
    const struct command reached = {.type = COMMAND_REACHED, .format = 2, .reached = {.n_items = 1, .items = &silent}};
    entry(&reached, "reached");
}

/* Changes the timing in each way that the log has, and applies the other commands of formats 3 to 6. */
static void timing_and_later_commands(void)
{
    static const uint16_t OUTAGE_VIPS[] = {0, 1};
    struct command command = {.type = COMMAND_SETTINGS, .settings = table_settings_default()};

    command.settings.range = (struct timing_range){.fastest_ms = 20, .slowest_ms = 100};
    command.settings.bgp_as = 64512;
    strcpy(command.settings.bgp_communities, "64512:7");
    strcpy(command.settings.arbiter, "gateway");
    entry(&command, NULL);
    command = (struct command){.type = COMMAND_TUNE, .tune = {.index = table.timing_change.index, .timing = {50, 300, 500, 20, 1000}}};
    entry(&command, NULL);
    command = (struct command){.type = COMMAND_TIMING_DONE, .timing_done.index = table.timing_change.index};
    entry(&command, NULL);
    command = (struct command){.type = COMMAND_RESTART, .restart.promise_ms = 3000};
    entry(&command, NULL);
    command = (struct command){.type = COMMAND_PAIR, .pair = {.action = PAIR_SET_TERMS, .terms = {.arbiter = "gateway", .promise_ms = 1000}}};
    entry(&command, NULL);
    command = (struct command){.type = COMMAND_OUTAGE, .outage = {.from_ms = 1000, .until_ms = 2000, .n_vips = 2, .vips = OUTAGE_VIPS}};
    entry(&command, NULL);
}

/* Begins and ends an outage of two held VIPs, and ends their trials. */
static void serving(void)
{
    const struct move vips[] = {move_of(0, 0, REASON_NEW), move_of(1, 2, REASON_NEW)};

    for (enum serving_change change = 0; change < SERVING_CHANGES_N; change++) {
        const struct command command = {.type = COMMAND_SERVING, .at_ms = 9000, .serving = {change, 1000, countof(vips), vips}};
        size_t start = log_len + 2;

        entry(&command, NULL);
        if (change == SERVING_OUTAGE_BEGINS) {
            seed("command", "serving", log_bytes + start, log_len - start);
        }
    }
}

/* The owner of the first VIP reports a port that fails. */
static void ports(void)
{
    const struct vip *vip = &table.vips[0];
    const struct port_update update = {.moved = vip->moved, .number = 80, .sign = PORT_SIGN_NO_SOCKET, .impact = PORT_IMPACT_OUTAGE};
    const struct command command = {.type = COMMAND_PORTS, .ports = {vip->owner, table.nodes[vip->owner].id, 1, &update}};
    size_t start = log_len + 2;

    entry(&command, NULL);
    seed("command", "ports", log_bytes + start, log_len - start);
}

/* Adds a routed VIP with a unit and a link-local VIP, which need format 6. */
static void add_later_vips(void)
{
    static struct vip_spec specs[2];
    const struct command command = {.type = COMMAND_VIP_ADD, .probe_rule = PROBE_RULE_GUARD, .vip_add = {.n_vips = 2, .vips = specs}};

    specs[0] = (struct vip_spec){.name = "routed", .address = seed_prefix("192.0.2.9/32"),
                                 .settings = {.enabled = true, .pinned = SLOT_NONE, .bgp = true, .every_node = true},
                                 .texts = {.unit = "app.service", .community = "64512:1"}};
    specs[1] = (struct vip_spec){.name = "router", .address = seed_prefix("fe80::1/64"),
                                 .settings = {.enabled = true, .pinned = SLOT_NONE, .dev = "eth0"}};
    specs[1].address.addr = addr_with_zone(&specs[1].address.addr, zone_of_interface("eth0"));
    entry(&command, NULL);
}

/* Makes one log in the newest format, with nearly every type of command. */
static void newest_log(void)
{
    log_format = FORMAT_LAST;
    log_begin();
    found(FORMAT_LAST, NULL);
    report(0, NULL);
    for (int8_t node = 0; node < 3; node++) {
        of_node(COMMAND_ADMIT, node, NULL);
    }
    add(NULL);
    add_later_vips();
    services();
    notifications();
    moves(NULL);
    conflict(0, CONFLICT_TAKEN, NULL);
    settings_and_group();
    checks();
    maintenance();
    timing_and_later_commands();
    serving();
    ports();
    fence(NULL);
    of_node(COMMAND_CLEAR, 0, NULL);
    of_node(COMMAND_ADMIT, 0, NULL);
    drain(true, NULL);
    later_attributes();
    members();
    removal(COMMAND_VIP_DELETE, 3, NULL);
    removal(COMMAND_VIP_PURGE, 3, NULL);
    document(NULL);
    seed("log", "newest", log_bytes, log_len);
    log_format = 0;
}

/* Makes a log that begins in the first format and is then upgraded to the newest. */
static void upgraded_log(void)
{
    struct command command = {.type = COMMAND_NODE_REPORT, .report = {.identity = 1000, .reads_first = FORMAT_FIRST, .reads_last = FORMAT_LAST}};

    log_format = FORMAT_FIRST;
    log_begin();
    found(FORMAT_FIRST, NULL);
    add(NULL);
    set(NULL);
    for (int8_t node = 0; node < 4; node++) {
        command.report.node = node;
        command.report.id = (uint64_t)node + 1;
        entry(&command, NULL);
    }
    command = (struct command){.type = COMMAND_FORMAT, .upgrade = {.was = FORMAT_FIRST, .format = FORMAT_LAST}};
    entry(&command, NULL);
    log_format = FORMAT_LAST;
    add_later_vips();
    document(NULL);
    seed("log", "upgraded", log_bytes, log_len);
    log_format = 0;
}

void seeds_log(void)
{
    log_begin();
    snapshot("empty");
    found(FORMAT_FIRST, "found");
    report(0, "node-report");
    for (int8_t node = 0; node < 3; node++) {
        of_node(COMMAND_ADMIT, node, node == 0 ? "admit" : NULL);
    }
    snapshot("founded");
    add("vip-add");
    set("vip-set");
    moves("move");
    snapshot("placed");
    seed("log", "placed", log_bytes, log_len);
    conflict(0, CONFLICT_TAKEN, "conflict");
    conflict(0, CONFLICT_NONE, "conflict-end");
    conflict(1, CONFLICT_YIELDED, NULL);
    settings_and_group();
    checks();
    maintenance();
    fence("fence");
    of_node(COMMAND_CLEAR, 0, "clear");
    of_node(COMMAND_ADMIT, 0, NULL);
    drain(true, "drain");
    drain(false, "undrain");
    removal(COMMAND_VIP_DELETE, 1, "vip-delete");
    snapshot("deleted");
    seed("log", "deleted", log_bytes, log_len);
    members();
    voters();
    removal(COMMAND_VIP_DELETE, 3, NULL);
    removal(COMMAND_VIP_PURGE, 3, "vip-purge");
    const struct command leave = {.type = COMMAND_LEAVE, .leave = {.node = 1, .id = 2, .run = 4}};
    entry(&leave, "leave");
    report(1, NULL);
    document("apply");
    seed("log", "all", log_bytes, log_len);
    snapshot("all");
    log_begin(); /* The following commands need format 2, and so a log of their own. */
    found(2, NULL);
    add(NULL);
    services();
    notifications();
    later_attributes();
    seed("log", "services", log_bytes, log_len);
    newest_log();
    upgraded_log();
}
