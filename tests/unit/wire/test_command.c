/* The log's commands as bytes: what is encoded is what is decoded; what is damaged is refused. */

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "table/format.h"
#include "table/compact_spec.h"
#include "table/service/service_text.h"
#include "table/upgrade.h"
#include "wire/command.h"
#include "wire/obstacle_fields.h"

static struct
{
    uint8_t bytes[COMMAND_BYTES_MAX];
    uint8_t again[COMMAND_BYTES_MAX];
    alignas(max_align_t) uint8_t scratch[COMMAND_SCRATCH_BYTES];
    struct move moves[VIPS_MAX];
    struct vip_spec specs[VIPS_MAX];
    struct conflict_item items[CONFLICTS_MAX];
    struct reached_item reached[REACHED_MAX];
    struct port_update ports[3]; /* Each byte of a sample is damaged in turn, so a full command would take minutes. */
    uint16_t slots[3];
} mem;

static struct found_node founders[NODES_MAX];

static void fill(char *text, size_t size, char with)
{
    memset(text, with, size - 1);
    text[size - 1] = '\0';
}

static struct vip_item vip_items[2];
static struct vip_texts vip_texts[2];
static struct object_item check_items[2];
static struct group groups[1];

static struct prefix prefix_of(const char *text)
{
    struct prefix prefix;

    assert_int_equal(prefix_parse(text, &prefix, NULL), 0);
    return prefix;
}

static void longest_spec(struct vip_spec *spec, uint32_t i)
{
    memset(spec, 0, sizeof *spec);
    fill(spec->name, sizeof spec->name, 'n');
    fill(spec->settings.dev, sizeof spec->settings.dev, 'd');
    fill(spec->group, sizeof spec->group, 'g');
    spec->address = prefix_of("2001:db8:ffff:ffff:ffff:ffff:ffff:ffff/128");
    spec->settings.nodes = UINT64_MAX - i;
    spec->settings.pinned = SLOT_NONE;
    spec->settings.no_probe = i % 2 == 0;
    spec->settings.yield = i % 2 == 1;
    spec->settings.no_reset = i % 2 == 0;
    for (int k = 0; k < HOOK_POINTS_N; k++) {
        fill(spec->hooks[k].program, HOOK_PROGRAM_SIZE, 'h');
        spec->hooks[k].timeout_ms = HOOK_TIMEOUT_MAX_MS - (uint32_t)k;
    }
    spec->settings.failback = i % 2 == 1 ? OWN_FAILBACK_MAX : (uint32_t)i;
    spec->settings.n_prefers = PREFERS_MAX;
    spec->settings.n_apart = APART_MAX;
    for (int k = 0; k < PREFERS_MAX; k++) {
        spec->settings.prefers[k] = (struct prefer){.node = (int8_t)(63 - k), .weight = UINT16_MAX};
    }
    for (int k = 0; k < APART_MAX; k++) {
        spec->settings.apart[k] = (uint16_t)(VIPS_MAX - 1 - k);
    }
}

static struct command command_of(enum command_type type)
{
    struct command command;

    memset(&command, 0, sizeof command);
    command.type = type;
    command.format = format_since(type);
    command.at_ms = -5;
    command.request = UINT64_MAX;
    strcpy(command.who, "uid 0 on a");
    return command;
}

/* Every list is full, and every number at its end. */
static struct receiver largest_receiver(void)
{
    struct receiver receiver = {.way = RECEIVER_EXEC, .severity = SEVERITY_CRITICAL, .created = UINT64_MAX, .changed = UINT64_MAX, .told = UINT64_MAX,
                                .end = UINT64_MAX, .sender = UINT64_MAX, .unheld = VIPS_MAX, .begun_ms = INT64_MIN, .sent = UINT64_MAX,
                                .lost = UINT64_MAX, .sent_ms = INT64_MIN, .lost_ms = INT64_MAX};

    fill(receiver.name, NAME_SIZE, 'o');
    fill(receiver.target, RECEIVER_TARGET_SIZE, 't');
    fill(receiver.vips, RECEIVER_FILTER_SIZE, 'v');
    fill(receiver.groups, RECEIVER_FILTER_SIZE, 'g');
    fill(receiver.nodes, RECEIVER_FILTER_SIZE, 'n');
    fill(receiver.why, RECEIVER_WHY_SIZE, 'w');
    return receiver;
}

static struct service largest_service(void)
{
    struct service service;

    memset(&service, 0, sizeof service);
    fill(service.name, NAME_SIZE, 's');
    service.protocol = SERVICE_UDP;
    for (int i = 0; i < SERVICE_ATTRIBUTES_N; i++) {
        if (SERVICE_ATTRIBUTES[i].size > 0 && SERVICE_ATTRIBUTES[i].since == 0) {
            attribute_set_number(&SERVICE_ATTRIBUTES[i], &service, SERVICE_ATTRIBUTES[i].max);
        }
    }
    service.check.kind = CHECK_HTTP;
    fill(service.check.target, SERVICE_TARGET_SIZE, '/');
    service.n_vips = SERVICE_VIPS_MAX;
    service.n_ports = SERVICE_PORTS_MAX;
    service.n_allow = SERVICE_ALLOW_MAX;
    service.n_backends = BACKENDS_MAX;
    for (int i = 0; i < SERVICE_VIPS_MAX; i++) {
        service.vips[i] = (uint16_t)(VIPS_MAX - SERVICE_VIPS_MAX + i);
        service.ports[i] = (struct port_range){(uint16_t)(65500 + 2 * i), (uint16_t)(65500 + 2 * i)};
        service.allow[i] = prefix_of("2001:db8::/32");
        service.allow[i].len = (uint8_t)(32 + i);
    }
    for (int i = 0; i < BACKENDS_MAX; i++) {
        service.backends[i] = (struct backend){.at = {.addr = {.family = 6, .bytes = {0x20, 1, [15] = (uint8_t)i}}, .port = (uint16_t)(65000 + i)},
                                               .weight = BACKEND_WEIGHT_MAX, .draining = i % 2 == 1, .added = UINT64_MAX};
    }
    service.seed = service.created = service.changed = UINT64_MAX;
    return service;
}

