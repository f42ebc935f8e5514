/* Flows on their way to and from other nodes, so that connections outlive the one that forwards them. */

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "io/balance/flow_open.h"

static void tell_as_own(const struct balance *balance, const struct tuple *key, const struct flow_value *value, struct flow_copy *flow)
{
    const struct fence_key vip = tuple_vip(key);
    const struct place *place = mirror_written(&balance->places, &vip);
    if (place) {
        transit_tell(balance, key, value, place, flow);
    }
}

/* value: as it is in the table. */
static int end(const struct balance *balance, const struct tuple *key, struct flow_value *value)
{
    bool over = (value->flags & (FLOW_OVER | FLOW_RESET)) == FLOW_OVER; /* else its client has reset it, or this node for it */
    value->answer_flags |= FLOW_RESET;
    if (bpf_map_update_elem(MAP_FD(balance, flows), key, value, BPF_EXIST) != 0 && errno != ENOENT) {
        return fence_if_failed(-errno, "cannot end a flow");
    }
    if (over) {
        ask_reset(balance, key, value);
    }
    return 0;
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
    return clock_ns(CLOCK_MONOTONIC) < balance->listens_until_ns ? 0 : -EAGAIN;
}

int balance_news(struct balance *balance, balance_flow *each, void *ud, uint32_t within_us)
{
    if (!balance->ring) {
        balance->ring = ring_buffer__new(MAP_FD(balance, news), on_news, balance, NULL);
    }
    if (!balance->ring) {
        return fence_if_failed(-errno, "cannot read the news of flows");
    }
    balance->listener = each;
    balance->listener_ud = ud;
    balance->listens_until_ns = clock_ns(CLOCK_MONOTONIC) + within_us * 1000ull;
    int r = ring_buffer__consume(balance->ring);
    return r == -EAGAIN ? 1 : fence_if_failed(MIN(r, 0), "cannot read the news of flows");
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
    const uint32_t now_s = boottime_s();
    lesson.n = lesson.n_answers = 0;
    for (size_t i = 0; i < n && i < FLOWS_MAX; i++) {
        const struct backend_value *backend = mirror_written(&balance->backends, &flows[i].backend);
        struct flow_copy flow = flows[i];
        uint32_t transit = transit_learn(balance, &flow);
        /* where a backend here sees the client, this host has seen the flow itself */
        if (backend && !(backend->flags & BACKEND_LOCAL && flows[i].seen)) {
            learn(backend, &flow, transit, now_s, &lesson);
        }
    }
    int r = lesson.n_answers ? bpf_map_update_batch(MAP_FD(balance, replies), lesson.answers, lesson.origins, &lesson.n_answers, NULL) : 0;
    r = r || !lesson.n ? r : bpf_map_update_batch(MAP_FD(balance, flows), lesson.keys, lesson.values, &lesson.n, NULL);
    return fence_if_failed(r, "cannot take over flows");
}

int balance_end(struct balance *balance, struct flow_copy *flows, size_t *n)
{
    int fd = MAP_FD(balance, flows);
    size_t given = *n;
    *n = 0;
    FOR_FIRST(flow, flows, given) {
        const struct tuple key = key_of(flow);
        struct flow_value value;
        if (!flow->ended || bpf_map_lookup_elem(fd, &key, &value) != 0 || value.backend != flow->backend) {
            continue; /* the client's port has another connection by now */
        }
        if (flow_flags(&value) & (value.kind == FLOW_LINK ? FLOW_RESET | FLOW_FIN_CLIENT : FLOW_RESET)) {
            continue; /* known */
        }
        int r = end(balance, &key, &value);
        if (r) {
            return r;
        }
        flows[*n] = *flow;
        tell_as_own(balance, &key, &value, &flows[(*n)++]);
    }
    return 0;
}
