#ifndef VIPD_TESTS_API_STORY_H
#define VIPD_TESTS_API_STORY_H

/*
 * Brings the cluster of api_cluster.h into a state by a story, such as "drain b; kill c".
 *
 * Every story begins with a healthy cluster of the nodes a, b and c. Node b holds the VIP db, and node c
 * holds the VIP web, which requires the check shop. The notification ops has the defaults. Requests go to
 * node a, which is the leader. STORY_VERBS lists what can happen. After each step, the cluster gets
 * STORY_STEP_MS to react. The step "wait 5s" gives it more.
 */

#include "api/notify/alert_watch.h"
#include "api/notify/notices.h"
#include "api_bench.h"
#include "base/buffer.h"
#include "table/format.h"
#include "table/vip/readiness.h"

#define STORY_STEP_MS 1500
#define STORY_TICK_MS 25
#define STORY_SCAN_MS 500
#define STORY_OWN_NODE 0

struct story
{
    struct bench *bench;
    struct cluster *cluster;
    struct alert_watch *watch;
    time_ns next_scan;

    /* These are sets of nodes, by slot. */
    uint64_t silent;                 /* No heartbeat of theirs arrives. */
    uint64_t deaf;                   /* They send heartbeats, but get no replies. */
    uint64_t failing;                /* The check shop fails on them. */
    enum reach reach[CLUSTER_NODES]; /* what each node finds out about the VIP web */

    bool keeps_promises; /* The other voters still support the leases of fenced nodes. */

    struct api_check own_checks[CHECKS_MAX];
    struct value *reports[CLUSTER_NODES]; /* the diagnostics that b and c have sent to the leader */
};

/* One step of a story, such as "limit bc web". */
struct story_step
{
    char verb[32];
    char nodes[8];
    char object[32];
};

/* ---- What the nodes do by themselves ---- */

static inline int story_find_web(const struct story *story)
{
    return table_vip_find(story->cluster->table, "10.0.0.50");
}

/* Lets b or c send a heartbeat, and acknowledge that of a. */
static inline void story_run_peer(struct story *story, int slot)
{
    struct cluster *cluster = story->cluster;
    const struct table *table = cluster->table;
    struct heartbeat beat = {
        .from = table->nodes[slot].id,
        .run = 5 + cluster->restarts[slot],
        .gen = table->nodes[slot].gen,
        .seq = ++cluster->seq[slot],
        .applied = table->applied,
        .released = table->applied,
        .held = table->applied,
        .lease_ms = 400,
        .leader = 1,
        .checks = table->checks_index,
        .passing = !has_bit(story->failing, slot),
        .failing = has_bit(story->failing, slot),
        .last_term = 1,
        .last_index = table->applied,
        .format = FORMAT_LAST,
        .n_reaches = story->reach[slot] != REACH_UNKNOWN,
        .reaches = {{.vip = (uint16_t)story_find_web(story), .reach = (uint8_t)story->reach[slot]}},
    };

    if (has_bit(story->deaf, slot)) {
        beat.lease_ms = 0;
        beat.held = 0;
        beat.returns = true;
        beat.missing = table->voters & ~(1ull << slot);
    }
    cluster_step(cluster, (struct event){.type = EV_HEARTBEAT, .heartbeat = &beat});
    if (has_bit(story->deaf, slot)) {
        return;
    }
    struct answer answer = {
        .from = beat.from,
        .to = 1,
        .run = CLUSTER_RUN,
        .gen = table->nodes[STORY_OWN_NODE].gen,
        .seq = cluster->own_seq,
        .acked = true,
        .lease_us = cluster_get_lease_us(cluster),
        .applied = table->applied,
    };
    /* A voter reports that its promises to the fenced nodes have ended. */
    FOR_EACH_NODE(other, node, table) {
        if (node->status == NODE_FENCED && !story->keeps_promises) {
            answer.promises[answer.n_promises++] =
                (struct promise_report){.node = node->id, .fence = node->fence};
        }
    }
    cluster_step(cluster, (struct event){.type = EV_ANSWER, .answer = &answer});
}

/* Lets node a run the check, and probe the VIP web. */
static inline void story_run_own_node(struct story *story)
{
    struct cluster *cluster = story->cluster;
    struct event health = {.type = EV_HEALTH};

    health.health.changed = cluster->table->checks[0].changed;
    health.health.passed = !has_bit(story->failing, STORY_OWN_NODE);
    cluster_step(cluster, health);
    if (story->reach[STORY_OWN_NODE] != REACH_UNKNOWN) {
        int web = story_find_web(story);
        struct asked_vip probed = {
            .moved = cluster->table->vips[web].moved,
            .item = {.vip = (uint16_t)web, .reach = (uint8_t)story->reach[STORY_OWN_NODE]},
        };
        cluster_step(cluster, (struct event){.type = EV_ASKED, .asked = {.list = &probed, .n = 1}});
    }
}