/* One of each type, with every field set to something of its own. */
static struct command sample(enum command_type type)
{
    struct command command = command_of(type);

    for (int i = 0; i < 3; i++) {
        mem.moves[i] = (struct move){
            .vip = (uint16_t)(VIPS_MAX - 1 - i),
            .to = (int8_t)(i - 1),
            .reason = (enum reason)(REASONS_N - 1 - i),
            .moved = UINT64_MAX - (uint64_t)i,
        };
        longest_spec(&mem.specs[i], (uint32_t)i);
    }
    switch (type) {
    case COMMAND_FOUND:
        strcpy(command.found.cluster, "prod");
        command.found.cluster_id = 7;
        command.found.timing = (struct timing){100, 300, 500, 20, 1000};
        command.found.settings = (struct settings){.announce_count = 5, .announce_interval_ms = 200, .announce_refresh_ms = 60000};
        command.found.n_nodes = 2;
        command.found.nodes = founders;
        founders[0] = (struct found_node){.id = 1, .name = "a", .role = ROLE_VOTER};
        founders[1] = (struct found_node){.id = UINT64_MAX, .name = "b", .role = ROLE_SPARE};
        assert_int_equal(endpoint_parse("10.0.0.1:7400", &founders[0].at), 0);
        assert_int_equal(endpoint_parse("[2001:db8::1]:65535", &founders[1].at), 0);
        break;
    case COMMAND_FENCE:
        command.fence.node = 63;
        command.fence.gen = 99;
        command.fence.n_moves = 3;
        command.fence.moves = mem.moves;
        break;
    case COMMAND_CLEAR:
    case COMMAND_ADMIT:
        command.node.node = 5;
        command.node.fence = 6;
        command.node.since = 7;
        break;
    case COMMAND_MOVE:
        command.move.n_moves = 3;
        command.move.moves = mem.moves;
        break;
    case COMMAND_VIP_ADD:
        command.vip_add.n_vips = 3;
        command.vip_add.vips = mem.specs;
        break;
    case COMMAND_VIP_SET:
        command.vip_set.vip = 16383;
        strcpy(command.vip_set.name, "web");
        command.vip_set.set = VIP_SET_NAME | VIP_SET_ENABLED;
        command.vip_set.spec = mem.specs[0];
        command.vip_set.spec.settings.enabled = true;
        break;
    case COMMAND_VIP_DELETE:
    case COMMAND_VIP_PURGE:
        command.vip_del.n_vips = 3;
        command.vip_del.vips = mem.moves;
        break;
    case COMMAND_NODE_REPORT:
        command.report.node = 1;
        command.report.id = 2;
        command.report.identity = 3;
        command.report.run = 4;
        command.report.witness = true;
        static struct link links[2];
        memset(links, 0, sizeof links);
        command.report.links = links;
        command.report.n_links = 2;
        strcpy(links[0].name, "eth0");
        links[0].up = true;
        memcpy(links[0].mac, "\xff\xfe\x03\x04\x05\x06", MAC_SIZE);
        links[0].n_prefixes = 2;
        links[0].prefixes[0] = prefix_of("10.0.0.1/24");
        links[0].prefixes[1] = prefix_of("2001:db8::1/64");
        links[0].n_hops = 1;
        links[0].hops[0] = prefix_of("10.0.0.254/24").addr;
        strcpy(links[1].name, "eth1");
        links[1].no_ipv6 = true;
        strcpy(command.report.version, "0.1.0");
        command.report.reads_first = 2;
        command.report.reads_last = UINT32_MAX;
        break;
    case COMMAND_DRAIN:
        command.drain.node = 8;
        command.drain.id = 9;
        command.drain.on = true;
        break;
    case COMMAND_LEAVE:
        command.leave.node = 10;
        command.leave.id = 11;
        command.leave.run = 12;
        break;
    case COMMAND_SETTINGS:
        command.settings = (struct settings){.announce_count = 100, .announce_interval_ms = 60000, .announce_refresh_ms = UINT32_MAX};
        command.settings.range = (struct timing_range){UINT32_MAX - 1, UINT32_MAX};
        break;
    case COMMAND_GROUP_SET:
        strcpy(command.group.name, "web");
        command.group.n_prefers = 1;
        command.group.prefers[0] = (struct prefer){.node = 3, .weight = 100};
        break;
    case COMMAND_APPLY:
        command.apply.revision = UINT64_MAX;
        fill(command.apply.source, sizeof command.apply.source, 's');
        command.apply.has_settings = true;
        command.apply.settings = (struct settings){.announce_count = 7, .announce_interval_ms = 300, .announce_refresh_ms = 4000};
        command.apply.has_voting = true;
        command.apply.voting = (struct voting){.count = 5, .replace_ms = 90000};
        command.apply.objects[OBJECT_CHECK].n = 2;
        command.apply.objects[OBJECT_CHECK].items = check_items;
        check_items[0] = (struct object_item){.slot = 2, .gone = true, .spec.name = "old"};
        check_items[1] = (struct object_item){.slot = CHECKS_MAX - 1,
                                             .spec.check = {.name = "disk", .kind = CHECK_PING, .target = "gateway", .every_ms = 3600000,
                                                      .timeout_ms = 10, .fall = 100, .rise = 1, .weight = 65535, .scope = CHECK_SCOPE_NODE}};
        command.apply.n_vips = 2;
        command.apply.vips = vip_items;
        vip_items[0] = (struct vip_item){.slot = 3, .set = VIP_SET_ALL, .spec = vip_spec_compact(&mem.specs[0], &vip_texts[0])};
        vip_items[1] = (struct vip_item){.slot = VIPS_MAX - 1, .set = VIP_SET_LEN, .spec = vip_spec_compact(&mem.specs[1], &vip_texts[1])};
        command.apply.n_deletes = 3;
        command.apply.deletes = mem.moves;
        command.apply.n_groups = 1;
        command.apply.groups = groups;
        groups[0] = (struct group){.name = "web", .failback = OWN_FAILBACK_NEVER, .n_prefers = 1, .prefers = {{.node = 3, .weight = 9}}};
        command.apply.kept = "vips: {}\n";
        command.apply.kept_size = 9;
        break;
    case COMMAND_CHECK_SET:
    case COMMAND_CHECK_DELETE:
        command.check.changed = UINT64_MAX;
        memset(command.check.spec.name, 'n', NAME_MAX_LEN);
        memset(command.check.spec.target, 't', CHECK_TARGET_MAX_LEN);
        command.check.spec.kind = CHECK_PING;
        command.check.spec.every_ms = UINT32_MAX;
        command.check.spec.timeout_ms = UINT32_MAX - 1;
        command.check.spec.fall = 255;
        command.check.spec.rise = 254;
        command.check.spec.weight = UINT16_MAX;
        command.check.spec.scope = CHECK_SCOPE_NODE;
        command.check.spec.release = true;
        break;
    case COMMAND_HEALTH:
        command.health.node = 63;
        command.health.id = UINT64_MAX;
        command.health.checks = UINT64_MAX - 1;
        command.health.passing = 1ull << 63;
        command.health.failing = ~(1ull << 63);
        break;
    case COMMAND_MAINTENANCE:
        command.maintenance.op = MAINTENANCE_ABORT;
        command.maintenance.run = UINT64_MAX;
        command.maintenance.step = NODES_MAX - 1;
        command.maintenance.from = STEP_FAILED;
        command.maintenance.to = STEP_SKIPPED;
        command.maintenance.runner = UINT64_MAX - 1;
        command.maintenance.node_run = UINT64_MAX - 2;
        command.maintenance.status = INT32_MIN;
        command.maintenance.again = AGAIN_DONE;
        fill(command.maintenance.why, sizeof command.maintenance.why, 'y');
        fill(command.maintenance.tail, sizeof command.maintenance.tail, 't');
        command.maintenance.restart = command.maintenance.force = true;
        command.maintenance.settle_ms = UINT32_MAX;
        command.maintenance.drain_ms = UINT32_MAX - 1;
        command.maintenance.return_ms = UINT32_MAX - 2;
        command.maintenance.words_size = MAINTENANCE_WORDS_MAX;
        memset(command.maintenance.words, 'w', MAINTENANCE_WORDS_MAX);
        command.maintenance.n_nodes = NODES_MAX;
        for (int i = 0; i < NODES_MAX; i++) {
            command.maintenance.nodes[i] = (int8_t)(NODES_MAX - 1 - i);
            command.maintenance.ids[i] = UINT64_MAX - (uint64_t)i;
        }
        break;
    case COMMAND_REBALANCE:
        command.rebalance.done = UINT64_MAX - 3;
        break;
    case COMMAND_TIMING_DONE:
        command.timing_done.index = UINT64_MAX - 4;
        break;
    case COMMAND_TUNE:
        command.tune.index = UINT64_MAX - 5;
        command.tune.timing = (struct timing){UINT32_MAX, UINT32_MAX - 1, UINT32_MAX - 2, UINT32_MAX - 3, UINT32_MAX - 4};
        command.tune.tuned = (struct tuned){{UINT32_MAX - 5, DELAY_NETWORK, NODES_MAX - 1, 0}, UINT32_MAX - 6};
        break;
    case COMMAND_ALARM:
        command.alarm = (struct alarm_command){true, "web", 77, ALARM_SEVERAL_PASS, UINT32_MAX, 0, 0, 0, 0, 0};
        break;
    case COMMAND_PAIR:
        command.pair = (struct pair_command){.action = PAIR_RECORD_SPLIT_BRAIN, .terms = {.arbiter = "gateway", .gateway = {.family = 4, .bytes = {10, 0, 0, 1}}, .promise_ms = 515}};
        break;
    case COMMAND_PAUSE: {
        static const uint16_t SLOTS[] = {0, VIPS_MAX - 1};

        command.pause = (struct pause_command){PAUSE_CLOCK_MAX_MS, PAUSE_MAX_LENGTH_MS, countof(SLOTS), SLOTS};
        break;
    }
    case COMMAND_UNBAR:
        TEXT_COPY(command.unbar.check, "primary");
        command.unbar.node = NODES_MAX - 1;
        command.unbar.id = UINT64_MAX;
        break;
    case COMMAND_PORTS:
        command.ports = (struct ports_command){NODES_MAX - 1, UINT64_MAX, countof(mem.ports), mem.ports};
        FOR_ALL(update, mem.ports) {
            *update = (struct port_update){UINT64_MAX, VIPS_MAX - 1, UINT16_MAX, true, PORT_SIGNS_N - 1, PORT_FACTS_ALL, PORT_IMPACT_OUTAGE, true, true, true};
        }
        break;
    case COMMAND_UNDO:
        command.undo = (struct undo_command){UINT64_MAX, UNDO_FAILED, "web", "VIP web is not served"};
        break;
    case COMMAND_KINDS:
        command.kinds = (struct kinds_command){.committed = UINT64_MAX, .observed = UINT64_MAX - 1};
        break;
    case COMMAND_SERVING:
        command.serving = (struct serving_command){SERVING_OUTAGE_ENDS, INT64_MAX, 3, mem.moves};
        break;
    case COMMAND_LONG_LEASE:
        command.long_lease.index = UINT64_MAX;
        break;
    case COMMAND_RESTART:
        command.restart.promise_ms = UINT32_MAX;
        break;
    case COMMAND_OUTAGE:
        command.outage.from_ms = INT64_MIN;
        command.outage.until_ms = INT64_MAX;
        command.outage.no_majority = true;
        command.outage.n_vips = 3;
        command.outage.vips = mem.slots;
        for (unsigned i = 0; i < 3; i++) {
            mem.slots[i] = (uint16_t)(VIPS_MAX - 1 - i);
        }
        break;
    case COMMAND_FORMAT:
        command.upgrade.was = UINT32_MAX - 1;
        command.upgrade.format = UINT32_MAX;
        break;
    case COMMAND_REACHED:
        command.reached.n_items = REACHED_MAX;
        command.reached.items = mem.reached;
        for (unsigned i = 0; i < REACHED_MAX; i++) {
            mem.reached[i] = (struct reached_item){.vip = (uint16_t)(VIPS_MAX - 1 - i), .moved = UINT64_MAX - i, .silence = (uint8_t)(i % (SILENCE_LAST + 1)),
                                                   .unreached = UINT64_MAX - i};
        }
        break;
    case COMMAND_CONFLICT:
        command.conflict.node = 63;
        command.conflict.id = UINT64_MAX;
        command.conflict.n_items = CONFLICTS_MAX;
        command.conflict.items = mem.items;
        for (int i = 0; i < CONFLICTS_MAX; i++) {
            mem.items[i] = (struct conflict_item){.vip = (uint16_t)(VIPS_MAX - 1 - i),
                                                  .moved = UINT64_MAX - (uint64_t)i,
                                                  .obstacles = SINGLE_OBSTACLES[i % SINGLE_OBSTACLES_N]};
            memset(mem.items[i].obstacles.conflict.mac, 0xff - i, MAC_SIZE);
        }
        break;
    case COMMAND_NODE_ADD:
        strcpy(command.node_add.name, "d");
        assert_int_equal(endpoint_parse("10.0.0.4:7400", &command.node_add.at), 0);
        memset(command.node_add.credential, 3, sizeof command.node_add.credential);
        break;
    case COMMAND_NODE_SET:
        command.node_set.node = 63;
        command.node_set.id = UINT64_MAX;
        command.node_set.set = NODE_SET_AT | NODE_SET_WISH;
        command.node_set.wish = WISH_SPARE;
        assert_int_equal(endpoint_parse("[2001:db8::4]:65535", &command.node_set.at), 0);
        break;
    case COMMAND_NODE_REMOVE:
        command.node_remove.node = 3;
        command.node_remove.id = 4;
        break;
    case COMMAND_NODE_DELETE:
        command.node.node = 6;
        command.node.fence = 7;
        command.node.since = 8;
        break;
    case COMMAND_VOTERS:
        command.voters.index = 12;
        break;
    case COMMAND_VOTING:
        command.voting = (struct voting){7, 86400000};
        break;
    case COMMAND_SERVICE_SET:
        command.service.spec = largest_service();
        /* fallthrough */
    case COMMAND_SERVICE_DELETE:
        command.service.changed = 77;
        strcpy(command.service.name, "web");
        break;
    case COMMAND_SERVICE_DRAIN:
        strcpy(command.service_drain.name, "web");
        command.service_drain.at = (struct endpoint){.addr = {.family = 4, .bytes = {10, 0, 0, 11}}, .port = 8443};
        command.service_drain.on = true;
        break;
    case COMMAND_NOTIFY_SET:
        command.notify.spec = largest_receiver();
        /* fallthrough */
    case COMMAND_NOTIFY_DELETE:
    case COMMAND_NOTIFY_TEST:
        command.notify.changed = 78;
        strcpy(command.notify.name, "ops");
        break;
    case COMMAND_DELIVERY:
        command.delivery.sender = 5;
        command.delivery.n_items = RECEIVERS_MAX;
        for (int i = 0; i < RECEIVERS_MAX; i++) {
            command.delivery.items[i] = (struct delivery_item){.created = UINT64_MAX, .what = DELIVERY_SKIPS, .end = UINT64_MAX, .unheld = VIPS_MAX};
            fill(command.delivery.items[i].name, NAME_SIZE, 'o');
            fill(command.delivery.items[i].why, RECEIVER_WHY_SIZE, 'w');
        }
        break;
    }
    return command;
}

