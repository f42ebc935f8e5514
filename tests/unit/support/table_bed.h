#ifndef VIPD_TESTS_TABLE_BED_H
#define VIPD_TESTS_TABLE_BED_H

/* A table, and commands to it in few words. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "table/attribute/attribute.h"
#include "table/command.h"
#include "table/format.h"
#include "table/vip/vmac.h"
#include "table_digest.h"
#include "empty_table.h"

static struct table table;
static struct table copy __attribute__((unused));
static struct outcome outcome;
static struct move moves[VIPS_MAX] __attribute__((unused));

static inline struct command command_of(enum command_type type)
{
    struct command command;

    memset(&command, 0, sizeof command);
    command.type = type;
    command.at_ms = 1000 + (int64_t)table.applied;
    return command;
}

/* Applies at the next index. */
static inline enum outcome_code apply(const struct command *command)
{
    uint64_t index = table.applied + 1;

    table_apply(&table, index, command, &outcome);
    assert_true(table.applied == index);
    assert_true(strlen(outcome.detail) < sizeof outcome.detail);
    return outcome.code;
}

static inline struct prefix prefix_of(const char *text)
{
    struct prefix prefix;

    assert_int_equal(prefix_parse(text, &prefix, NULL), 0);
    return prefix;
}

static inline struct endpoint endpoint_of(const char *text)
{
    struct endpoint endpoint;

    assert_int_equal(endpoint_parse(text, &endpoint), 0);
    return endpoint;
}

static struct found_node founders[NODES_MAX];

static inline struct command founding(void)
{
    struct command command = command_of(COMMAND_FOUND);

    for (int i = 0; i < 4; i++) {
        founders[i] = (struct found_node){.id = (uint64_t)i + 11, .role = i < 3 ? ROLE_VOTER : ROLE_SPARE};
        founders[i].name[0] = (char)('a' + i);
        founders[i].at = endpoint_of("10.9.0.1:7400");
        founders[i].at.addr.bytes[3] = (uint8_t)(i + 1);
    }
    strcpy(command.found.cluster, "prod");
    command.found.cluster_id = 7;
    command.found.timing = (struct timing){100, 300, 500, 20, 1000};
    command.found.settings = (struct settings){.announce_count = 5, .announce_interval_ms = 200, .announce_refresh_ms = 60000};
    command.found.n_nodes = 4;
    command.found.nodes = founders;
    return command;
}

static inline enum outcome_code on_node(enum command_type type, int node, uint64_t since)
{
    struct command command = command_of(type);

    command.node.node = (int8_t)node;
    command.node.since = since;
    command.node.fence = table.nodes[node].fence;
    return apply(&command);
}

static inline enum outcome_code admit(int node)
{
    return on_node(COMMAND_ADMIT, node, table.nodes[node].since);
}

static inline enum outcome_code fence(int node, const struct move *with, uint32_t n)
{
    struct command command = command_of(COMMAND_FENCE);

    command.fence.node = (int8_t)node;
    command.fence.gen = table.nodes[node].gen;
    command.fence.moves = with;
    command.fence.n_moves = n;
    return apply(&command);
}

static inline enum outcome_code clear(int node)
{
    return on_node(COMMAND_CLEAR, node, table.nodes[node].since);
}

static inline struct vip_spec spec_of(const char *address)
{
    struct vip_spec spec;

    memset(&spec, 0, sizeof spec);
    spec.address = prefix_of(address);
    spec.settings.enabled = true;
    spec.settings.pinned = SLOT_NONE;
    return spec;
}

static inline enum outcome_code add_spec(const struct vip_spec *spec)
{
    struct command command = command_of(COMMAND_VIP_ADD);

    command.vip_add.n_vips = 1;
    command.vip_add.vips = spec;
    return apply(&command);
}

static inline enum outcome_code add(const char *name, const char *address)
{
    struct vip_spec spec = spec_of(address);

    strcpy(spec.name, name);
    return add_spec(&spec);
}

static inline struct move move_of(int vip, int to, enum reason reason)
{
    return (struct move){
        .vip = (uint16_t)vip, .to = (int8_t)to, .reason = reason, .moved = table.vips[vip].moved};
}

static inline enum outcome_code move_moves(const struct move *list, uint32_t n)
{
    struct command command = command_of(COMMAND_MOVE);

    command.move.moves = list;
    command.move.n_moves = n;
    return apply(&command);
}

static inline enum outcome_code move_vip(int vip, int to, enum reason reason)
{
    struct move move = move_of(vip, to, reason);

    return move_moves(&move, 1);
}

static inline enum outcome_code del(enum command_type type, int vip, uint64_t moved)
{
    struct command command = command_of(type);
    struct move move = {.vip = (uint16_t)vip, .moved = moved};

    command.vip_del.n_vips = 1;
    command.vip_del.vips = &move;
    return apply(&command);
}

static inline struct command set_of(int vip, uint32_t set)
{
    struct command command = command_of(COMMAND_VIP_SET);

    command.vip_set.vip = (uint16_t)vip;
    memcpy(command.vip_set.name, table.vips[vip].name, NAME_SIZE);
    command.vip_set.set = set;
    command.vip_set.spec.settings.pinned = SLOT_NONE;
    return command;
}

static inline const struct history *last_history(void)
{
    return &table.history[(table.n_history - 1) % HISTORY_MAX];
}

/* What the outcome says, and that nothing but `applied` (and the memory of requests) changed. */
#define assert_void(expression, expected_code)                                                                         \
    do {                                                                                                               \
        uint64_t applied_before = table.applied, changed_before = table.changed, history_before = table.n_history;     \
        uint64_t digest_before = table_digest(&table);                                                                 \
        assert_int_equal(expression, expected_code);                                                                   \
        assert_true(outcome.detail[0] != '\0');                                                                        \
        assert_true(table.changed == changed_before && table.n_history == history_before);                            \
        copy = table;                                                                                                  \
        copy.applied = applied_before;                                                                                 \
        assert_true(table_digest(&copy) == digest_before);                                                             \
    } while (0)

/* A founded cluster of a, b, c and the spare d, all admitted. */
static inline int start(void **state)
{
    struct command command;

    make_table_empty(&table);
    command = founding();
    assert_int_equal(apply(&command), OUTCOME_DONE);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(admit(i), OUTCOME_DONE);
        strcpy(table.nodes[i].links[0].name, "eth0");
        table.nodes[i].links[0].up = true;
        table.nodes[i].links[0].n_prefixes = 1;
        table.nodes[i].links[0].prefixes[0] = prefix_of("10.0.0.1/24");
        table.nodes[i].n_links = 1;
    }
    return 0;
}

static struct link report_links[LINK_NAMES_MAX]; /* The last report command points to these. */

static inline struct command report_of(int node)
{
    struct command command = command_of(COMMAND_NODE_REPORT);

    command.report.node = (int8_t)node;
    command.report.id = table.nodes[node].id;
    command.report.identity = 77;
    command.report.run = 5;
    command.report.n_links = table.nodes[node].n_links;
    memcpy(report_links, table.nodes[node].links, sizeof report_links);
    command.report.links = report_links;
    strcpy(command.report.version, "0.1.0");
    return command;
}

#define T(name) cmocka_unit_test_setup(name, start)

#endif