static inline void story_commit(struct story *story, struct command *command)
{
    command->format = story->cluster->table->format;
    command->at_ms = cluster_view(story->cluster).wall_ms;
    cluster_entry(story->cluster, command);
}

/* Lets the leader commit the alerts that have begun or ended. */
static inline void story_scan_alerts(struct story *story)
{
    struct alert_watch *watch = story->watch;
    const struct api_view view = cluster_view(story->cluster);

    if (view.now < story->next_scan) {
        return;
    }
    story->next_scan = view.now + STORY_SCAN_MS * MS;
    if (!core_has_quorum(view.core, view.now)) {
        alert_watch_reset(watch);
        return;
    }
    alert_watch_scan(watch, &view);
    if (watch->n_changes > 0) {
        story_commit(story,
                     &(struct command){.type = COMMAND_DELIVERY,
                                       .delivery = {.n_alerts = watch->n_changes, .alerts = watch->changes}});
    }
}

static inline void story_commit_delivery(struct story *story, struct delivery_item item)
{
    const struct receiver *receiver = &story->cluster->table->receivers[0];

    TEXT_COPY(item.name, receiver->name);
    item.created = receiver->created;
    item.number = receiver_get_message_number(receiver);
    story_commit(story,
                 &(struct command){.type = COMMAND_DELIVERY, .delivery = {.n_items = 1, .items = {item}}});
}

/* Begins the message that is due for the notification ops. Returns false if there is none. */
static inline bool story_begin_message(struct story *story)
{
    const struct api_view view = cluster_view(story->cluster);
    struct delivery_item item = notice_plan_message(&view, 0);

    story_commit_delivery(story, item);
    return item.what == DELIVERY_BEGINS;
}

static inline void story_pass(struct story *story, unsigned ms)
{
    struct cluster *cluster = story->cluster;

    for (unsigned passed_ms = 0; passed_ms < ms; passed_ms += STORY_TICK_MS) {
        cluster->now += STORY_TICK_MS * MS;
        cluster_step(cluster, (struct event){.type = EV_TIMER});
        story_run_own_node(story);
        for (int slot = 1; slot < CLUSTER_NODES; slot++) {
            if (!has_bit(story->silent, slot)) {
                story_run_peer(story, slot);
            }
        }
        cluster_log_service(cluster);
        story_scan_alerts(story);
    }
    cluster->daemon.heard = ~story->silent;
}

static inline const struct value *story_get_report(const void *ud, int node)
{
    const struct story *story = ud;

    return has_bit(story->silent, node) ? NULL : story->reports[node];
}

/* Records a node's report of its only interface in the table. */
static inline void story_report_link(struct story *story, int slot, struct link link)
{
    struct cluster *cluster = story->cluster;
    const struct node *node = &cluster->table->nodes[slot];
    struct command command = {.type = COMMAND_NODE_REPORT};

    command.report.node = (int8_t)slot;
    command.report.id = node->id;
    command.report.identity = node->identity;
    command.report.run = slot == STORY_OWN_NODE ? CLUSTER_RUN : 5 + cluster->restarts[slot];
    command.report.n_links = 1;
    command.report.links = &link;
    command.report.reads_first = FORMAT_FIRST;
    command.report.reads_last = FORMAT_LAST;
    TEXT_PRINT(command.report.version, "%s", node->version);
    story_commit(story, &command);
}

/* Lets the kernel of node a report the state of its only interface. */
static inline void story_set_own_link(struct story *story, bool is_up)
{
    struct report report = *core_report(story->cluster->core);

    report.reads_first = FORMAT_FIRST;
    report.reads_last = FORMAT_LAST;
    report.links[0].up = is_up;
    report.links[0].answered = is_up;
    cluster_step(story->cluster, (struct event){.type = EV_LINKS, .report = &report});
}

/* ---- The verbs. Each is called once for every node that its step names. ---- */

static inline void story_kill(struct story *story, int slot, const struct story_step *step)
{
    story->silent |= 1ull << slot;
    story->cluster->daemon.connected &= ~(1ull << slot);
    story->cluster->daemon.unconnected |= 1ull << slot;
}