static size_t encode(const struct command *command)
{
    size_t len = 0, counted = 1;

    assert_int_equal(command_encode(command, mem.bytes, sizeof mem.bytes, &len), 0);
    assert_int_equal(command_encode(command, NULL, 0, &counted), 0);
    assert_int_equal(len, counted);
    return len;
}

static int decode(const void *bytes, size_t len, struct command *ret)
{
    return command_decode(bytes, len, mem.scratch, sizeof mem.scratch, ret);
}

static void assert_same_arrays(const struct command *a, const struct command *b)
{
    if (a->type == COMMAND_FENCE || a->type == COMMAND_MOVE) {
        uint32_t n = a->type == COMMAND_FENCE ? a->fence.n_moves : a->move.n_moves;
        const struct move *x = a->type == COMMAND_FENCE ? a->fence.moves : a->move.moves;
        const struct move *y = a->type == COMMAND_FENCE ? b->fence.moves : b->move.moves;

        for (uint32_t i = 0; i < n; i++) {
            assert_int_equal(x[i].vip, y[i].vip);
            assert_int_equal(x[i].to, y[i].to);
            assert_int_equal(x[i].reason, y[i].reason);
            assert_true(x[i].moved == y[i].moved);
        }
    }
    for (uint32_t i = 0; a->type == COMMAND_VIP_ADD && i < a->vip_add.n_vips; i++) {
        assert_string_equal(a->vip_add.vips[i].name, b->vip_add.vips[i].name);
        assert_true(a->vip_add.vips[i].settings.nodes == b->vip_add.vips[i].settings.nodes);
        assert_true(addr_equal(&a->vip_add.vips[i].address.addr, &b->vip_add.vips[i].address.addr));
        assert_true(a->vip_add.vips[i].settings.no_reset == b->vip_add.vips[i].settings.no_reset);
        assert_true(hooks_equal(a->vip_add.vips[i].hooks, b->vip_add.vips[i].hooks));
        assert_memory_equal(a->vip_add.vips[i].settings.apart, b->vip_add.vips[i].settings.apart, sizeof a->vip_add.vips[i].settings.apart);
    }
    for (uint32_t i = 0; a->type == COMMAND_FOUND && i < a->found.n_nodes; i++) {
        assert_string_equal(a->found.nodes[i].name, b->found.nodes[i].name);
        assert_true(a->found.nodes[i].id == b->found.nodes[i].id);
        assert_int_equal(a->found.nodes[i].at.port, b->found.nodes[i].at.port);
        assert_true(addr_equal(&a->found.nodes[i].at.addr, &b->found.nodes[i].at.addr));
        assert_int_equal(a->found.nodes[i].role, b->found.nodes[i].role);
    }
}

