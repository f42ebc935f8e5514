/* Flows on their way to and from other nodes, so that connections outlive the one that forwards them. */

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <time.h>

#include "balance.skel.h"
#include "io/fence/map.h"
#include "io/balance/flow_open.h"

static void tell_as_own(const struct balance *balance, const struct tuple *key, const struct flow_value *value, struct flow_copy *flow)
{
    struct fence_key vip = {.family = key->family};
    struct place place;
    memcpy(vip.addr, key->target, sizeof vip.addr);
    if (mirror_get(&balance->places, &vip, &place)) {
        transit_tell(balance, key, value, &place, flow);
    }
}

/* value: as it is in the table. */
static int end(const struct balance *balance, const struct tuple *key, struct flow_value *value)
{
    bool over = (value->flags & (FLOW_OVER | FLOW_RESET)) == FLOW_OVER; /* else its client has reset it, or this node for it */
    value->answer_flags |= FLOW_RESET;
    if (bpf_map_update_elem(bpf_map__fd(balance->skeleton->maps.flows), key, value, BPF_EXIST) != 0 && errno != ENOENT) {
        return balance_fail(-errno, "cannot end a flow: %s", strerror(errno));
    }
    if (over) {
        ask_reset(balance, key, value);
    }
    return 0;
}

static uint64_t now_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* -EAGAIN: that was enough. */
static int on_news(void *ud, void *data, size_t size)
{
    struct balance *balance = ud;
    const struct flow_news *news = data;
    struct flow_copy flow;
    if (size >= sizeof(struct too_big) && size < sizeof *news) {
        ask_smaller(balance, data);
    } else if (size >= sizeof *news) {
        struct flow_value value = news->value;
        copy_make(&news->key, &value, &flow);
        tell_as_own(balance, &news->key, &value, &flow);
        balance->listener(balance->listener_ud, &flow);
        if (value.flags & FLOW_OVER && end(balance, &news->key, &value)) {
            return 0; /* the next count finds it */
        }
    }
    return now_ns() < balance->listens_until_ns ? 0 : -EAGAIN;
}

int balance_news(struct balance *balance, balance_flow *each, void *ud, uint32_t within_us)
{
    if (!balance->ring) {
        balance->ring = ring_buffer__new(bpf_map__fd(balance->skeleton->maps.news), on_news, balance, NULL);
    }
    if (!balance->ring) {
        return balance_fail(-errno, "cannot read the news of flows: %s", strerror(errno));
    }
    balance->listener = each;
    balance->listener_ud = ud;
    balance->listens_until_ns = now_ns() + within_us * 1000ull;
    int r = ring_buffer__consume(balance->ring);
    return r == -EAGAIN ? 1 : r < 0 ? balance_fail(r, "cannot read the news of flows: %s", strerror(-r)) : 0;
}

/* ---------------------------------------------------------------- from another node */

struct lesson
{
    struct tuple keys[FLOWS_MAX], answers[FLOWS_MAX];
    struct flow_value values[FLOWS_MAX];
    struct origin origins[FLOWS_MAX];
    uint32_t n, n_answers;
};

static struct tuple key_of(const struct flow_copy *flow)
{
    return packet_tuple(&flow->client, &flow->vip, flow->udp ? IPPROTO_UDP : IPPROTO_TCP);
}

static void learn(const struct backend_value *backend, const struct flow_copy *flow, uint32_t transit, uint32_t now_s, struct lesson *ret)
{
    struct tuple *key = &ret->keys[ret->n];
    *key = key_of(flow);
    ret->values[ret->n++] = (struct flow_value){
        .backend = flow->backend, .ifindex = transit, .seen_s = now_s, .port = htons(flow->port), .kind = !flow->seen ? FLOW_NAT : transit ? FLOW_TRANSIT : FLOW_LINK,
        .flags = FLOW_ANSWERED | (flow->ended ? FLOW_FIN_CLIENT | FLOW_FIN_BACKEND : 0)};
    if (flow->seen) {
        return;
    }
    ret->origins[ret->n_answers] = packet_shown(&flow->vip, &flow->client);
    ret->answers[ret->n_answers++] = answer_tuple(key, backend, htons(flow->port));
}

int balance_learn(struct balance *balance, const struct flow_copy *flows, size_t n)
{
    static struct lesson lesson; /* of the loop, as all of this */
    struct timespec now;
    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    lesson.n = lesson.n_answers = 0;
    for (size_t i = 0; i < n && i < FLOWS_MAX; i++) {
        struct backend_value backend;
        struct flow_copy flow = flows[i];
        uint32_t transit = transit_learn(balance, &flow);
        /* where a backend here sees the client, this host has seen the flow itself */
        if (mirror_get(&balance->backends, &flows[i].backend, &backend) && !(backend.flags & BACKEND_LOCAL && flows[i].seen)) {
            learn(&backend, &flow, transit, (uint32_t)now.tv_sec, &lesson);
        }
    }
    const struct balance_bpf *skeleton = balance->skeleton;
    int r = lesson.n_answers
                ? bpf_map_update_batch(bpf_map__fd(skeleton->maps.replies), lesson.answers, lesson.origins, &lesson.n_answers, NULL)
                : 0;
    r = r || !lesson.n ? r : bpf_map_update_batch(bpf_map__fd(skeleton->maps.flows), lesson.keys, lesson.values, &lesson.n, NULL);
    return r ? balance_fail(-errno, "cannot take over flows: %s", strerror(errno)) : 0;
}

int balance_end(struct balance *balance, struct flow_copy *flows, size_t *n)
{
    int fd = bpf_map__fd(balance->skeleton->maps.flows);
    size_t given = *n;
    *n = 0;
    for (size_t i = 0; i < given; i++) {
        const struct tuple key = key_of(&flows[i]);
        struct flow_value value;
        if (!flows[i].ended || bpf_map_lookup_elem(fd, &key, &value) != 0 || value.backend != flows[i].backend) {
            continue; /* the client's port has another connection by now */
        }
        if (flow_flags(&value) & (value.kind == FLOW_LINK ? FLOW_RESET | FLOW_FIN_CLIENT : FLOW_RESET)) {
            continue; /* known */
        }
        int r = end(balance, &key, &value);
        if (r) {
            return r;
        }
        flows[*n] = flows[i];
        tell_as_own(balance, &key, &value, &flows[(*n)++]);
    }
    return 0;
}