static inline void story_stop(struct story *story, int slot, const struct story_step *step)
{
    struct command leave = {.type = COMMAND_LEAVE};

    leave.leave.node = (int8_t)slot;
    leave.leave.id = story->cluster->table->nodes[slot].id;
    leave.leave.run = 5 + story->cluster->restarts[slot];
    story_commit(story, &leave);
    story_pass(story, STORY_STEP_MS);
    story_kill(story, slot, step);
}

static inline void story_start(struct story *story, int slot, const struct story_step *step)
{
    story->silent &= ~(1ull << slot);
    story->cluster->daemon.unconnected &= ~(1ull << slot);
    story->cluster->restarts[slot]++;
    story_report_link(story, slot, story->cluster->table->nodes[slot].links[0]);
}

static inline void story_drop_udp_from(struct story *story, int slot, const struct story_step *step)
{
    story->silent |= 1ull << slot;
    story->cluster->daemon.connected |= 1ull << slot;
}

static inline void story_drop_udp_to(struct story *story, int slot, const struct story_step *step)
{
    story->deaf |= 1ull << slot;
}

static inline void story_disable_link(struct story *story, int slot, const struct story_step *step)
{
    struct link link = story->cluster->table->nodes[slot].links[0];

    if (slot == STORY_OWN_NODE) {
        story->cluster->daemon.dead_link = "eth0";
        story_set_own_link(story, false);
    }
    if (!core_has_quorum(story->cluster->core, story->cluster->now)) {
        return; /* The table cannot change. */
    }
    link.up = false;
    link.answered = false;
    story_report_link(story, slot, link);
}

static inline void story_lose_carrier(struct story *story, int slot, const struct story_step *step)
{
    story->cluster->daemon.lacks_carrier = slot == STORY_OWN_NODE;
    story_disable_link(story, slot, step);
}

static inline void story_block_port(struct story *story, int slot, const struct story_step *step)
{
    struct link link = story->cluster->table->nodes[slot].links[0];

    link.answered = false;
    link.alone_ms = cluster_view(story->cluster).wall_ms;
    story_report_link(story, slot, link);
}

static inline void story_drain(struct story *story, int slot, const struct story_step *step)
{
    const char *name = story->cluster->table->nodes[slot].name;

    assert_int_equal(ask(story->bench, "drain", "node", name, NULL), CONTROL_DONE);
}

static inline void story_fail_check(struct story *story, int slot, const struct story_step *step)
{
    struct value_arena *arena = &story->bench->arena;

    story->failing |= 1ull << slot;
    story->reports[slot] = value_row(arena, "checks %p", value_row(arena, "shop %s", "connection refused"));
    if (slot == STORY_OWN_NODE) {
        story->own_checks[0] = (struct api_check){.runs = true, .detail = "connection refused"};
    }
}

static inline void story_pass_check(struct story *story, int slot, const struct story_step *step)
{
    story->failing &= ~(1ull << slot);
    story->reports[slot] = NULL;
}

static inline void story_rename(struct story *story, int slot, const struct story_step *step)
{
    assert_int_equal(set(story->bench, "web", "name", step->object, NULL), CONTROL_DONE);
}

/* Another node's diagnostics come from the same code as those of node a. */
static inline void story_fill_disk(struct story *story, int slot, const struct story_step *step)
{
    struct api_daemon *own = &story->cluster->daemon;
    struct api_daemon daemon = *own;
    struct api_view view = cluster_view(story->cluster);

    daemon.data = "/var/lib/vipd";
    daemon.disk_bytes = 64 << 20;
    daemon.free_bytes = 4 << 20;
    if (slot == STORY_OWN_NODE) {
        *own = daemon;
        return;
    }
    view.daemon = &daemon;
    story->reports[slot] = api_own_report(&view, &story->bench->arena);
}

static inline void story_accept_second_key(struct story *story, int slot, const struct story_step *step)
{
    assert_int_equal(slot, STORY_OWN_NODE);
    story->cluster->daemon.n_keys = 2;
}

static inline void story_report_defence(struct story *story, int slot, const struct story_step *step,
                                        bool is_persistent)
{
    const struct table *table = story->cluster->table;
    int vip = table_vip_by_name(table, step->object);
    struct conflict_item item = {
        .vip = (uint16_t)vip,
        .moved = table->vips[vip].moved,
        .obstacles.conflict = {.kind = CONFLICT_DEFENDED,
                               .is_persistent = is_persistent,
                               .mac = {0x02, 0x66, 0, 0, 0, 0x01}},
    };
    struct command command = {.type = COMMAND_CONFLICT};

    command.conflict.node = (int8_t)slot;
    command.conflict.id = table->nodes[slot].id;
    command.conflict.n_items = 1;
    command.conflict.items = &item;
    story_commit(story, &command);
}