/* Decoded and encoded again, each gives the same bytes, in every format that has it; and the fields are where they were. */
static void round_trip_in(uint32_t format)
{
    for (enum command_type type = COMMAND_FOUND; type <= COMMAND_LAST; type++) {
        struct command command = sample(type);
        struct command got;
        size_t len, len_again;

        if (command.format > format) {
            continue;
        }
        command.format = format;
        len = encode(&command);
        assert_int_equal(decode(mem.bytes, len, &got), 0);
        assert_int_equal(got.type, command.type);
        assert_true(got.at_ms == -5 && got.request == UINT64_MAX);
        assert_string_equal(got.who, command.who);
        assert_same_arrays(&command, &got);
        assert_int_equal(command_encode(&got, mem.again, sizeof mem.again, &len_again), 0);
        assert_int_equal(len, len_again);
        assert_memory_equal(mem.bytes, mem.again, len);
    }
}

static void round_trip(void **state)
{
    for (uint32_t format = FORMAT_FIRST; format <= FORMAT_LAST; format++) {
        round_trip_in(format);
    }
}

static void fields_of_plain_types(void **state)
{
    struct command got, command = sample(COMMAND_CLEAR);

    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.node.node == 5 && got.node.fence == 6 && got.node.since == 7);
    command = sample(COMMAND_LEAVE);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.leave.node == 10 && got.leave.id == 11 && got.leave.run == 12);
    command = sample(COMMAND_DRAIN);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.drain.node == 8 && got.drain.id == 9 && got.drain.on);
    command = sample(COMMAND_NODE_REPORT);
    command.format = 3; /* next hops came with it */
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_memory_equal(got.report.links, command.report.links, command.report.n_links * sizeof(struct link));
    got.report.links = command.report.links;
    assert_memory_equal(&got.report, &command.report, sizeof got.report);
    command = sample(COMMAND_GROUP_SET);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_string_equal(got.group.name, "web");
    assert_true(got.group.n_prefers == 1 && got.group.prefers[0].node == 3 && got.group.prefers[0].weight == 100);
    command = sample(COMMAND_CHECK_SET);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_memory_equal(&got.check, &command.check, sizeof got.check);
    command = sample(COMMAND_HEALTH);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_memory_equal(&got.health, &command.health, sizeof got.health);
    command = sample(COMMAND_MAINTENANCE);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_memory_equal(&got.maintenance, &command.maintenance, sizeof got.maintenance);
    command = sample(COMMAND_FORMAT);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_memory_equal(&got.upgrade, &command.upgrade, sizeof got.upgrade);
    command = sample(COMMAND_VIP_SET);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    command = sample(COMMAND_NODE_SET);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.node_set.node == 63 && got.node_set.id == UINT64_MAX && got.node_set.set == 3 &&
                got.node_set.wish == WISH_SPARE && got.node_set.at.port == 65535 &&
                addr_equal(&got.node_set.at.addr, &command.node_set.at.addr));
    command = sample(COMMAND_NODE_DELETE);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.node.node == 6 && got.node.fence == 7 && got.node.since == 8);
    command = sample(COMMAND_VIP_SET);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.vip_set.vip == 16383 && got.vip_set.set == command.vip_set.set && got.vip_set.spec.settings.enabled);
}

