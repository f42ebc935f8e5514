#ifndef VIPD_TESTS_PLAN_BED_H
#define VIPD_TESTS_PLAN_BED_H

/* A cluster to plan for. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "placement/plan.h"
#include "empty_table.h"

static struct table table;
static struct plan_scratch scratch;
static struct move moves[VIPS_MAX];
static uint64_t unsettled[VIPS_MAX / 64];
static struct plan_input input;

static inline struct prefix prefix_of(const char *text)
{
    struct prefix prefix;

    assert_int_equal(prefix_parse(text, &prefix, NULL), 0);
    return prefix;
}

/* n admitted, usable nodes a, b, c ... in 10.0.0.0/8 and 2001:db8::/64. */
static inline void cluster(int n)
{
    make_table_empty(&table);
    memset(unsettled, 0, sizeof unsettled);
    table.cluster_id = 1;
    for (int i = 0; i < n; i++) {
        struct node *node = &table.nodes[i];

        node->used = true;
        node->id = (uint64_t)i + 1;
        snprintf(node->name, sizeof node->name, "%c%d", 'a' + i % 26, i);
        node->status = NODE_ADMITTED;
        node->gen = 1;
        node->n_links = 2;
        strcpy(node->links[0].name, "eth0");
        node->links[0].up = true;
        node->links[0].n_prefixes = 1;
        node->links[0].prefixes[0] = prefix_of("10.0.0.1/8");
        strcpy(node->links[1].name, "eth1");
        node->links[1].up = true;
        node->links[1].n_prefixes = 1;
        node->links[1].prefixes[0] = prefix_of("2001:db8::1/64");
    }
    input = (struct plan_input){.table = &table, .rebalance = true, .usable = n == 64 ? UINT64_MAX : (1ull << n) - 1};
}

static inline struct vip *vip_at(int owner)
{
    int slot = table.vips_end++;
    struct vip *vip = &table.vips[slot];

    table.n_vips++;
    memset(vip, 0, sizeof *vip);
    vip->used = vip->settings.enabled = true;
    vip->address.addr.family = 4;
    vip->address.len = 24;
    vip->address.addr.bytes[0] = 10;
    vip->address.addr.bytes[2] = (uint8_t)(slot >> 8);
    vip->address.addr.bytes[3] = (uint8_t)slot;
    snprintf(vip->name, sizeof vip->name, "v%d", slot);
    vip->group = SLOT_NONE;
    vip->settings.pinned = vip->prev = SLOT_NONE;
    vip->owner = (int8_t)owner;
    vip->moved = 100 + (uint64_t)slot;
    return vip;
}

static inline uint32_t plan(void)
{
    return plan_moves(&input, &scratch, moves, VIPS_MAX);
}

static inline void apply(uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        table.vips[moves[i].vip].owner = moves[i].to;
    }
}

static inline int owner_after(uint32_t n, int slot)
{
    for (uint32_t i = 0; i < n; i++) {
        if (moves[i].vip == slot) {
            return moves[i].to;
        }
    }
    return table.vips[slot].owner;
}

static inline void assert_move(uint32_t i, int vip, int to, enum reason reason)
{
    assert_int_equal(moves[i].vip, vip);
    assert_int_equal(moves[i].to, to);
    assert_string_equal(reason_text(moves[i].reason), reason_text(reason));
    assert_true(moves[i].moved == table.vips[vip].moved);
}

static inline void group(const char *name, int n, ...)
{
    va_list slots;
    int at = 0;

    while (table.groups[at].name[0] != '\0') {
        at++;
    }
    strcpy(table.groups[at].name, name);
    va_start(slots, n);
    for (int i = 0; i < n; i++) {
        table.vips[va_arg(slots, int)].group = (int16_t)at;
    }
    va_end(slots);
}

static inline void apart(int a, int b)
{
    struct vip *vip = &table.vips[a];

    vip->settings.apart[vip->settings.n_apart++] = (uint16_t)b;
}

enum { PORTION = 20 };

static struct move now[VIPS_MAX];
static uint32_t n_left;

/* The next portion of what is left of the plan is made. */
static inline uint32_t portion(void)
{
    uint32_t n = plan_portion(&table, &scratch, moves, &n_left, PORTION, now);

    for (uint32_t i = 0; i < n; i++) {
        assert_true(i == 0 || now[i - 1].vip < now[i].vip);
        table.vips[now[i].vip].owner = now[i].to;
    }
    return n;
}

static inline bool able(int slot, int node)
{
    return node >= 0 && table_may_own(&table, node, &table.vips[slot]) &&
           ((input.excluded | input.drained) >> node & 1) == 0;
}

static inline bool open_node(int node)
{
    const struct node *at = &table.nodes[node];

    return at->used && at->status == NODE_ADMITTED && !at->witness && !at->draining && !at->leaving &&
           (input.usable >> node & 1) != 0 && ((input.excluded | input.drained) >> node & 1) == 0;
}

static inline uint64_t candidates(int slot)
{
    uint64_t nodes = 0;

    for (int node = 0; node < NODES_MAX; node++) {
        if (able(slot, node) && open_node(node)) {
            nodes |= 1ull << node;
        }
    }
    return nodes;
}

#endif