static inline void story_defend(struct story *story, int slot, const struct story_step *step)
{
    story_report_defence(story, slot, step, false);
}

static inline void story_defend_in_vain(struct story *story, int slot, const struct story_step *step)
{
    story_report_defence(story, slot, step, true);
}

static inline void story_probe(struct story *story, int slot, const struct story_step *step)
{
    static const char *const RESULTS[REACH_LAST + 1] = {
        [REACH_ANSWERED] = "answered",   [REACH_ANSWERED_FAR] = "answered-with-gateway",
        [REACH_SILENT] = "silent",       [REACH_FILTERED] = "filtered",
        [REACH_NO_ROUTE] = "no-route",   [REACH_ALONE] = "alone",
        [REACH_OTHER_MAC] = "other-mac", [REACH_NO_ARP] = "no-arp",
        [REACH_DROPPED] = "dropped",     [REACH_NO_GATEWAY] = "no-gateway",
    };

    for (int reach = 0; reach <= REACH_LAST; reach++) {
        if (RESULTS[reach] != NULL && streq(RESULTS[reach], step->object)) {
            story->reach[slot] = (enum reach)reach;
            return;
        }
    }
    fail_msg("no probe has the result %s", step->object);
}

static inline void story_report_port(struct story *story, int slot, struct port_update update)
{
    const struct table *table = story->cluster->table;
    struct command command = {
        .type = COMMAND_PORTS,
        .ports = {.node = (int8_t)slot, .id = table->nodes[slot].id, .n_items = 1, .items = &update},
    };

    update.moved = table->vips[update.vip].moved;
    story_commit(story, &command);
}

static inline void story_judge_port(struct story *story, int slot, const struct story_step *step)
{
    struct port_update update = {.vip = (uint16_t)story_find_web(story), .number = 80};

    while (!streq(port_sign_to_name(update.sign), step->object)) {
        update.sign++;
        assert_true(update.sign < PORT_SIGNS_N);
    }
    story_report_port(story, slot, update);
}

static inline void story_refuse_clients(struct story *story, int slot, const struct story_step *step)
{
    story_report_port(story, slot,
                      (struct port_update){.vip = (uint16_t)story_find_web(story),
                                           .number = 80,
                                           .sign = PORT_SIGN_NO_SOCKET,
                                           .impact = streq(step->object, "all") ? PORT_IMPACT_OUTAGE
                                                                                : PORT_IMPACT_CLIENTS_TRY});
}

/* The request names all nodes of the step, so its repetitions change nothing. */
static inline void story_limit(struct story *story, int slot, const struct story_step *step)
{
    char text[32];
    struct buffer names = buffer_from_array(text, sizeof text);

    for (const char *name = step->nodes; *name != '\0'; name++) {
        buffer_print(buffer_append_separator(&names, ","), "%c", *name);
    }
    assert_int_equal(set(story->bench, step->object, "nodes*", text, NULL), CONTROL_DONE);
}

static inline void story_fail_maintenance(struct story *story, int slot, const struct story_step *step)
{
    struct bench *bench = story->bench;
    const struct table *table = story->cluster->table;
    const char *name = table->nodes[slot].name;

    assert_int_equal(ask(bench, "maintenance.begin", "nodes*", name, "command*", "false", "runner#", "1",
                         "settle_ms#", "300", "drain_ms#", "2000", "return_ms#", "5000", NULL),
                     CONTROL_DONE);
    story_pass(story, STORY_STEP_MS);
    const char *run = FORMAT_TEMP("%ju", table->maintenance.run);
    assert_int_equal(ask(bench, "maintenance.claim", "run#", run, "runner#", "1", "node", name, NULL),
                     CONTROL_DONE);
    assert_int_equal(ask(bench, "maintenance.end", "run#", run, "runner#", "1", "node", name, "status#", "1",
                         "why", "the command exited with status 1", NULL),
                     CONTROL_DONE);
}