static void receivers_are_whole(void **state)
{
    struct command got, command = sample(COMMAND_NOTIFY_SET);
    const struct object_item items[] = {{.gone = true, .spec.receiver = largest_receiver()}, {.spec.receiver = largest_receiver()}};

    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_memory_equal(&got.notify, &command.notify, sizeof got.notify);
    command = sample(COMMAND_DELIVERY);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_memory_equal(&got.delivery, &command.delivery, sizeof got.delivery);
    command = sample(COMMAND_APPLY);
    command.apply.objects[OBJECT_NOTIFICATION].n = 2;
    command.apply.objects[OBJECT_NOTIFICATION].items = items;
    command.format = 2;
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.apply.objects[OBJECT_NOTIFICATION].n == 2 && got.apply.objects[OBJECT_NOTIFICATION].items[0].gone && !got.apply.objects[OBJECT_NOTIFICATION].items[1].gone);
    assert_true(receiver_equal(&got.apply.objects[OBJECT_NOTIFICATION].items[1].spec.receiver, &items[1].spec.receiver));
    command = sample(COMMAND_DELIVERY);
    command.delivery.n_items = RECEIVERS_MAX + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &(size_t){0}), -EINVAL);
}

static void services_are_whole(void **state)
{
    struct command got, command = sample(COMMAND_SERVICE_SET);
    const struct object_item items[] = {{.gone = true, .spec.service = largest_service()}, {.spec.service = largest_service()}};

    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(service_equal(&got.service.spec, &command.service.spec) && got.service.spec.seed == UINT64_MAX);
    assert_true(got.service.spec.backends[31].draining && !got.service.spec.backends[30].draining && got.service.spec.backends[31].added == UINT64_MAX);
    assert_true(got.service.changed == 77 && strcmp(got.service.name, "web") == 0);
    command.format = 6;
    command.service.spec.refuse = command.service.spec.check.insecure = command.service.spec.backends[3].backup = true;
    TEXT_COPY(command.service.spec.check.ca, "ca.pem");
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(service_equal(&got.service.spec, &command.service.spec));
    command = sample(COMMAND_SERVICE_DRAIN);
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.service_drain.on && got.service_drain.at.port == 8443 && got.service_drain.at.addr.bytes[3] == 11);
    /* they came with format 2: a document of format 1 has none */
    command = sample(COMMAND_APPLY);
    command.apply.objects[OBJECT_SERVICE].n = 2;
    command.apply.objects[OBJECT_SERVICE].items = items;
    command.format = 2;
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.apply.objects[OBJECT_SERVICE].n == 2 && got.apply.objects[OBJECT_SERVICE].items[0].gone && !got.apply.objects[OBJECT_SERVICE].items[1].gone);
    assert_true(service_equal(&got.apply.objects[OBJECT_SERVICE].items[1].spec.service, &items[1].spec.service));
    assert_int_equal(got.apply.kept_size, 9);
    command.format = 1;
    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_int_equal(got.apply.objects[OBJECT_SERVICE].n, 0);
    command = sample(COMMAND_SERVICE_SET);
    command.format = 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &(size_t){0}), -EPROTONOSUPPORT);
}

static void all_parts_of_a_document(void **state)
{
    struct command got, command = sample(COMMAND_APPLY);

    assert_int_equal(decode(mem.bytes, encode(&command), &got), 0);
    assert_true(got.apply.revision == UINT64_MAX && got.apply.has_settings && got.apply.settings.announce_count == 7);
    assert_true(got.apply.n_vips == 2 && got.apply.n_deletes == 3 && got.apply.n_groups == 1);
    assert_true(got.apply.has_voting && got.apply.voting.count == 5 && got.apply.voting.replace_ms == 90000);
    assert_true(got.apply.objects[OBJECT_CHECK].n == 2 && got.apply.objects[OBJECT_CHECK].items[0].slot == 2 && got.apply.objects[OBJECT_CHECK].items[0].gone);
    assert_string_equal(got.apply.objects[OBJECT_CHECK].items[0].spec.name, "old");
    assert_true(got.apply.objects[OBJECT_CHECK].items[1].slot == CHECKS_MAX - 1 && !got.apply.objects[OBJECT_CHECK].items[1].gone);
    assert_memory_equal(&got.apply.objects[OBJECT_CHECK].items[1].spec, &check_items[1].spec, sizeof check_items[1].spec);
    assert_true(got.apply.vips[1].slot == VIPS_MAX - 1 && got.apply.vips[1].set == VIP_SET_LEN);
    assert_memory_equal(got.apply.vips[0].spec.settings.apart, mem.specs[0].settings.apart, sizeof mem.specs[0].settings.apart);
    assert_true(got.apply.deletes[2].vip == VIPS_MAX - 3 && got.apply.deletes[2].to == 1);
    assert_string_equal(got.apply.groups[0].name, "web");
    assert_int_equal(got.apply.groups[0].prefers[0].weight, 9);
    assert_int_equal(got.apply.groups[0].failback, OWN_FAILBACK_NEVER);
    assert_true(got.apply.vips[1].spec.settings.failback == mem.specs[1].settings.failback);
    assert_int_equal(got.apply.kept_size, 9);
    assert_memory_equal(got.apply.kept, "vips: {}\n", 9);
    command.apply.kept_size = KEPT_BYTES_MAX + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &(size_t){0}), -EINVAL);
}