/* clang-format off */
static const struct
{
    const char *name;
    void (*apply)(struct story *story, int slot, const struct story_step *step);
} STORY_VERBS[] = {
    {"kill", story_kill},                           /* The daemon of b or c dies. */
    {"stop", story_stop},                           /* It shuts down cleanly. */
    {"start", story_start},                         /* It starts again. */
    {"drop_udp_from", story_drop_udp_from},         /* Only the node's TCP connection reaches a. */
    {"drop_udp_to", story_drop_udp_to},             /* The node gets no heartbeats and no replies. */
    {"disable_link", story_disable_link},           /* Its interface is set down. */
    {"lose_carrier", story_lose_carrier},           /* Its interface is up, but has no carrier. */
    {"block_port", story_block_port},               /* Its interface has a carrier, but no host replies. */
    {"drain", story_drain},
    {"fail_check", story_fail_check},
    {"pass_check", story_pass_check},
    {"rename", story_rename},                       /* "rename a shop": the VIP web gets that name. */
    {"fill_disk", story_fill_disk},
    {"accept_second_key", story_accept_second_key},
    {"defend", story_defend},                       /* "defend c web": another host announces c's VIP. */
    {"defend_in_vain", story_defend_in_vain},       /* That host keeps announcing it. */
    {"probe", story_probe},                         /* "probe ab silent": that is their result for web. */
    {"judge_port", story_judge_port},               /* "judge_port cb no-socket": their sign for port 80 of web. */
    {"refuse_clients", story_refuse_clients},       /* "refuse_clients c all": or "some", if another port works. */
    {"limit", story_limit},                         /* "limit bc web": only these nodes may hold the VIP. */
    {"fail_maintenance", story_fail_maintenance},   /* The command of the node's maintenance fails. */
};
/* clang-format on */

/* ---- Stories ---- */

static inline void story_take_step(struct story *story, const char *words)
{
    struct story_step step = {0};

    assert_true(sscanf(words, "%31s %7s %31s", step.verb, step.nodes, step.object) >= 1);
    if (streq(step.verb, "wait")) {
        story_pass(story, (unsigned)strtoul(step.nodes, NULL, 10) * 1000);
        return;
    }
    FOR_ALL(verb, STORY_VERBS) {
        if (!streq(verb->name, step.verb)) {
            continue;
        }
        assert_true(step.nodes[0] != '\0');
        for (const char *name = step.nodes; *name != '\0'; name++) {
            assert_in_range(*name, 'a', 'c');
            verb->apply(story, *name - 'a', &step);
        }
        story_pass(story, STORY_STEP_MS);
        return;
    }
    fail_msg("no story has the verb %s", step.verb);
}

/* Takes the steps in `text`, which are separated by semicolons. */
static inline void story_tell(struct story *story, const char *text)
{
    char *rest = FORMAT_TEMP("%s", text);

    while (rest != NULL && *rest != '\0') {
        story_take_step(story, strsep(&rest, ";"));
    }
    struct api_view view = cluster_view(story->cluster);
    while (!api_survey_step(&view, &story->cluster->survey)) {
    }
}

/* Makes the healthy cluster with which every story begins. The caller frees it with story_close(). */
static inline void story_open(struct story *story)
{
    void *bench = NULL;

    (void)setup(&bench); /* It always returns 0. */
    *story = (struct story){.bench = bench, .cluster = ((struct bench *)bench)->cluster};

    story->watch = calloc(1, sizeof *story->watch);
    assert_non_null(story->watch);
    story->watch->started_ms = 1; /* Node a has been the leader for long. */

    struct cluster *cluster = story->cluster;
    cluster->table->format = FORMAT_LAST;
    retired_values_fill_missing(&cluster->table->settings.retired, FORMAT_LAST);
    cluster->daemon.names_interfaces = true;
    cluster->daemon.checks = story->own_checks;
    cluster->daemon.report = story_get_report;
    cluster->daemon.reports_ud = story;
    story_set_own_link(story, true);
    for (int slot = 0; slot < CLUSTER_NODES; slot++) {
        struct link link = cluster->table->nodes[slot].links[0];

        link.answered = true;
        story_report_link(story, slot, link);
    }

    struct command check = {.type = COMMAND_CHECK_SET};
    check.check.spec = (struct check_spec){.name = "shop",
                                           .kind = CHECK_PROCESS,
                                           .target = "shop",
                                           .every_ms = 1000,
                                           .timeout_ms = 500,
                                           .fall = 1,
                                           .rise = 1};
    story_commit(story, &check);
    assert_int_equal(add(bench, "10.0.0.50/24", "name", "web", "nodes*", "c", "require*", "shop", NULL),
                     CONTROL_DONE);
    assert_int_equal(add(bench, "10.0.0.51/24", "name", "db", "nodes*", "b", NULL), CONTROL_DONE);
    story_tell(story, "wait 2s; limit abc web; limit abc db");

    struct command notify = {.type = COMMAND_NOTIFY_SET};
    notify.notify.spec = (struct receiver){.name = "ops", .target = "root", .severity = SEVERITY_WARNING};
    story_commit(story, &notify);
}

static inline void story_close(struct story *story)
{
    void *bench = story->bench;

    free(story->watch);
    (void)teardown(&bench); /* It always returns 0. */
}

#endif