/* What is written in another format is told from what is damaged, and none is ever written. */
static void formats(void **state)
{
    struct command got = {.type = (enum command_type)77}, command = sample(COMMAND_DRAIN);
    size_t len = encode(&command);

    assert_int_equal(decode(mem.bytes, len, &got), 0);
    assert_int_equal(got.format, FORMAT_FIRST); /* that of a command that names none */
    assert_int_equal(mem.bytes[1], FORMAT_FIRST);
    got.type = (enum command_type)77;
    for (unsigned format = FORMAT_LAST + 1; format < 0x80; format++) {
        mem.bytes[1] = (uint8_t)format;
        assert_int_equal(decode(mem.bytes, len, &got), -EPROTONOSUPPORT);
    }
    mem.bytes[1] = FORMAT_FIRST - 1;
    assert_int_equal(decode(mem.bytes, len, &got), -EPROTONOSUPPORT);
    assert_int_equal(got.type, 77);
    command.format = FORMAT_LAST + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EPROTONOSUPPORT);
    command.format = FORMAT_LAST;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), 0);
    assert_int_equal(decode(mem.bytes, len, &got), 0);
    assert_int_equal(got.format, FORMAT_LAST);
}

static void truncated_or_longer(void **state)
{
    for (enum command_type type = COMMAND_FOUND; type <= COMMAND_LAST; type++) {
        struct command command = sample(type);
        struct command got = {.type = (enum command_type)77};
        size_t len = encode(&command);

        for (size_t i = 0; i < len; i++) {
            uint8_t *piece = test_malloc(i + 1); /* so that ASan sees a read behind its end */

            memcpy(piece + 1, mem.bytes, i);
            assert_int_equal(decode(piece + 1, i, &got), -EBADMSG);
            test_free(piece);
        }
        mem.bytes[len] = 0;
        assert_int_equal(decode(mem.bytes, len + 1, &got), -EBADMSG);
        assert_int_equal(got.type, 77);
    }
}

/* Any damaged byte is refused or gives a command that can be encoded again: all of its numbers are within limits. */
static void damaged(void **state)
{
    for (enum command_type type = COMMAND_FOUND; type <= COMMAND_LAST; type++) {
        struct command command = sample(type);
        size_t len = encode(&command);

        for (size_t at = 0; at < len; at++) {
            uint8_t was = mem.bytes[at];

            for (unsigned value = 0; value < 256; value += len > 400 ? 7 : 1) {
                struct command got;
                size_t len_again;

                mem.bytes[at] = (uint8_t)value;
                int r = decode(mem.bytes, len, &got);

                assert_true(r == 0 || r == -EBADMSG || (r == -EPROTONOSUPPORT && at == 1));
                if (r == 0) {
                    assert_int_equal(command_encode(&got, mem.again, sizeof mem.again, &len_again), 0);
                }
            }
            mem.bytes[at] = was;
        }
    }
}

static int try_encode(const struct command *command)
{
    size_t len;

    return command_encode(command, mem.bytes, sizeof mem.bytes, &len);
}

/* What every node would have to refuse does not get into the log. */
static void out_of_range_is_not_encoded(void **state)
{
    struct command command = sample(COMMAND_FENCE);

    command.fence.node = SLOT_NONE;
    assert_int_equal(try_encode(&command), -EINVAL);
    command.fence.node = NODES_MAX;
    assert_int_equal(try_encode(&command), -EINVAL);
    command = sample(COMMAND_MOVE);
    mem.moves[2].to = NODES_MAX;
    assert_int_equal(try_encode(&command), -EINVAL);
    mem.moves[2].to = -2;
    assert_int_equal(try_encode(&command), -EINVAL);
    command = sample(COMMAND_MOVE);
    mem.moves[0].vip = VIPS_MAX;
    assert_int_equal(try_encode(&command), -EINVAL);
    command = sample(COMMAND_MOVE);
    mem.moves[1].reason = REASONS_N;
    assert_int_equal(try_encode(&command), -EINVAL);
    command = sample(COMMAND_VIP_SET);
    command.vip_set.set = VIP_SET_LEN;
    assert_int_equal(try_encode(&command), -EINVAL);
    command = sample(COMMAND_VIP_ADD);
    mem.specs[2].address.len = 129;
    assert_int_equal(try_encode(&command), -EINVAL);
    command = sample(COMMAND_CONFLICT);
    mem.items[1].obstacles.conflict.kind = CONFLICT_KINDS_N;
    assert_int_equal(try_encode(&command), -EINVAL);
    command = sample(COMMAND_CONFLICT);
    command.conflict.n_items = CONFLICTS_MAX + 1;
    assert_int_equal(try_encode(&command), -EINVAL);
    command = sample(COMMAND_FOUND);
    founders[1].role = ROLE_SPARE + 1;
    assert_int_equal(try_encode(&command), -EINVAL);
}

static void out_of_range_is_not_decoded(void **state)
{
    struct command got, command = command_of(COMMAND_MOVE);
    size_t len;
    uint8_t *end;

    mem.moves[0] = (struct move){.vip = VIPS_MAX - 1, .to = 2, .reason = REASON_MANUAL, .moved = 4};
    command.move.n_moves = 1;
    command.move.moves = mem.moves;
    len = encode(&command);
    end = mem.bytes + len;
    assert_int_equal(end[-1], 4);
    assert_int_equal(end[-2], REASON_MANUAL);
    assert_int_equal(end[-3], 2);
    assert_int_equal(decode(mem.bytes, len, &got), 0);
    end[-2] = REASONS_N;
    assert_int_equal(decode(mem.bytes, len, &got), -EBADMSG);
    end[-2] = 0;
    end[-3] = NODES_MAX;
    assert_int_equal(decode(mem.bytes, len, &got), -EBADMSG);
    end[-3] = 0xfe; /* -2 */
    assert_int_equal(decode(mem.bytes, len, &got), -EBADMSG);
    end[-3] = 0xff; /* SLOT_NONE */
    assert_int_equal(decode(mem.bytes, len, &got), 0);
    assert_int_equal(got.move.moves[0].to, SLOT_NONE);
    end[-4] = 0;
    end[-5] = VIPS_MAX >> 8;
    assert_int_equal(decode(mem.bytes, len, &got), -EBADMSG);
}

static void counts_beyond_their_limit_are_not_encoded(void **state)
{
    struct command command = sample(COMMAND_NODE_REPORT);
    size_t len = 77;

    command.report.n_links = LINKS_MAX_FORMAT_5 + 1;
    command.format = 5;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    command.report.n_links = LINK_NAMES_MAX + 1;
    command.format = FORMAT_LAST;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    command = sample(COMMAND_VIP_ADD);
    mem.specs[1].settings.n_prefers = PREFERS_MAX + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    command = sample(COMMAND_MOVE);
    command.move.n_moves = VIPS_MAX + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    command = sample(COMMAND_GROUP_SET);
    command.group.n_prefers = PREFERS_MAX + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    command = sample(COMMAND_MAINTENANCE);
    command.maintenance.n_nodes = NODES_MAX + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    command = sample(COMMAND_MAINTENANCE);
    command.maintenance.words_size = MAINTENANCE_WORDS_MAX + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    command = sample(COMMAND_DRAIN);
    command.type = (enum command_type)(COMMAND_LAST + 1);
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    command = sample(COMMAND_SERVICE_SET);
    command.service.spec.n_backends = BACKENDS_MAX + 1;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EINVAL);
    assert_int_equal(len, 77);
}

static void a_move_of_every_vip_is_small(void **state)
{
    struct command got, command = sample(COMMAND_FENCE);
    size_t len;

    for (uint32_t i = 0; i < VIPS_MAX; i++) {
        mem.moves[i] = (struct move){.vip = (uint16_t)i, .to = 63, .reason = REASON_CRASH, .moved = UINT64_MAX};
    }
    command.fence.n_moves = VIPS_MAX;
    len = encode(&command);
    assert_in_range(len, VIPS_MAX * 12, VIPS_MAX * 14 + 100);
    assert_int_equal(decode(mem.bytes, len, &got), 0);
    assert_int_equal(got.fence.n_moves, VIPS_MAX);
    assert_same_arrays(&command, &got);
    assert_int_equal(command_decode(mem.bytes, len, mem.scratch, 1000, &got), -ENOBUFS);
    assert_int_equal(command_encode(&command, mem.again, len - 1, &len), -ENOBUFS);
}

static void a_command_has_a_limit(void **state)
{
    struct command command = sample(COMMAND_VIP_ADD);
    uint32_t n = 0;
    size_t len;

    for (uint32_t i = 0; i < VIPS_MAX; i++) {
        longest_spec(&mem.specs[i], i);
    }
    command.vip_add.n_vips = VIPS_MAX;
    assert_int_equal(command_encode(&command, mem.bytes, sizeof mem.bytes, &len), -EMSGSIZE);
    for (n = 2000; n < VIPS_MAX; n++) {
        command.vip_add.n_vips = n;
        if (command_encode(&command, NULL, 0, &len) != 0) {
            break;
        }
    }
    assert_in_range(n, 2001, 3500); /* as wire/command.h says */
    for (uint32_t i = 0; i < VIPS_MAX; i++) {
        memset(&mem.specs[i], 0, sizeof mem.specs[i]);
        mem.specs[i].address = prefix_of("2001:db8:ffff:ffff:ffff:ffff:ffff:ffff/128");
        mem.specs[i].settings.pinned = SLOT_NONE;
    }
    command.vip_add.n_vips = VIPS_MAX;
    (void)encode(&command);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(round_trip),
        cmocka_unit_test(fields_of_plain_types),
        cmocka_unit_test(services_are_whole),
        cmocka_unit_test(receivers_are_whole),
        cmocka_unit_test(all_parts_of_a_document),
        cmocka_unit_test(formats),
        cmocka_unit_test(truncated_or_longer),
        cmocka_unit_test(damaged),
        cmocka_unit_test(out_of_range_is_not_encoded),
        cmocka_unit_test(out_of_range_is_not_decoded),
        cmocka_unit_test(counts_beyond_their_limit_are_not_encoded),
        cmocka_unit_test(a_move_of_every_vip_is_small),
        cmocka_unit_test(a_command_has_a_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
